package capture

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// badRows plays a source and its task. The value L is too large, and the value U undecodable.
type badRows struct {
	*testing.T
	sync   *Sync
	table  *Table
	synced *SyncedTable
	status tablestatus.Sync
	// written has the sequence of each event that has reached the topic.
	written []int64
}

func newBadRows(t *testing.T) *badRows {
	codec := TextCodec("")
	codec.Decode = func(text string) (any, bool) {
		if text == "U" {
			return errors.New("it is odd"), false
		}
		return text, true
	}
	events, table := newTestEvents(t, codec)
	table.Key = []int{0}
	b := &badRows{T: t, table: table}
	task := &connect.SourceTask{IsCompacted: func(context.Context, string) (bool, error) { return false, nil }}
	task.Report = func(name, detail string) { b.status, _ = tablestatus.ParseSync(name, detail) }
	var err error
	b.sync, err = NewSync(task, events, tablesync.Postgres)
	if err := errors.Join(err, events.options.Seal(table)); err != nil {
		t.Fatal(err)
	}
	b.synced = b.sync.Add(table.Schema, table.Name)
	return b
}

func (b *badRows) add(op, values string) {
	for _, value := range values {
		b.sync.events.Add(b.table, op, nil, rowOf("k"+string(value)), &connect.Struct{Schema: StructSchema("S")})
	}
}

func (b *badRows) read(values string) {
	b.Helper()
	if len(b.sync.Due()) != 1 {
		b.Fatalf("the table is %s, and not due", b.synced.Phase)
	}
	b.sync.Begin(b.synced, &tablesync.Shape{}, 0)
	b.add(cdc.Read, values)
	b.sync.End(b.synced)
}

// commit writes a batch as a task does.
func (b *badRows) commit() {
	batch := connect.Batch{Done: func(int, error) {}}
	if err := b.sync.endBatch(b.Context(), &batch); err != nil {
		b.Fatal(err)
	}
	for _, r := range b.sync.events.Cut() {
		after, _ := r.Value.Field("after")
		value, _ := after.Field("v")
		at, _, _ := tablesync.ReadMarks(&r)
		if value.Value == "L" && batch.Omit(&r, errors.New("it is large")) {
			continue
		}
		if r.Value.Value != nil {
			b.written = append(b.written, at.Sequence)
		}
	}
	batch.Done(0, nil)
}

// expect runs the source for some time, and compares the status.
func (b *badRows) expect(after time.Duration, phase tablestatus.Phase, cause string) {
	b.Helper()
	b.commit()
	b.sync.AnswerRequests()
	time.Sleep(after)
	b.sync.AnswerRequests()
	b.commit()
	if b.status.Phase != phase || !strings.Contains(b.status.Cause, cause) {
		b.Fatalf("the status is %q, want %s with %q", b.status.Detail(), phase, cause)
	}
}

func TestABadRowStopsItsTableUntilAReadingPasses(t *testing.T) {
	for bad, want := range map[string]string{"L": "[1 3]", "U": "[1]"} {
		synctest.Test(t, func(t *testing.T) {
			const cause = `the row {"k":"k"} cannot be synced`
			b := newBadRows(t)
			b.read("a" + bad + "c")
			for _, pause := range []time.Duration{holdMin, 2 * holdMin} {
				b.expect(pause-1, tablestatus.Stopped, cause)
				if got := fmt.Sprint(b.written); got != want || len(b.sync.Due()) > 0 {
					t.Fatalf("%s: the topic has the events %s, and the table is %s", bad, got, b.synced.Phase)
				}
				b.written = nil
				b.expect(1, tablestatus.Stopped, cause)
				b.read("a" + bad + "c")
				b.commit()
				if b.status.Phase != tablestatus.Stopped {
					t.Fatalf("%s: a further attempt shows as %s", bad, b.status.Phase)
				}
			}
			b.expect(holdMax, tablestatus.Stopped, cause)
			b.read("ac")
			b.expect(0, tablestatus.Following, "")
		})
	}
}

func TestOnlyAFailedReadingLengthensAHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBadRows(t)
		b.read("a")
		b.expect(24*time.Hour, tablestatus.Following, "")
		b.sync.Hold(b.synced, "a lookup has failed")
		for _, pause := range []time.Duration{holdMin, 9 * time.Minute} {
			b.expect(pause-1, tablestatus.Stopped, "has failed")
			if !b.sync.IsHeld(b.synced) {
				t.Fatalf("the retry comes before %v", pause)
			}
			b.expect(1, tablestatus.Stopped, "has failed")
			if b.synced.Phase != tablestatus.Waiting {
				t.Fatalf("the table is %s after %v", b.synced.Phase, pause)
			}
			b.sync.Begin(b.synced, &tablesync.Shape{}, 0)
			time.Sleep(time.Minute)
			b.sync.Hold(b.synced, "a chunk has failed")
		}
	})
}

func TestALongReadingHoldsItsTableForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBadRows(t)
		b.sync.Begin(b.synced, &tablesync.Shape{}, 0)
		time.Sleep(5 * time.Hour)
		b.sync.Hold(b.synced, "a chunk has failed")
		b.expect(time.Hour-1, tablestatus.Stopped, "has failed")
		if !b.sync.IsHeld(b.synced) {
			t.Fatal("the retry comes within an hour")
		}
		b.expect(1, tablestatus.Stopped, "has failed")
		time.Sleep(holdMin)
		b.read("a")
		b.expect(0, tablestatus.Following, "")
	})
}

func TestABadChangeOnlyBeginsAGeneration(t *testing.T) {
	for _, bad := range []string{"L", "U"} {
		b := newBadRows(t)
		b.read("a")
		b.add(cdc.Create, bad)
		b.expect(0, tablestatus.Waiting, "cannot be synced")
		b.read("a")
		b.expect(0, tablestatus.Following, "")
	}
}

func TestALateReportOfABadRowSparesTheNextGeneration(t *testing.T) {
	b := newBadRows(t)
	b.read("L")
	b.sync.Outdate(b.synced, "")
	b.read("a")
	b.expect(0, tablestatus.Following, "")
}

func TestOnlyAnOperatorShortensAHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBadRows(t)
		b.read("L")
		b.sync.requests.waiting = []tablesync.Request{{Topic: b.table.Topic, After: b.synced.Generation}}
		b.expect(0, tablestatus.Stopped, "it is large")
		b.sync.requests.waiting = []tablesync.Request{{Topic: b.table.Topic}}
		b.expect(0, tablestatus.Waiting, "an operator")
	})
}

func TestNoRetryUndoesAnotherStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBadRows(t)
		b.read("L")
		b.expect(0, tablestatus.Stopped, "it is large")
		b.sync.Stop(b.synced, "a mask is in doubt")
		b.expect(holdMax, tablestatus.Stopped, "a mask is in doubt")
		if len(b.sync.Due()) > 0 {
			t.Error("the table is read again")
		}
	})
}

func TestOnlyTheRecordsOfTablesAreOmitted(t *testing.T) {
	var batch connect.Batch
	newBadRows(t).sync.watchBatch(&batch)
	if batch.Omit(&connect.Record{Topic: "heartbeats"}, errors.New("it is large")) {
		t.Error("a heartbeat is left out")
	}
}
