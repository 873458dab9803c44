//go:build integration

package records

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

// walk returns the places of all pages in one direction, and the last page.
func (s *site) walk(l listed, next func(listed) string) (places []string, last listed) {
	for places = l.places; next(l) != ""; places = append(places, l.places...) {
		l = s.list(next(l))
	}
	return places, l
}

func older(l listed) string { return l.older }

func newer(l listed) string { return l.newer }

func (s *site) expectOnce(got, wanted []string) {
	s.Helper()
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(wanted))) {
		s.Errorf("the pages have %d records, want each of %d once", len(got), len(wanted))
	}
}

func TestPagesHaveEveryRecordOnce(t *testing.T) {
	shared := newSite(t)
	for _, c := range []struct{ partitions, jitter int }{{1, 0}, {5, 0}, {5, 5000}, {150, 0}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			s, topic, random := shared.in(t), fmt.Sprint("t", c.partitions, "-", c.jitter), rand.New(rand.NewPCG(1, 2))
			s.create(topic, int32(c.partitions))
			var all, rare []string
			for range 10 {
				var records []*kgo.Record
				for range 40 {
					at := time.UnixMilli(1e12 + int64(len(all)+len(records)+random.IntN(c.jitter+1)))
					records = append(records, &kgo.Record{Partition: random.Int32N(1 + random.Int32N(int32(c.partitions))), Timestamp: at,
						Value: fmt.Append(nil, "kind", random.IntN(5))})
				}
				s.produce(s.kafka, topic, records...)
				for _, r := range records {
					all = append(all, fmt.Sprint(r.Partition, "/", r.Offset))
					if string(r.Value) == "kind3" {
						rare = append(rare, all[len(all)-1])
					}
				}
			}
			for text, wanted := range map[string][]string{"": all, "KIND3": rare} {
				forward, _ := s.walk(s.search(topic, "order", "oldest", "text", text), newer)
				backward, last := s.walk(s.search(topic, "text", text), older)
				returning, _ := s.walk(last, newer)
				slices.Reverse(backward)
				for _, got := range [][]string{forward, backward, returning} {
					s.expectOnce(got, wanted)
				}
				if c.jitter == 0 && (!slices.Equal(forward, wanted) || !slices.Equal(backward, wanted)) {
					t.Errorf("the records are not in the order of their times:\n%v\n%v", backward, wanted)
				}
			}
			second := s.search(topic).older
			before := s.list(second)
			s.produce(s.kafka, topic, &kgo.Record{Value: []byte("late")})
			s.expectPlaces(s.list(second), strings.Join(before.places, " "))
		})
	}
}

func TestOldRecordsLeaveThePagesOnlyOfTopicsWithRetention(t *testing.T) {
	s := newSite(t, embed.Set("log.initial.task.delay.ms", "0"), embed.Set("log.retention.check.interval.ms", "150"))
	s.create("kept", 1)
	s.produce(s.kafka, "kept", &kgo.Record{Timestamp: time.UnixMilli(1e12)})
	_, err := s.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"retention.ms": new("604800000")}, "week")
	s.must(err)
	for range 2 { // a whole sweep lies between the deletions
		s.produce(s.kafka, "week", &kgo.Record{Timestamp: time.UnixMilli(1e12)})
		wait.Equal(t, time.Minute, 0, func() int { return len(s.search("week").places) })
	}
	s.expectPlaces(s.search("kept"), "0/0")
}

func values(texts ...string) (records []*kgo.Record) {
	for _, text := range texts {
		records = append(records, kgo.StringRecord(text))
	}
	return records
}

func TestPlacesInALogThatChanges(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	for i := range 120 {
		s.produce(s.kafka, "t", &kgo.Record{Timestamp: time.Date(2026, 1, 1, 0, i, 0, 0, time.UTC)})
	}
	s.expectPlaces(s.search("t", "from", "2"), "0/2 0/1 0/0")
	s.expectPlaces(s.search("t", "from", "2026-01-01 00:01"), "0/1 0/0")
	s.expectPlaces(s.search("t", "from", "2026-01-01T02:58:00+01:00", "order", "oldest"), "0/118 0/119")
	s.expectPlaces(s.search("t", "from", "1767225660000"), "0/1 0/0")
	s.expect(s.search("t", "from", "noon").text, "write an offset")
	s.expect(s.search("t", "partition", "7").text, "There is no partition 7")
	s.expect(s.search("t", "before", "p!").text, "damaged")

	second := s.search("t", "order", "oldest").newer
	var cut kadm.Offsets
	cut.AddOffset("t", 0, 118, -1)
	_, err := s.admin.DeleteRecords(t.Context(), cut)
	s.must(err)
	s.expectPlaces(s.list(second), "0/118 0/119")
	s.expect(s.list(second).text, "68 records after the position")
	s.expect(s.get(web.RecordURL("t", 0, 3)), "has been deleted")

	_, err = s.admin.DeleteTopic(t.Context(), "t")
	s.must(err)
	s.expect(s.list(second).text, "does not exist")
	s.create("t", 1)
	s.expect(s.list(second).text, "created again")
}

