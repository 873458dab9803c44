package sim

import (
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/check"
)

// damageFiles damages files of a node after a clean shutdown, when all of them are synced. It flips
// single bits, or fills a sector with noise or with bytes of another place.
func (n *nemesis) damageFiles(h *host, f Fault) {
	if slices.Contains(fileLosses, f.Kind) {
		n.loseFile(h, f)
		return
	}
	chance := n.trial.Rand("damage")
	disk := h.Disk
	for range f.Times {
		paths := filesOf(disk, ".", f.Path)
		if len(paths) == 0 {
			return
		}
		path := paths[chance.IntN(len(paths))]
		bytes, err := readFile(disk, path)
		if err != nil || len(bytes) == 0 {
			continue
		}
		at, length := chance.IntN(len(bytes)), 1
		if f.Kind != Rot {
			at, length = at/sector*sector, sector
		}
		length = min(length, len(bytes)-at)
		if !n.mayDamage(h, path, bytes, at, at+length) {
			continue
		}
		n.trial.Note("damage: %s at %d, %d bytes of %d", path, at, length, len(bytes))
		switch f.Kind {
		case Rot:
			_ = disk.FlipBit(path, int64(at), chance.IntN(8))
		case Garbled:
			overwrite(disk, path, at, bytes[at:at+length], noise(chance, length))
		case Misdirected:
			copied := bytes[chance.IntN(len(bytes)):]
			copied = copied[:min(length, len(copied))]
			if !continuesHeader(bytes, at, copied) {
				overwrite(disk, path, at, bytes[at:at+length], copied)
			}
		}
	}
}

// continuesHeader reports whether bytes copied to a place of a segment end the header that begins
// before it, so that another batch is at its offset. Nobody can notice that, since no checksum
// covers the offset.
func continuesHeader(bytes []byte, at int, copied []byte) bool {
	changed := slices.Clone(bytes)
	copy(changed[at:], copied)
	for pos := 0; pos < at && pos+record.HeaderSize <= len(bytes); {
		b, other := record.Batch(bytes[pos:]), record.Batch(changed[pos:])
		size := other.Size()
		if pos+b.Size() > at {
			return size >= record.HeaderSize && size <= len(other) && other[:size].Checksum() == other.CRC() && !slices.Equal(other[:size], b[:size])
		}
		if b.Size() < record.HeaderSize {
			return false
		}
		pos += b.Size()
	}
	return false
}

func noise(chance *rand.Rand, length int) []byte {
	b := make([]byte, length)
	for i := range b {
		b[i] = byte(chance.Uint32())
	}
	return b
}

const sector = 512

// overwrite replaces bytes of a file, both on the disk and in the page cache.
func overwrite(disk *vfs.MemoryFS, path string, at int, old, other []byte) {
	for i := range old[:min(len(old), len(other))] {
		for bit := range 8 {
			if (old[i]^other[i])>>bit&1 != 0 {
				_ = disk.FlipBit(path, int64(at+i), bit)
			}
		}
	}
}

// filesOf returns the files below a directory whose paths contain part, in order.
func filesOf(disk *vfs.MemoryFS, dir, part string) []string {
	names, err := disk.List(dir)
	if err != nil {
		return nil
	}
	var found []string
	for _, name := range names {
		path := strings.TrimPrefix(dir+"/"+name, "./")
		info, err := disk.Stat(path)
		switch {
		case err != nil:
		case info.IsDir():
			found = append(found, filesOf(disk, path, part)...)
		case strings.Contains(path, part):
			found = append(found, path)
		}
	}
	return found
}

func readFile(disk *vfs.MemoryFS, path string) ([]byte, error) {
	info, err := disk.Stat(path)
	if err != nil {
		return nil, err
	}
	f, err := disk.Open(path)
	if err != nil {
		return nil, err
	}
	b := make([]byte, info.Size())
	_, err = f.ReadAt(b, 0)
	if err == io.EOF {
		err = nil
	}
	return b, errors.Join(err, f.Close())
}

// mayDamage reports whether the broker must survive damage to these bytes, and notes what the
// damage may cost. A file that the log can rebuild costs nothing. Without its metadata or journal a
// node may refuse to start, if it names the file.
func (n *nemesis) mayDamage(h *host, path string, bytes []byte, from, to int) bool {
	parts := strings.Split(path, "/")
	if parts[0] != "topics" && n.trial.checker != nil {
		return false // a node without metadata or journal stays down, and too few may be left
	}
	if parts[0] != "topics" {
		n.trial.damagedVital = append(n.trial.damagedVital, path)
		return true
	}
	if len(parts) != 4 {
		return false
	}
	p := n.trial.partition(parts[1], parts[2])
	if p == nil {
		return false
	}
	if !strings.HasSuffix(path, ".log") {
		// No other file has the deleted offsets once the journal has moved on.
		return parts[3] != "start"
	}
	first, next := batchesAt(bytes, from, to)
	if first < 0 || next > n.syncedTo(h, p) || n.trial.checker != nil && !n.trial.checker.hasIntactCopy(h.ID, p, next) {
		return false
	}
	n.trial.history.Damaged(p, first, next)
	return true
}

// syncedTo returns the offset below which the disk will know a partition's log to be whole at the
// next start. Above it damage cannot be distinguished from a torn write. Even after a clean
// shutdown it may be below the log's end: the last start may have followed a crash, with the log
// not opened since.
func (n *nemesis) syncedTo(h *host, p *check.Partition) int64 {
	known, err := journal.LoadCheckpoint(h.Disk, "journal.checkpoint")
	if err != nil {
		return 0
	}
	for _, point := range known.Partitions {
		if point.Partition == p.ID() {
			return point.RecoveryPoint
		}
	}
	return 0
}

// partition returns the partition in topics/<topic>/<index>; nil if no client knows its topic.
func (t *trial) partition(topic, index string) *check.Partition {
	i, err := strconv.Atoi(index)
	if err != nil {
		return nil
	}
	for _, one := range t.history.Topics {
		if message.TopicID(one.ID).String() == topic && i < len(one.Partitions) {
			return one.Partitions[i]
		}
	}
	return nil
}

// batchesAt returns the offsets of the batches that have bytes in a range of a segment. first is -1
// if there are none, or if the segment is damaged before them.
func batchesAt(bytes []byte, from, to int) (first, next int64) {
	first = -1
	for at := 0; at+record.HeaderSize <= len(bytes) && at < to; {
		b := record.Batch(bytes[at:])
		size := b.Size()
		if size < record.HeaderSize || size > len(b) || b[:size].Checksum() != b.CRC() {
			return -1, -1
		}
		if at+size > from {
			next = b.NextOffset()
			if first < 0 {
				first = b.BaseOffset()
			}
		}
		at += size
	}
	return first, next
}

// backup is a copy of a data directory and the history at that time.
type backup struct {
	of    *host
	disk  *vfs.MemoryFS
	known *check.Snapshot
}

// takeBackup copies a node's disk as a snapshot of the volume does. A disk that has failed is not
// copied.
func (n *nemesis) takeBackup(h *host) {
	if h.diskFailed || n.backup != nil {
		return
	}
	t := n.trial
	n.backup = &backup{h, h.Disk.CrashClone(t.Rand("backup")), t.history.Snapshot()}
}

// restore replaces the node's disk with the backup.
func (n *nemesis) restore() {
	t := n.trial
	h := n.backup.of
	t.powerOff(h)
	h.Disk = n.backup.disk
	h.clearDiskFaults()
	t.history.Restore(n.backup.known)
	t.Note("the disk is as it was")
	t.start(h)
}
