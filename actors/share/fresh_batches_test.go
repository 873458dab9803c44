package share

import (
	"bytes"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

func TestOnlyNewBatchesAreFresh(t *testing.T) {
	var f freshBatches
	for _, step := range []struct {
		second, end, offset int64
		want                bool
	}{{0, 10, 0, false}, {1, 20, 9, false}, {1, 20, 10, true}, {3, 30, 10, true}, {4, 40, 29, false},
		{4, 40, 30, true}, {60, 50, 40, false}} {
		if got := f.include(time.Unix(step.second, 0), step.end, step.offset); got != step.want {
			t.Errorf("%+v: got %t", step, got)
		}
	}
}

func TestHeadersOfFreshBatchesSkipNoRecord(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		flags record.Attributes
		gap   int32
		want  bool
	}{
		"large":         {bytes: 10_000, want: true},
		"small":         {bytes: 1000},
		"compacted":     {bytes: 10_000, gap: 1},
		"control":       {bytes: 10_000, flags: record.Control},
		"transactional": {bytes: 10_000, flags: record.Transactional},
	} {
		var data []byte
		next := int64(0)
		for range 10 {
			builder := record.NewBuilder(next)
			builder.Flags = c.flags
			builder.Skip(c.gap)
			builder.Add(0, nil, make([]byte, c.bytes))
			b, err := builder.Build(nil)
			if err != nil {
				t.Fatal(err)
			}
			data = append(data, b...)
			next = b.NextOffset()
		}
		part, ok := readHeaders(logview.Slice{File: bytes.NewReader(data), Bytes: len(data), Next: next})
		if ok != c.want || (ok && len(part.List) != 10) {
			t.Errorf("%s: %d headers, %t", name, len(part.List), ok)
		}
	}
}