func TestOnlyCommittedRecordsAreShownUnlessChosen(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	producer := s.newClient(kgo.TransactionalID("x"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		s.must(producer.BeginTransaction())
		s.produce(producer, "t", values("a", "b")...)
		s.must(producer.EndTransaction(t.Context(), end))
	}
	s.must(producer.BeginTransaction())
	s.produce(producer, "t", values("open")...)
	s.expectPlaces(s.search("t"), "0/7 0/6 0/1 0/0")
	s.expectPlaces(s.search("t", "from", "4", "order", "oldest"), "0/6 0/7")
	s.expect(s.search("t").text, "holds back the newest 1 record")
	all := s.search("t", "uncommitted", "on")
	s.expectPlaces(all, "0/9 0/7 0/6 0/4 0/3 0/1 0/0")
	s.expect(all.text, ">aborted<", ">uncommitted<")
	s.expect(s.get(web.RecordURL("t", 0, 2)), "no record at this offset")
}

func TestACompactedLogHasGaps(t *testing.T) {
	s := newSite(t, embed.Set("log.cleaner.backoff.ms", "50"))
	_, err := s.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("1"),
		"min.cleanable.dirty.ratio": new("0")}, "t")
	s.must(err)
	records := []*kgo.Record{kgo.KeyStringRecord("first", "v")}
	for range 5000 {
		records = append(records, kgo.KeyStringRecord("same", "v"))
	}
	s.produce(s.kafka, "t", records...)
	for deadline := time.Now().Add(time.Minute); len(s.search("t", "key", "same").places) > 1 && time.Now().Before(deadline); {
		s.produce(s.kafka, "t", kgo.KeyStringRecord("roll", "v"))
		time.Sleep(50 * time.Millisecond)
	}
	s.expectPlaces(s.search("t", "from", "5000"), "0/5000 0/0")
	s.expectPlaces(s.search("t", "from", "2500"), "0/0")
	s.expectPlaces(s.search("t", "from", "1", "order", "oldest", "key", "same"), "0/5000")
	s.expect(s.get(web.RecordURL("t", 0, 17)), "compaction has removed it")
}

func TestADeadNodeIsNamedAndTheRestIsShown(t *testing.T) {
	s := newSite(t, embed.Nodes(3))
	s.create("t", 3)
	s.produce(s.kafka, "t", &kgo.Record{Partition: 0}, &kgo.Record{Partition: 1}, &kgo.Record{Partition: 2})
	s.cluster.KillLeader("t", 1)
	l := s.search("t")
	s.expectOnce(l.places, []string{"0/0", "2/0"})
	s.expect(l.text, "Some partitions cannot be read", "partition 1: ")
	s.expect(s.get(web.URL("records-export", "topic", "t")), `{"incomplete":"Some partitions cannot be read: partition 1`)
}

func TestATailCountsWhatItSkips(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	tail := find(`data-events="([^"]*)"`, s.get(web.URL("records", "topic", "t", "live", "on")))
	s.produce(s.kafka, "t", values(make([]string, 5000)...)...)
	var shown []string
	var skipped int64
	s.events(tail, func(e event) bool {
		if shown == nil {
			s.produce(s.kafka, "t", values("one more")...)
		}
		shown = append(shown, placesIn(string(e.Rows))...)
		skipped += e.Skipped
		return !slices.Contains(shown, "0/5000")
	})
	if len(shown) != tailBurst+1 || skipped != 5000-tailBurst || shown[0] != "0/4900" {
		t.Errorf("the tail has skipped %d records, and shown %v", skipped, shown)
	}
	groups, err := s.admin.ListGroups(t.Context())
	if err != nil || len(groups) > 0 {
		t.Errorf("viewing has made the groups %v: %v", groups, err)
	}
}

func TestAnExportReportsRecordsThatAreDeletedWhileItReads(t *testing.T) {
	s := newSite(t)
	s.create("t", 1)
	var records []*kgo.Record
	for range 600 {
		records = append(records, &kgo.Record{Value: []byte(strings.Repeat("x", 50_000))})
	}
	s.produce(s.newClient(kgo.ProducerBatchCompression(kgo.NoCompression())), "t", records...)
	body := s.open(web.URL("records-export", "topic", "t")) // it waits once the socket is full
	defer body.Close()
	_, err := s.admin.DeleteRecords(t.Context(), kadm.OffsetsFromRecords(*records[599]))
	s.must(err)
	file, err := io.ReadAll(body)
	s.must(err)
	missing := 600 - strings.Count(string(file), `"offset":`)
	s.expect(string(file[len(file)-200:]), fmt.Sprintf(`{"incomplete":"%d records had been deleted`, missing))
}
