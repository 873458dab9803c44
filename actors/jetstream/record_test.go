package jetstream

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// shortLog is a log that one read returns whole.
type shortLog struct {
	logview.View
	batches []byte
}

func (l shortLog) Read(_, limit int64, _ int, _ bool) (logview.Slice, error) {
	return logview.Slice{File: bytes.NewReader(l.batches), Bytes: len(l.batches), Next: limit}, nil
}

func (shortLog) AbortedTxns(int64, int64) ([]logview.AbortedTxn, error) { return nil, nil }

// Few bytes of compressed batches can hold very many. They are read in parts.
func TestReadsHaveLimitedMemory(t *testing.T) {
	const batches, each, size = 8, 10, 1 << 20
	var log shortLog
	for i := range int64(batches) {
		b := record.NewBuilder(i * each)
		b.Codec = record.Zstd
		for range each {
			b.Add(0, nil, make([]byte, size))
		}
		batch, err := b.Build(nil)
		if err != nil {
			t.Fatal(err)
		}
		log.batches = append(log.batches, batch...)
	}
	for from := int64(0); from < batches*each; {
		all, next, _, err := readRecords(log, from, batches*each, followBytes, &config.Definition{})
		if err != nil || len(all) == 0 || all[0].Offset != from || next != from+int64(len(all)) || len(all) > readMemoryMax/size {
			t.Fatalf("from %d: %d records up to %d, %v", from, len(all), next, err)
		}
		from = next
	}
}
