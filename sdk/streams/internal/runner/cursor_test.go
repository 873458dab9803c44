package runner

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

func recordAt(offset int64, value string) *kgo.Record {
	return &kgo.Record{Offset: offset, Key: []byte("k"), Value: []byte(value), Timestamp: time.UnixMilli(1)}
}

func TestCursorStartsOverOnlyIfTheRestCannotUpdateTheStore(t *testing.T) {
	now := time.Now()
	old := now.Add(-2 * time.Hour)
	last, next := recordAt(7, "a"), recordAt(9, "b")
	recent := state.Checkpoint{Offset: 9, At: now.UnixMilli(), Last: fingerprintOf(last), RecoveryEpoch: 5000}
	aged := state.Checkpoint{Offset: 9, At: old.UnixMilli(), Last: recent.Last}
	inEast, unwritten := recent, recent
	inEast.Cluster = clusterOf(&link.Delivery{Cluster: "east"})
	unwritten.Last = state.Fingerprint{}
	replayed := recordAt(7, "a")
	replayed.LeaderEpoch = 10_000
	type deliveries = []link.Delivery
	type records = []*kgo.Record
	for name, test := range map[string]struct {
		at         state.Checkpoint
		began      time.Time
		isGlobal   bool
		deliveries deliveries
		// stale is a part of the reason. Without one, the store gets applied records.
		stale   string
		applied int
	}{
		"the same log":  {at: recent, deliveries: deliveries{{Records: records{last, next}, Next: 10}}, applied: 1},
		"another value": {at: recent, deliveries: deliveries{{Records: records{recordAt(7, "x"), next}, Next: 10}}, stale: "other records"},
		"a marker":      {at: recent, deliveries: deliveries{{Records: records{next}, Next: 10}}, stale: "other records"},
		"compacted": {at: recent, stale: "compacted",
			deliveries: deliveries{{Records: records{next}, Next: 10, Compacted: true}}},
		"older than tombstones": {at: aged, stale: "tombstones",
			deliveries: deliveries{{Records: records{last, next}, Next: 10, Compacted: true}}},
		"a changelog is cut": {at: recent, stale: "lost",
			deliveries: deliveries{{Jump: sdk.ErrRecordsLost, Next: 9}}},
		"expired up to the checkpoint": {at: recent, isGlobal: true, applied: 1,
			deliveries: deliveries{{Jump: sdk.ErrRecordsLost, Next: 9}, {Records: records{next}, Next: 10}}},
		"expired beyond it": {at: recent, isGlobal: true, stale: "lost",
			deliveries: deliveries{{Jump: sdk.ErrRecordsLost, Next: 10}}},
		"short for a moment": {at: recent, deliveries: deliveries{{Next: 7, AsOf: now}, {Records: records{last, next}, Next: 10}},
			applied: 1},
		"short at a new leader": {at: recent, deliveries: deliveries{{Next: 7, AsOf: now, LeaderEpoch: 1}}},
		"short after a failover": {at: recent, deliveries: deliveries{{Next: 7, AsOf: now, LeaderEpoch: 10_000}},
			stale: "ends before"},
		"whole after a failover": {at: recent, applied: 1,
			deliveries: deliveries{{Records: records{last, next}, Next: 10, LeaderEpoch: 10_000}}},
		"compacted after an election": {at: inEast, stale: "compacted",
			deliveries: deliveries{{Records: records{next}, Next: 10, Compacted: true, LeaderEpoch: 3,
				Cluster: "east"}}},
		"expired after a second restore": {at: inEast, isGlobal: true, stale: "restored",
			deliveries: deliveries{{Jump: sdk.ErrRecordsLost, Next: 9, Cluster: "west"}}},
		"expired after a restore, without a stored epoch": {at: aged, isGlobal: true, stale: "restored",
			deliveries: deliveries{{Jump: sdk.ErrRecordsLost, Next: 9, LeaderEpoch: 10_000}}},
		"expired after a restore": {at: recent, isGlobal: true, stale: "restored",
			deliveries: deliveries{{Jump: sdk.ErrRecordsLost, Next: 9, LeaderEpoch: 10_000}}},
		"replayed after a restore": {at: recent, stale: "other records",
			deliveries: deliveries{{Records: records{replayed, next}, Next: 10, LeaderEpoch: 10_000}}},
		"whole in another cluster": {at: inEast, applied: 1,
			deliveries: deliveries{{Records: records{last, next}, Next: 10, Cluster: "west"}}},
		"without records": {at: unwritten, deliveries: deliveries{{Records: records{next}, Next: 10}}, applied: 1},
		"without records after a restore": {at: unwritten, applied: 1,
			deliveries: deliveries{{Records: records{next}, Next: 10, LeaderEpoch: 10_000}}},
		"short for good": {at: recent, deliveries: deliveries{{Next: 7, AsOf: old}, {Next: 7, AsOf: now}}, stale: "ends before"},
		"a response from before a pause": {at: aged, deliveries: deliveries{{Records: records{last}, Next: 9, CaughtUp: true, AsOf: old},
			{Next: 20, Compacted: true}}, stale: "tombstones"},
		"a long restore": {began: now, deliveries: deliveries{{Records: records{next}, Next: 10, Compacted: true, Arrived: now}}, applied: 1},
		"a stalled restore": {began: old, deliveries: deliveries{{Records: records{next}, Next: 10, Compacted: true, Arrived: now}},
			stale: "tombstones"},
	} {
		t.Run(name, func(t *testing.T) {
			var c cursor
			c.resume(nil, link.Topic{}, test.at)
			c.retention = func(context.Context) time.Duration { return time.Hour }
			c.outlivesRecords = test.isGlobal
			if !test.began.IsZero() {
				c.at.At = old.UnixMilli()
				c.lastRead = test.began
			}
			var err error
			applied := 0
			for _, d := range test.deliveries {
				var moved bool
				moved, err = c.pass(t.Context(), &d)
				if err != nil {
					break
				}
				if moved {
					applied += len(d.Records)
				}
			}
			reason, stale := errors.AsType[staleRows](err)
			if stale != (test.stale != "") || !strings.Contains(string(reason), test.stale) || applied != test.applied {
				t.Fatalf("%d records are applied, and the error is %v", applied, err)
			}
			if applied > 0 && (c.at.Last != fingerprintOf(next) || c.at.Offset != 10) {
				t.Fatalf("the checkpoint is %+v", c.at)
			}
		})
	}
}
