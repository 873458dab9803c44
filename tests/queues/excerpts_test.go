//go:build integration

package queues

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// scatteredJobs returns jobs that differ, and take turns with three priorities.
func scatteredJobs(n int) (all []*kgo.Record) {
	for i := range n {
		value := rand.Text() + rand.Text() + rand.Text() + padding[:80]
		all = append(all, withValue(value, job("", fmt.Sprint("troupe-priority=", i%3))))
	}
	return all
}

func TestOnlyAcquiredRecordsAreSent(t *testing.T) {
	s := startNode(t, "remote.storage.url=file://"+t.TempDir(), "remote.storage.upload.interval.ms=200")
	s.runAll(t, []scenario{
		{"plain", func(q *queue) { getsExcerpts(q, func() {}) }},
		{"compressed, with priorities", func(q *queue) {
			q.set("share.priority.enable=true")
			q.setTopic("compression.type=zstd")
			getsExcerpts(q, func() {})
		}},
		{"tiered", func(q *queue) {
			getsExcerpts(q, func() {
				q.setTopic("remote.storage.enable=true", "local.retention.ms=1")
				wait.Until(q, patience, "the records have left the disk", func() bool { return q.logBytes() == 0 })
			})
		}},
		{"damaged", damagedRecordIsNotSent},
	})
}

// getsExcerpts works off two batches in fetches that do not end with them.
func getsExcerpts(q *queue, afterProducing func()) {
	all := scatteredJobs(1000)
	q.produce(all[0]) // a client that does not know the topic yet may split a batch
	q.produce(all[1:500]...)
	q.produce(all[500:]...)
	size := int(q.logBytes())
	afterProducing()
	m, sent := q.newMember(), 0
	for left := len(all); left > 0; {
		f := m.next(30)
		for _, d := range f.acquired {
			if !bytes.Equal(d.record.Value, all[d.offset].Value) || f.sent != len(f.acquired) {
				q.Fatalf("%d records for %v; offset %d has %q", f.sent, f.acquired, d.offset, d.record.Value)
			}
		}
		sent += len(f.Topics[0].Partitions[0].Records)
		left -= len(f.acquired)
	}
	if sent > 2*size {
		q.Errorf("%d bytes were sent for batches of %d", sent, size)
	}
}

func damagedRecordIsNotSent(q *queue) {
	all := scatteredJobs(100)
	q.produce(all[0])
	q.produce(all[1:]...)
	m := q.newMember()
	m.collects(2, "0-1")
	paths, err := filepath.Glob(filepath.Join(q.Node(1).Data, "topics", "*", "*", "*.log"))
	q.must(err)
	for _, path := range paths {
		data, _ := os.ReadFile(path) // other topics delete their segments
		if at := bytes.Index(data, all[2].Value); at >= 0 {
			file, err := os.OpenFile(path, os.O_WRONLY, 0)
			q.must(err)
			_, err = file.WriteAt([]byte("?"), int64(at))
			q.must(err)
			q.must(file.Close())
		}
	}
	f := m.fetch(1, patience)
	q.fails(f.err, kerr.CorruptMessage)
	if len(f.acquired) > 0 {
		q.Errorf("the member has acquired %v", f.acquired)
	}
}
