package mirror

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// batchOf returns a batch of the source's leader epoch 3, with a record for each letter.
func batchOf(offset int64, values string) record.Batch {
	b := record.NewBuilder(offset)
	b.LeaderEpoch = 3
	for _, v := range []byte(values) {
		b.Add(1, nil, []byte{v})
	}
	built, _ := b.Build(nil)
	return built
}

func digestsOf(batches ...record.Batch) (all []mirroring.Digest) {
	for _, b := range batches {
		all, _ = mirroring.AppendDigests(all, b)
	}
	return all
}

// copyTest acts as both clusters towards the copy of one partition.
type copyTest struct {
	*partitionCopy
	t   *testing.T
	now time.Time
}

// newCopyTest returns a copy that has probed a log with some batches, which was complete just now.
func newCopyTest(t *testing.T, tombstoneLife time.Duration, log ...record.Batch) *copyTest {
	c := &copyTest{t: t, now: time.UnixMilli(1_700_000_000_000)}
	c.partitionCopy = &partitionCopy{partition: partition{"t", 0}, rules: copyRules{tombstoneLife: tombstoneLife,
		topic: &message.MirroredTopic{Mirror: "m", CompleteMillis: c.now.UnixMilli()}, partition: &message.MirroredPartition{}}}
	var found mirroring.Appended
	if all := digestsOf(log...); len(all) > 0 {
		found.Last = &all[len(all)-1]
		found.End = found.Last.BatchEnd
	}
	c.probed(found, c.now)
	return c
}

// fetch delivers a response with the source's bounds, a second after the last one.
func (c *copyTest) fetch(start, end int64, batches ...record.Batch) *appending {
	r := kmsg.NewFetchResponseTopicPartition()
	r.LogStartOffset = start
	r.HighWatermark = end
	r.RecordBatches = slices.Concat(batches...)
	c.now = c.now.Add(time.Second)
	return c.fetched(&r, c.now, c.now)
}

// commit requires an append that ends at an offset, and acknowledges it.
func (c *copyTest) commit(a *appending, end int64) {
	c.t.Helper()
	if a == nil || a.next != end || len(a.batches) != a.Bytes {
		c.t.Fatalf("the append is %+v, want one up to %d; the phase is %d: %s", a, end, c.phase, c.problem)
	}
	c.appended(a, mirroring.Appended{End: end}, c.now)
}

func (c *copyTest) want(phase phase, problem string) {
	c.t.Helper()
	if c.phase != phase || !strings.Contains(c.problem, problem) {
		c.t.Fatalf("the phase is %d with %q, want %d with %q", c.phase, c.problem, phase, problem)
	}
}

func TestACopyContinuesAfterItsLastRecord(t *testing.T) {
	had, next, partial := batchOf(0, "ab"), batchOf(2, "cd"), batchOf(4, "ef")
	for _, cut := range []int{5, 30, len(partial) - 1} {
		c := newCopyTest(t, -1, had)
		if c.fetchAt != 1 || c.progress(false, c.now).Confirmed {
			t.Fatalf("before a comparison the copy is %+v", c.partitionCopy)
		}
		a := c.fetch(0, 6, had, next, partial[:cut])
		c.commit(a, 4)
		p := c.progress(false, c.now)
		if a.From != 2 || !slices.Equal(a.batches, next) || c.fetchAt != 4 || c.sourceEpoch != 3 || !p.Confirmed || p.CompleteMillis != 0 {
			t.Fatalf("after %+v the progress is %+v", a.Append, p)
		}
	}
}

