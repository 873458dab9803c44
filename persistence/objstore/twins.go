package objstore

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	startFormat = "%08x %019d %016x %019d\n"
	// twinIntervals is how many of its intervals a twin gets to notice a start.
	twinIntervals = 3
)

// ErrUnconfirmed is the error of a deletion while a twin may still answer this node's start.
var ErrUnconfirmed = errors.New("this node has just started, and waits for signs of a running copy of its cluster")

// Start identifies a process of a node.
type Start struct {
	// Epoch is the index of the process's registration, which rises with each start of its node.
	Epoch       int64
	Incarnation uint64
	// Interval is the time between the process's calls of TwinGuard.Watch.
	Interval time.Duration
}

// TwinGuard is a Guard that deletes nothing while its node also runs in a copy of the cluster.
//
// The start of a recent copy looks like a restart, so only the original can notice it. Each process
// writes its Start to claims/start-NODE, and watches that object. It writes CopiedName when it
// finds a later Start that its cluster does not know. A new process deletes only after the previous
// process has had the time to do so.
type TwinGuard struct {
	*Guard
	// Self returns this process; nil until it has registered.
	Self func() *Start
	// Registered returns the node's incarnation in metadata that is newer than the call.
	Registered func() (uint64, error)

	// watching is held during a Watch, and protects the fields below.
	watching sync.Mutex
	// patience is the longest time that a process with a replaced Start may need to notice that.
	patience time.Duration
	// writtenAt is when the store was first known to have this process's Start; zero: it has not.
	writtenAt   time.Time
	isConfirmed bool
}

// Delete implements logview.Store.
func (g *TwinGuard) Delete(name string) error {
	if err := g.confirm(); err != nil {
		return err
	}
	return g.Guard.Delete(name)
}

func (g *TwinGuard) confirm() error {
	g.watching.Lock()
	defer g.watching.Unlock()
	if g.isConfirmed {
		return nil
	}
	if err := g.compareStart(); err != nil {
		return err
	}
	hasWaited := time.Since(g.writtenAt) >= g.patience
	switch err := g.CheckNow(); {
	case err != nil:
		return err
	case g.Status().IsCopied:
		return ErrCopied
	case !hasWaited:
		return ErrUnconfirmed
	}
	g.isConfirmed = true
	return nil
}

// Watch records this process's start, and marks the store if a twin has started. After the first
// success it sends no request while the cluster has no objects to lose.
func (g *TwinGuard) Watch() error {
	g.watching.Lock()
	defer g.watching.Unlock()
	if g.Status().Marks == nil || (!g.writtenAt.IsZero() && len(g.owner().Objects) == 0) {
		return nil
	}
	return g.compareStart()
}

func (g *TwinGuard) compareStart() error {
	self, owner := g.Self(), g.owner()
	if self == nil {
		return ErrUnconfirmed
	}
	name, cluster := ClaimPrefix+"start-"+strconv.Itoa(owner.Node), crc32.ChecksumIEEE([]byte(owner.Cluster))
	found, err := readStart(g.Store, name, cluster)
	if err != nil || (found == *self && !g.writtenAt.IsZero()) {
		return err
	}
	g.isConfirmed = false
	g.writtenAt = time.Time{}
	g.patience = max(g.patience, twinIntervals*found.Interval)
	// An earlier Start may be a late write. If it is a twin's, that twin finds this later Start.
	if found != *self && found.Epoch >= self.Epoch {
		if err := g.markTwin(found); err != nil {
			return err
		}
	}
	if err := g.Put(name, self.encode(cluster)); err != nil {
		return err
	}
	g.writtenAt = time.Now()
	return nil
}

func (g *TwinGuard) markTwin(twin Start) error {
	registered, err := g.Registered()
	if err != nil {
		return err
	}
	if registered == twin.Incarnation {
		return errors.New("another process has replaced this node")
	}
	if err := markCopied(g.Guard); err != nil {
		return err
	}
	return g.CheckNow()
}

func (s Start) encode(cluster uint32) []byte {
	return fmt.Appendf(nil, startFormat, cluster, s.Epoch, s.Incarnation, s.Interval)
}

// readStart returns zero if the object is missing, malformed or from another cluster.
func readStart(store logview.Store, name string, cluster uint32) (s Start, err error) {
	content := s.encode(0)
	err = store.ReadAt(name, content, 0)
	if errors.Is(err, logview.ErrNoObject) || errors.Is(err, logview.ErrShortObject) {
		return Start{}, nil
	}
	var writer uint32
	_, malformed := fmt.Sscanf(string(content), startFormat, &writer, &s.Epoch, &s.Incarnation, &s.Interval)
	if err != nil || malformed != nil || writer != cluster {
		return Start{}, err
	}
	return s, nil
}
