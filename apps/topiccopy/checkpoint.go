package topiccopy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/logscan"
)

// DefaultCheckpointTopic stores the progress of all copies into a cluster.
const DefaultCheckpointTopic = "_troupe-copies"

const checkpointVersion = 1

// checkpoint is the progress of a copy. It is stored as JSON, so its fields keep their names.
type checkpoint struct {
	Version   int
	SourceID  []byte
	Partition int32
	From, To  Position
	Routing   routing
	// Next has the first offset that is not copied, for each partition of the source.
	Next    []int64
	Records int64
	Skipped int64
	// Since is the start of the first run, or of the last run that reached the end. A tombstone that
	// the target still needs cannot expire until delete.retention.ms after it.
	Since time.Time
	// Running is cleared by the last transaction of a run. A run that finds it set sets Aborted.
	Running bool
	Aborted bool
}

// checkpointKey has the target's ID, so a target that is created again gets all records again.
func checkpointKey(o *Options, source, target *topic) []byte {
	return fmt.Appendf(nil, "%x/%s/%s/%s", target.id, source.cluster, source.name, o.Name)
}

// loadCheckpoint returns nil for a new copy. Earlier runs must be fenced.
func loadCheckpoint(ctx context.Context, kafka *kgo.Client, name string, key []byte) (*checkpoint, error) {
	store := &topic{kafka: kafka, name: name, explain: fault.Explain}
	err := store.describe(ctx)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		settings := map[string]*string{"cleanup.policy": new("compact"), "segment.bytes": new("52428800")}
		err = store.create(ctx, 1, -1, settings)
	}
	if err != nil {
		return nil, err
	}
	if store.hasPolicy("delete") {
		return nil, fmt.Errorf("%s needs cleanup.policy=compact, or they would expire", name)
	}
	b, err := store.bounds(ctx)
	if err != nil {
		return nil, err
	}
	var last []byte
	all := logscan.Span{Start: b.In(b.Start, 0), End: b.In(b.End, 0)}
	q := logscan.Request{Topic: name, Committed: true, Spans: []logscan.Span{all}}
	err = logscan.Read(ctx, kafka, q, func(r *kgo.Record) error {
		if string(r.Key) == string(key) {
			last = r.Value
		}
		return nil
	})
	if err != nil || last == nil {
		return nil, err
	}
	var c checkpoint
	if json.Unmarshal(last, &c) != nil || c.Version != checkpointVersion || !c.Routing.isValid() {
		return nil, fmt.Errorf("the record %s in %s is damaged, or from a later release", key, name)
	}
	return &c, nil
}
