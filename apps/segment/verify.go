package segment

import (
	"errors"
	"fmt"
	"path"

	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Report is the content of a partition's files.
type Report struct {
	Partition string `json:"partition"`
	Segments  int    `json:"segments"`
	Batches   int64  `json:"batches"`
	Records   int64  `json:"records"`
	Bytes     int64  `json:"bytes"`
	First     int64  `json:"first_offset"`
	Next      int64  `json:"next_offset"`
	// Tail is corruption in the active segment, at or above the recovery point.
	Tail   string   `json:"tail,omitempty"`
	Damage []string `json:"damage,omitempty"` // corruption anywhere else
}

// RecoveryPoints returns, by the names of partitions, the offsets below which their logs were
// synced.
func RecoveryPoints(files vfs.FS) (map[string]int64, error) {
	checkpoint, err := journal.LoadCheckpoint(files, "journal.checkpoint")
	points := map[string]int64{}
	for _, p := range checkpoint.Partitions {
		points[p.Partition.String()] = p.RecoveryPoint
	}
	return points, err
}

// Verify reads all files of a partition and checks every checksum and every record. A batch with
// more than maxDecompressedBytes, decompressed, counts as damage.
func Verify(files vfs.FS, p Partition, recoveryPoint int64, maxDecompressedBytes int) (Report, error) {
	r := Report{Partition: p.Name(), Segments: len(p.Segments), First: -1}
	var plain []byte
	endsInDamage := false
	for _, s := range p.Segments {
		if s.Base <= recoveryPoint && !endsInDamage {
			if err := r.checkHoleBefore(files, s); err != nil {
				return r, err
			}
		}
		if r.First < 0 {
			r.First = s.Base
		}
		if r.Batches == 0 || s.Base <= recoveryPoint {
			r.Next = max(r.Next, s.Base)
		}
		r.Bytes += s.Size
		fileEnd := r.Next
		err := s.Walk(files, func(at int64, b record.Batch) error {
			r.Batches++
			r.Records += int64(b.Count())
			r.Next = b.NextOffset()
			if at == InJournal {
				r.Bytes += int64(len(b))
			} else {
				fileEnd = r.Next
			}
			var err error
			plain, err = checkRecords(b, plain, maxDecompressedBytes)
			if err != nil {
				r.Damage = append(r.Damage, s.Path+": "+(&Corruption{At: at, Why: err.Error()}).Error())
			}
			return nil
		})
		endsInDamage = err != nil
		var flaw *Corruption
		switch {
		case err == nil:
		case !errors.As(err, &flaw):
			return r, err
		case s.Active && fileEnd >= recoveryPoint && !flaw.lost:
			r.Tail = s.Path + ": " + flaw.Error()
		default:
			r.Damage = append(r.Damage, s.Path+": "+flaw.Error())
		}
	}
	if end := max(r.Next, p.start); end < p.synced && !endsInDamage {
		r.Damage = append(r.Damage, fmt.Sprintf("topics/%s: offsets %d to %d are missing", p.Name(), end, p.synced-1))
	}
	return r, nil
}

// checkHoleBefore reports the offsets that are lost between the batches so far and a segment.
func (r *Report) checkHoleBefore(files vfs.FS, s Segment) error {
	first, found, err := log.StoredHole(files, path.Dir(s.Path), r.Next, s.Base)
	if found {
		r.Damage = append(r.Damage, fmt.Sprintf("%s: offsets %d to %d before it are missing", s.Path, first, s.Base-1))
	}
	return err
}

// checkRecords decodes every record of a batch.
func checkRecords(b record.Batch, buf []byte, maxDecompressedBytes int) ([]byte, error) {
	plain, err := b.DecompressRecords(buf, maxDecompressedBytes)
	if err != nil {
		return buf, err
	}
	var rec record.Record
	reader := record.NewReader(b, plain)
	for reader.Next(&rec) {
	}
	if b.Attributes().Codec() == record.None {
		return buf, reader.Err() // plain is part of the batch itself
	}
	return plain, reader.Err()
}
