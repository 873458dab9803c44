package sim

import (
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/check"
)

// Faults of one file of a replica, after a clean shutdown.
const (
	FileMissing FaultKind = "file-missing"
	FileEmpty   FaultKind = "file-empty"
	FileShort   FaultKind = "file-short"
)

var fileLosses = []FaultKind{FileMissing, FileEmpty, FileShort}

// loseFile removes or shortens a file of a partition of which another node has an intact copy.
func (n *nemesis) loseFile(h *host, f Fault) {
	t, chance := n.trial, n.trial.Rand("damage")
	paths := filesOf(h.Disk, "topics", f.Path)
	for _, i := range chance.Perm(len(paths)) {
		parts := strings.Split(paths[i], "/")
		p := t.partition(parts[1], parts[2])
		info, err := h.Disk.Stat(paths[i])
		if p == nil || err != nil || info.Size() == 0 || !t.checker.hasIntactCopy(h.ID, p, n.syncedTo(h, p)) {
			continue
		}
		n.noteLostOffsets(h, p, paths[i])
		switch f.Kind {
		case FileMissing:
			err = errors.Join(h.Disk.Remove(paths[i]), h.Disk.SyncDir(path.Dir(paths[i])))
		case FileEmpty:
			err = shorten(h.Disk, paths[i], 0)
		default:
			err = shorten(h.Disk, paths[i], chance.Int64N(info.Size()))
		}
		t.Note("damage: %s: %s of %s: %v", f.Kind, paths[i], p, err)
		return
	}
}

// noteLostOffsets notes which offsets may be reported as damaged without a file: a segment's own,
// or the deleted offsets that the file "start" accounts for.
func (n *nemesis) noteLostOffsets(h *host, p *check.Partition, file string) {
	baseOf := func(file string) (int64, error) {
		return strconv.ParseInt(strings.TrimSuffix(path.Base(file), ".log"), 10, 64)
	}
	first, err := baseOf(file)
	if err != nil && path.Base(file) != "start" {
		return
	}
	ends := []int64{n.syncedTo(h, p)}
	for _, other := range filesOf(h.Disk, path.Dir(file), ".log") {
		if base, err := baseOf(other); err == nil && base > first {
			ends = append(ends, base)
		}
	}
	n.trial.history.Damaged(p, first, slices.Min(ends))
	// Clients rarely miss such a segment, since they soon write each key again.
	isSealed := err == nil && len(ends) > 1 && slices.Min(ends[1:]) <= ends[0]
	if isSealed && p.Topic.Compacted && p.Topic.UnlimitedRetention() {
		n.trial.unreportedHole = path.Dir(file) + "/"
	}
}

// checkHoleReported requires that a node has logged the loss of a compacted log's segment.
func (t *trial) checkHoleReported() {
	if t.unreportedHole != "" && !t.ended() {
		t.fail(check.DamageIsNamed, "%s has lost a segment, and its node has not reported that.", t.unreportedHole)
	}
}

func shorten(disk *vfs.MemoryFS, path string, size int64) error {
	f, err := disk.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Sync(), f.Close())
}
