package mirrors

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// recordsMax is more than the records of any batch take.
const recordsMax = 1 << 20

// replicaLog is the whole log of a replica.
type replicaLog struct {
	end int64
	// raw has its batches, and digests their records and markers.
	raw     []byte
	digests []mirroring.Digest
}

func readLog(view logview.View) (l replicaLog, err error) {
	l.end = view.Bounds().LogEnd
	for offset := view.Bounds().LogStart; offset < l.end; {
		b, err := view.ReadBatch(offset, l.end, []byte{})
		if err != nil || b == nil {
			return l, cmp.Or(err, fmt.Errorf("there is no batch at offset %d", offset))
		}
		l.raw = append(l.raw, b...)
		l.digests, err = mirroring.AppendDigests(l.digests, b)
		if err != nil {
			return l, err
		}
		offset = record.Batch(b).NextOffset()
	}
	return l, nil
}

// contradiction returns an offset at which two logs have different records; -1 if there is none.
func contradiction(a, b replicaLog) int64 {
	hashes := map[int64]uint64{}
	for _, d := range a.digests {
		hashes[d.Offset] = d.Hash
	}
	for _, d := range b.digests {
		if hash, exists := hashes[d.Offset]; exists && hash != d.Hash {
			return d.Offset
		}
	}
	return -1
}

// withOpenLogs runs a function when every replica has a view. Checks of retention close idle logs.
// So it looks again before the next of those.
func (s *story) withOpenLogs(f func()) {
	for began := time.Now(); ; s.sleep(10 * time.Millisecond) {
		var closed string
		s.do(func() {
			closed = s.openLogs()
			if closed == "" {
				f()
			}
		})
		if closed == "" {
			return
		}
		if time.Since(began) > patience {
			s.fail(replicasAgree, "%s", closed)
		}
	}
}

// openLogs has the replicas without a view open their logs, and describes one of them.
func (s *story) openLogs() (closed string) {
	for _, m := range s.machines {
		for _, name := range topics {
			t := m.region.newestImage().Topic(name)
			for i := range partitions[name] {
				if id := t.PartitionID(i); t.Partition(i).IsReplica(m.ID) && m.View(id) == nil {
					watch := &message.WatchLog{HighWatermark: -1, LeaderEpoch: -1}
					m.Stage.Ask(message.PartitionAt(m.ID, id), watch, time.Second, func(any) {})
					closed = fmt.Sprintf("node %d has no log of %s/%d", m.ID, name, i)
				}
			}
		}
	}
	return closed
}

// checkReplicas compares the logs on all disks. After a promotion, those of away begin those of
// home. Each replica compacts by itself, so such logs must only not contradict each other.
func (s *story) checkReplicas() {
	s.withOpenLogs(func() {
		for _, name := range topics {
			for i := range partitions[name] {
				home, away := s.agreedLog(s.home, name, i), s.agreedLog(s.away, name, i)
				begins := len(away.digests) <= len(home.digests) && slices.Equal(away.digests, home.digests[:len(away.digests)])
				if at := contradiction(home, away); s.Planned && (at >= 0 || home.end < away.end || !s.compacts(name) && !begins) {
					s.fail(clustersAgree, "%s/%d ends at %d at home and at %d away, and differs at offset %d", name, i, home.end, away.end, at)
				}
			}
		}
	})
}

// agreedLog returns the log of a partition's leader.
func (s *story) agreedLog(g *region, name string, index int32) replicaLog {
	t := g.newestImage().Topic(name)
	logs, at := map[*machine]replicaLog{}, t.Partition(index)
	for _, id := range at.Replicas {
		m := s.machines[id-1]
		l, err := readLog(m.View(t.PartitionID(index)))
		if err != nil {
			s.fail(replicasAgree, "%s/%d on node %d: %v", name, index, id, err)
		}
		logs[m] = l
	}
	leader := logs[s.machines[at.Leader-1]]
	for m, l := range logs {
		if offset := contradiction(leader, l); offset >= 0 || l.end != leader.end || !s.compacts(name) && !bytes.Equal(l.raw, leader.raw) {
			s.fail(replicasAgree, "%s/%d ends at %d on node %d and at %d on its leader %d, and differs at offset %d",
				name, index, l.end, m.ID, leader.end, at.Leader, offset)
		}
	}
	return leader
}

// checkSetAside checks that whatever home has acknowledged before the failback is in its logs, or
// in a file that a node has set aside. A transaction that was open at the cut has its first records
// in the logs, where they are aborted.
func (s *story) checkSetAside(home *books) {
	setAside, inLogs := map[logRecord]bool{}, map[logRecord]bool{}
	s.withOpenLogs(func() {
		for _, name := range topics {
			for i := range partitions[name] {
				if err := addRecords(inLogs, name, i, s.agreedLog(s.home, name, i).raw); err != nil {
					s.fail(replicasAgree, "%s/%d: %v", name, i, err)
				}
			}
		}
		if files, _ := aside.List(s.away.machines[0].Disk); len(files) > 0 {
			s.count("a failover rewinds copies")
		}
		for _, m := range s.home.machines {
			if err := readSetAside(m.Disk, setAside); err != nil {
				s.fail(tailIsSetAside, "node %d: %v", m.ID, err)
			}
		}
	})
	for _, bank := range s.before {
		for _, one := range bank.records {
			switch {
			case home.has(one) && setAside[one] && s.Unclean:
				s.count("a failback brings back records that home has lost")
			case home.has(one):
			case setAside[one]:
				s.count("a failback sets acknowledged records aside")
			case inLogs[one]:
				s.count("a failover aborts a transaction that home has committed")
			case !s.compacts(one.topic):
				s.fail(tailIsSetAside, "home has acknowledged %v, and has it nowhere", one)
			}
		}
	}
}

func readSetAside(disk vfs.FS, into map[logRecord]bool) error {
	files, err := aside.List(disk)
	if err != nil {
		return err
	}
	for _, f := range files {
		raw, err := readFile(disk, f.Path())
		if err != nil {
			return err
		}
		if err := addRecords(into, f.Topic, f.Partition, raw); err != nil {
			return fmt.Errorf("%s: %w", f.Path(), err)
		}
	}
	return nil
}

func addRecords(into map[logRecord]bool, topic string, partition int32, batches []byte) error {
	for len(batches) > 0 {
		b, err := record.Check(batches)
		if err != nil {
			return err
		}
		for one, err := range record.All(b, recordsMax) {
			if err != nil {
				return err
			}
			into[logRecord{place{topic, partition, b.BaseOffset() + int64(one.OffsetDelta)}, string(one.Key), string(one.Value)}] = true
		}
		batches = batches[len(b):]
	}
	return nil
}

func readFile(disk vfs.FS, path string) ([]byte, error) {
	f, err := disk.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64))
}