func TestACopyThatIsAlwaysBehindIsCompleteUpToAnEarlierFetch(t *testing.T) {
	c := newCopyTest(t, -1)
	c.commit(c.fetch(0, 2, batchOf(0, "a")), 1)
	first := c.now
	c.commit(c.fetch(0, 3, batchOf(1, "b")), 2)
	if !c.completeAt.Equal(first) {
		t.Errorf("the copy is complete at %v, want %v", c.completeAt, first)
	}
	a := c.fetch(0, 3, batchOf(2, "c"))
	if c.fetch(0, 3); !c.completeAt.Equal(first) {
		t.Error("an append counts before it is committed")
	}
	if c.commit(a, 3); !c.completeAt.Equal(c.now) {
		t.Errorf("the copy is complete at %v, want %v", c.completeAt, c.now)
	}
}

// M3.
func TestACopyStopsAtAnotherLog(t *testing.T) {
	old := batchOf(2, "c")
	old[16] = 1
	for name, one := range map[string]struct {
		source  []record.Batch
		problem string
	}{
		"another record":      {[]record.Batch{batchOf(0, "ax")}, "at offset 1"},
		"a longer batch":      {[]record.Batch{batchOf(0, "abc")}, "at offset 1"},
		"offsets that repeat": {[]record.Batch{batchOf(0, "ab"), batchOf(2, "cd"), batchOf(3, "e")}, "at offset 3"},
		"an old format":       {[]record.Batch{batchOf(0, "ab"), old}, "before 0.11"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopyTest(t, -1, batchOf(0, "ab"))
			if a := c.fetch(0, 9, one.source...); a != nil {
				t.Errorf("it appends %+v", a)
			}
			c.want(stopping, one.problem)
		})
	}
}

// M3.
func TestACopyOutsideOfTheSourcesBounds(t *testing.T) {
	for name, one := range map[string]struct {
		topic      string
		caughtUp   bool
		start, end int64
		phase      phase
		problem    string
	}{
		"truncated":             {"t", false, 0, 1, stopping, "truncated or recreated"},
		"deleted before a copy": {"t", true, 5, 9, overtaken, ""},
		"the first pass":        {"t", false, 5, 9, overtaken, ""},
		"purged when read":      {"t-repartition", true, 5, 9, overtaken, ""},
		"deleted after a copy":  {"t", true, 2, 9, fetching, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopyTest(t, -1, batchOf(0, "ab"))
			c.topic = one.topic
			c.rules.topic.CaughtUp = one.caughtUp
			c.fetched(&kmsg.FetchResponseTopicPartition{ErrorCode: kerr.OffsetOutOfRange.Code}, c.now, c.now)
			c.want(outOfRange, "")
			c.bounded(one.start, one.end, c.now)
			c.want(one.phase, one.problem)
			if one.phase == fetching && (c.fetchAt != 2 || c.last != nil) {
				t.Errorf("it fetches at %d, and compares %+v", c.fetchAt, c.last)
			}
		})
	}
	c := newCopyTest(t, -1, batchOf(0, "ab"))
	c.fetch(0, 1)
	c.want(outOfRange, "")
}

func TestACopyProbesAgainAfterAnInterruption(t *testing.T) {
	for name, interrupt := range map[string]func(c *copyTest){
		"an error": func(c *copyTest) {
			c.fetched(&kmsg.FetchResponseTopicPartition{ErrorCode: kerr.NotLeaderForPartition.Code}, c.now, c.now)
		},
		"a diverging epoch": func(c *copyTest) { c.fetched(&kmsg.FetchResponseTopicPartition{HighWatermark: 9}, c.now, c.now) },
		"a damaged batch":   func(c *copyTest) { c.fetch(0, 2, append(batchOf(0, "ab")[:70], make([]byte, 30)...)) },
		"another end here":  func(c *copyTest) { c.appended(c.fetch(0, 3, batchOf(2, "c")), mirroring.Appended{End: 2}, c.now) },
	} {
		c := newCopyTest(t, -1, batchOf(0, "ab"))
		if interrupt(c); c.phase != probing || c.generation == 0 || !c.retryAt.After(c.now) || c.progress(false, c.now).Confirmed {
			t.Errorf("after %s the copy is %+v", name, c.partitionCopy)
		}
	}
}

