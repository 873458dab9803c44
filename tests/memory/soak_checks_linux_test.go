//go:build integration

package memory_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

func (s *soak) checkTopics() {
	for _, topic := range topics {
		kafka, found := s.newKafkaClient(kgo.ConsumeTopics(topic)), newLedger()
		ends, err := kadm.NewClient(kafka).ListEndOffsets(s.t.Context(), topic)
		must(s.t, err)
		must(s.t, ends.Error())
		unread := map[int32]bool{}
		ends.Each(func(o kadm.ListedOffset) {
			if o.Offset > 0 {
				unread[o.Partition] = true
			}
		})
		for len(unread) > 0 {
			for _, r := range poll(s.node, kafka) {
				found.note(string(r.Key), r.Value)
				if r.Offset+1 >= ends[topic][r.Partition].Offset {
					delete(unread, r.Partition)
				}
			}
		}
		kafka.Close()
		if err := s.acknowledged[topic].checkIn(found); err != nil {
			s.t.Errorf("topic %s: %v", topic, err)
		}
	}
}

// checkStreams also checks that no retry was stored.
func (s *soak) checkStreams() {
	js := s.connectNATS()
	for _, name := range streams {
		stream, found := s.openStream(js, name), newLedger()
		consumer, err := stream.OrderedConsumer(s.t.Context(), jetstream.OrderedConsumerConfig{})
		must(s.t, err)
		messages, err := consumer.Messages(jetstream.PullMaxBytes(8 << 20))
		must(s.t, err)
		count := int(stream.CachedInfo().State.Msgs)
		for range count {
			m, err := messages.Next(jetstream.NextMaxWait(patience))
			must(s.t, err)
			found.note(m.Headers().Get(jetstream.MsgIDHeader), m.Data())
		}
		messages.Stop()
		if err := s.acknowledged[name].checkIn(found); err != nil || len(found.sums) != count {
			s.t.Errorf("stream %s has %d IDs in %d messages: %v", name, len(found.sums), count, err)
		}
	}
}

// checkJobs finishes the jobs that are left.
func (s *soak) checkJobs() {
	worker := s.newQueueClient()
	defer worker.Close()
	wait.For(s.t, patience, "all jobs", func() error {
		for {
			ctx, cancel := context.WithTimeout(s.t.Context(), 300*time.Millisecond)
			fetches := worker.PollFetches(ctx)
			cancel()
			if fetches.NumRecords() == 0 {
				return s.acknowledged["jobs"].checkIn(s.finished)
			}
			fetches.EachRecord(s.finishJob)
		}
	})
}

func (s *soak) checkSink(path string) {
	wait.For(s.t, patience, "the sink's file", func() error {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		lines, found := bufio.NewScanner(file), newLedger()
		lines.Buffer(nil, 2*valueBytesMax)
		for lines.Scan() {
			key, _, _ := bytes.Cut(lines.Bytes(), []byte(" "))
			found.note(string(key), lines.Bytes())
		}
		return s.acknowledged["lines"].checkIn(found)
	})
}

// checkBackgroundWork checks that compaction and the tier were part of the load.
func (s *soak) checkBackgroundWork() {
	wait.Until(s.t, patience, "a compaction", func() bool {
		return s.metric("troupe_compaction_freed_bytes_total") > 0
	})
	admin := kadm.NewClient(s.newKafkaClient())
	wait.Until(s.t, patience, "records that are only in the object store", func() (isTiered bool) {
		starts, _ := admin.ListLocalLogStartOffsets(s.t.Context(), "events")
		starts.Each(func(o kadm.ListedOffset) { isTiered = isTiered || o.Offset > 0 })
		return isTiered
	})
}

// checkReturnedMemory checks that responses hold nothing once their clients are gone. A leak would
// keep later readers waiting for ever.
func (s *soak) checkReturnedMemory() {
	for _, share := range []string{"responses", "remote_responses"} {
		wait.For(s.t, patience, "an empty share of "+share, func() error {
			if bytes := s.metric(`troupe_memory_share_bytes{share="` + share + `"}`); bytes != 0 {
				return fmt.Errorf("it holds %.0f bytes", bytes)
			}
			return nil
		})
	}
}
