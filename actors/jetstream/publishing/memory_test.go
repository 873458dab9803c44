package publishing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

func headerBlock(lines ...string) []byte {
	return []byte("NATS/1.0\r\n" + strings.Join(lines, "\r\n") + "\r\n\r\n")
}

func TestAStreamWithoutMemoryRefusesOnlyNewNotes(t *testing.T) {
	const schedule, target, ttl = "Nats-Schedule: @every 1h", "Nats-Schedule-Target: due", "Nats-TTL: 1h"
	var s scene
	s.create(t, `{"subjects":[">"],"allow_msg_schedules":true,"allow_msg_ttl":true,"allow_rollup_hdrs":true,
		"allow_atomic":true,"max_msgs_per_subject":1}`)
	v, c := &s.view, s.view.Content
	c.LimitNotes(1)
	for i := uint64(1); c.HasRoomForSchedule("new") || c.HasRoomForTTL(); i++ {
		c.Apply(&content.Record{Sequence: i * 64, Subject: fmt.Sprint(i), Headers: content.ParseHeader(
			headerBlock(schedule, "Nats-TTL: never"))}, content.Discard)
	}
	refusal := func() string {
		out, _ := s.Cut(v)
		s.inflight = nil
		if out.Append != nil {
			return ""
		}
		return string(out.Send[0].Data)
	}
	batch := []string{schedule, target, "Nats-Batch-Id: b", "Nats-Batch-Sequence: 1", "Nats-Batch-Commit: 1"}
	for _, publish := range []struct {
		subject string
		headers []string
		lacking string
	}{
		{"new", []string{schedule, target}, "schedules"},
		{"new", batch, "schedules"},
		{"new", []string{ttl}, "messages with a TTL"},
		{"1", []string{schedule, target, ttl}, ""},
		{"1", []string{ttl}, ""},
		{"new", []string{ttl, "KV-Operation: PURGE"}, ""},
		{"new", []string{"Nats-Scheduler: 1", "Nats-Schedule-Next: purge"}, ""},
		{"new", []string{"Nats-Msg-Id: 1"}, ""},
	} {
		s.Publish(v, publish.subject, &message.NATSMessage{Reply: "r", Header: headerBlock(publish.headers...)})
		got := refusal()
		if (got == "") != (publish.lacking == "") || !strings.Contains(got, publish.lacking) {
			t.Errorf("%s with %q gets %q", publish.subject, publish.headers, got)
		}
	}
	s.PublishOwn(v, "due", []record.Header{{Key: []byte(server.JSMessageTTL), Value: []byte("1h")}}, nil)
	if got := refusal(); got != "" {
		t.Errorf("the message of a schedule gets %q", got)
	}
}

func TestOpenBatchesCountLikeTheQueue(t *testing.T) {
	var s scene
	s.create(t, `{"allow_atomic":true}`)
	s.view.Queues = NodeQueues{Max: 4 * QueuedMin, Others: 2 * QueuedMin}
	publish := func(batch, sequence int, more ...string) (refused bool) {
		header := headerBlock(append(more, fmt.Sprint("Nats-Batch-Id: ", batch),
			fmt.Sprint("Nats-Batch-Sequence: ", sequence))...)
		out := s.Publish(&s.view, "a", &message.NATSMessage{Header: header, Data: make([]byte, QueuedMin/10)})
		return out != nil && out.Refused > 0
	}
	open := 0
	for !publish(open, 1) {
		open++
	}
	if open != 20 || s.Backlog() != 2*QueuedMin {
		t.Errorf("%d batches are open, and count as %d bytes", open, s.Backlog())
	}
	if publish(0, 2, "Nats-Batch-Commit: 1") {
		t.Error("an open batch cannot be committed")
	}
}
