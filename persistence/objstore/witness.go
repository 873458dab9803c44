package objstore

import (
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// A copy of a cluster's disks has the cluster's id, so it passes the claim. Each of the two would
// take the other's objects for garbage. These objects beside the claims prevent that.
const (
	// witnessName has a Witness. A late write only lowers its index.
	witnessName = ClaimPrefix + "index"
	// CopiedName is written by a cluster that is behind the witness, or by a TwinGuard. Only an
	// operator deletes it.
	CopiedName = ClaimPrefix + "copied"
)

const (
	witnessFormat = "%08x %019d\n"
	// witnessInterval is the least time between two writes of a node.
	witnessInterval = time.Minute
)

// ErrCopied is the error of a deletion while the object CopiedName exists.
var ErrCopied = errors.New("an older copy of this cluster has started on the object store: " +
	"make sure that only one of the two uses it, then delete the object " + CopiedName)

func markCopied(s logview.Store) error {
	return putShared(s, CopiedName, []byte(ErrCopied.Error()+"\n"))
}

// Witness is an index that a cluster's metadata has reached.
type Witness struct {
	// cluster is a checksum of its id, so that the object's size never changes.
	cluster uint32
	index   int64
}

func witnessOf(cluster string, index int64) Witness {
	return Witness{crc32.ChecksumIEEE([]byte(cluster)), index}
}

func (w Witness) encode() []byte { return fmt.Appendf(nil, witnessFormat, w.cluster, w.index) }

// ReadWitness returns that of a store. It is zero if the object is missing or malformed.
func ReadWitness(s logview.Store) (w Witness, err error) {
	content := w.encode()
	err = s.ReadAt(witnessName, content, 0)
	if errors.Is(err, logview.ErrNoObject) || errors.Is(err, logview.ErrShortObject) {
		return Witness{}, nil
	}
	if _, malformed := fmt.Sscanf(string(content), witnessFormat, &w.cluster, &w.index); err != nil || malformed != nil {
		return Witness{}, err
	}
	return w, nil
}

// Has reports whether a cluster had reached an index. If that is the index of an entry which was
// made after the witness was read, the metadata has two histories.
func (w Witness) Has(cluster string, index int64) bool {
	return w.index >= index && w == witnessOf(cluster, w.index)
}

// witnessWriter has what one node has written.
type witnessWriter struct {
	index     int64
	at        time.Time
	hasMarked bool
}

// update writes what is due, and adds it to the claims. A copy marks the store before it lowers the
// witness.
func (w *witnessWriter) update(s logview.Store, owner Owner, claims *Claims) error {
	if owner.IsCopy && !w.hasMarked {
		if err := markCopied(s); err != nil {
			return err
		}
		w.hasMarked = true
		claims.isCopied = true
	}
	if owner.Index == w.index || time.Since(w.at) < witnessInterval {
		return nil
	}
	w.at = time.Now()
	// A failure is no error, since a full store must still allow deletions.
	if s.Put(witnessName, witnessOf(owner.Cluster, owner.Index).encode()) == nil {
		w.index = owner.Index
	}
	return nil
}