// M5.
func TestTheLogStartFollowsTheSourceOrItsCut(t *testing.T) {
	c := newCopyTest(t, -1)
	c.bounded(100, 100, c.now)
	c.pass(false, c.now)
	a := c.fetch(100, 100)
	c.commit(a, 100)
	if err := mirroring.Check(a.batches, false); err != nil || len(digestsOf(a.batches)) > 0 || a.LogStart != 0 {
		t.Fatalf("for a source without records it appends %+v: %v", a, err)
	}
	a = c.fetch(100, 100)
	if c.commit(a, 100); a.LogStart != 100 || c.fetch(100, 100) != nil {
		t.Errorf("an idle copy asks for the start %d, or does so twice", a.LogStart)
	}
	c.commit(c.fetch(100, 104, batchOf(100, "abcd")), 104)
	c.rules.partition = &message.MirroredPartition{Limited: true, Start: 101, End: 104}
	if a := c.fetch(104, 104); a.LogStart != 101 {
		t.Errorf("with a cut it asks for the start %d", a.LogStart)
	}
}

// M11.
func TestAGapAfterALongPauseEmptiesTheCopy(t *testing.T) {
	for name, one := range map[string]struct {
		tombstoneLife, pause time.Duration
		next                 record.Batch
		want                 phase
	}{
		"a missing batch":   {time.Hour, 2 * time.Hour, batchOf(5, "f"), restarting},
		"missing records":   {time.Hour, 2 * time.Hour, record.EmptyBatch(batchOf(2, "cd")), restarting},
		"no gap":            {time.Hour, 2 * time.Hour, batchOf(2, "c"), fetching},
		"a short pause":     {time.Hour, time.Minute, batchOf(5, "f"), fetching},
		"no longer compact": {-1, 2 * time.Hour, batchOf(5, "f"), fetching},
	} {
		for _, restarted := range []bool{false, true} {
			had := batchOf(0, "ab")
			c := newCopyTest(t, one.tombstoneLife, had)
			if !restarted {
				c = newCopyTest(t, one.tombstoneLife)
				c.commit(c.fetch(0, 9, had), 2)
			}
			c.now = c.now.Add(one.pause)
			if c.fetch(0, 9, had, one.next); c.phase != one.want {
				t.Errorf("%s, restarted: %t: the phase is %d", name, restarted, c.phase)
			}
		}
	}
}

func TestAFirstPassCrossesGapsAndNoCutBelowThemCounts(t *testing.T) {
	c := newCopyTest(t, time.Millisecond)
	c.commit(c.fetch(0, 20, batchOf(0, "a")), 1)
	if c.lowestCut != 0 {
		t.Errorf("without a gap the lowest cut is %d", c.lowestCut)
	}
	c.commit(c.fetch(0, 30, batchOf(5, "f")), 6)
	if c.lowestCut != 30 {
		t.Errorf("after a gap the lowest cut is %d", c.lowestCut)
	}
	next := newCopyTest(t, time.Hour, batchOf(5, "f"))
	unknown := next.lowestCut
	if next.fetch(0, 40, batchOf(5, "f")); unknown >= 0 || next.lowestCut != 40 {
		t.Errorf("the next leader has the lowest cuts %d and %d", unknown, next.lowestCut)
	}
}

func TestTheCommitsThatACopyRemembersAreBounded(t *testing.T) {
	c := newCopyTest(t, -1)
	for id := range int64(3 * commitsMax) {
		b := record.NewBuilder(id)
		b.ProducerID = id | message.MirroredProducer
		b.AddControl(1, record.Marker{Type: record.Commit})
		marker, _ := b.Build(nil)
		c.noteBatch(marker, c.now)
		if _, has := c.commits[id]; !has || len(c.commits) > commitsMax {
			t.Fatalf("the producer %d is among the %d: %t", id, len(c.commits), has)
		}
	}
}
