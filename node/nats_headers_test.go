package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/tests/wait"
)

// recordWith returns a record with headers in the form name=value.
func recordWith(key string, headers ...string) *kgo.Record {
	r := kgo.KeyStringRecord(key, "v")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, "=")
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	return r
}

// expectMessages waits until a stream has reached a sequence, and compares its number of messages.
func (s *sharedStream) expectMessages(name string, last, want uint64) {
	s.t.Helper()
	var state jetstream.StreamState
	wait.Until(s.t, 2*time.Minute, fmt.Sprint(name, " has sequence ", last), func() bool {
		if found, err := s.js.Stream(s.ctx, name); err == nil {
			state = found.CachedInfo().State
		}
		return state.LastSeq >= last
	})
	if state.Msgs != want || state.LastSeq != last {
		s.t.Errorf("%s has %d messages up to %d, want %d up to %d", name, state.Msgs, state.LastSeq, want, last)
	}
}

// Headers do what the stream allowed when they were stored, in each partition and after a
// restart.
func TestLaterSettingsChangeNoStoredHeader(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{})
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "p", NumPartitions: 2, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "nats.subjects", Value: kmsg.StringPtr("p.>")}}}}
	administer(t, s.node, create, func(img *image.Image) bool { return img.Topic("p") != nil })
	write := func(partition int32, records ...*kgo.Record) {
		for _, r := range records {
			r.Topic = "p"
			r.Partition = partition
		}
		s.produce(s.producer(kgo.RecordPartitioner(kgo.ManualPartitioner())), records...)
	}
	write(1, recordWith("more"))
	for partition := range int32(2) {
		write(partition, recordWith("a"), recordWith("a", "Nats-Rollup=sub"), recordWith("b", "Nats-Rollup=all"),
			recordWith("c", "Nats-Schedule=@at 2020-01-01T00:00:00Z", "Nats-Schedule-Target=p.out", "Nats-Schedule-Source=p.a"))
	}
	s.expectMessages("p:0", 4, 4)
	c := must[jetstream.Stream](t)(s.js.Stream(s.ctx, "p:0")).CachedInfo().Config
	c.Name = "p"
	c.AllowMsgSchedules = true
	must[jetstream.Stream](t)(s.js.UpdateStream(s.ctx, c))
	s.restart()
	s.expectMessages("p:0", 4, 4)
	s.expectMessages("p:1", 5, 5)
	write(0, recordWith("a", "Nats-Rollup=sub"))
	write(1, recordWith("a", "Nats-Rollup=all"))
	s.restart()
	s.expectMessages("p:0", 5, 3)
	s.expectMessages("p:1", 6, 1)
}

// A roll-up of everything empties its own stream and mirrors. One without an effect in its own
// stream has none anywhere.
func TestRollupsInOtherStreams(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{AllowRollup: true, RePublish: &jetstream.RePublish{Source: "s.>", Destination: "to.>"}})
	for _, c := range []jetstream.StreamConfig{
		{Name: "to", Subjects: []string{"to.>"}},
		{Name: "sum", Subjects: []string{"sum.>"}, Sources: []*jetstream.StreamSource{{Name: "s"}}},
		{Name: "mirror", Mirror: &jetstream.StreamSource{Name: "s"}, RePublish: &jetstream.RePublish{Source: "s.>", Destination: "far.>"}},
		{Name: "far", Subjects: []string{"far.>"}},
	} {
		c.AllowRollup = true
		must[jetstream.Stream](t)(s.js.CreateStream(s.ctx, c))
	}
	must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "sum.own", nil))
	k := s.producer()
	for i, step := range []struct {
		key, rollup string
		// checked are the messages where the writer's rights are checked, and others those elsewhere.
		checked, others uint64
	}{{"a", "", 1, 1}, {"b", " all", 2, 2}, {"a", "sub ", 3, 3}, {"a", "sub", 2, 2}, {"c", "ALL", 1, 3}} {
		s.produce(k, recordWith(step.key, "Nats-Rollup="+step.rollup))
		last := uint64(i) + 1
		for _, name := range []string{"s", "to", "mirror"} {
			s.expectMessages(name, last, step.checked)
		}
		s.expectMessages("far", last, step.others)
		s.expectMessages("sum", last+1, step.others+1)
	}
}

// Roll-ups from before a stream allowed them remove nothing from a copy, and those from before it
// forbade them stay in force.
func TestRollupsKeepTheirMeaning(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{})
	s.produce(s.producer(), recordWith("a"), recordWith("b", "Nats-Rollup=all"))
	c := s.stream().CachedInfo().Config
	for _, allowed := range []bool{true, false} {
		c.AllowRollup = allowed
		must[jetstream.Stream](t)(s.js.UpdateStream(s.ctx, c))
		if allowed {
			must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "s.c", nil))
			must[*jetstream.PubAck](t)(s.js.PublishMsg(s.ctx, &nats.Msg{Subject: "s.c", Header: nats.Header{"Nats-Rollup": {"sub"}}}))
		}
	}
	s.restart()
	s.expectMessages("s", 4, 3)
	mirror := jetstream.StreamConfig{Name: "mirror", Mirror: &jetstream.StreamSource{Name: "s"}, AllowRollup: true}
	must[jetstream.Stream](t)(s.js.CreateStream(s.ctx, mirror))
	s.expectMessages("mirror", 4, 3)
}
