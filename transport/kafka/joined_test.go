package kafka

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

func TestSmallResponsesShareAWrite(t *testing.T) {
	c := stagetest.New(message.BrokerAt(me), nil, nil, 1)
	s := &socket{output: output{writing: true}} // so it only queues
	large := strings.Repeat("x", joinedBytesMax)
	var j joinedResponses
	j.respond(c, s, &Response{Bytes: []byte("alone")}, false)
	for _, text := range []string{"a", "b", large, "c", "d"} {
		j.respond(c, s, &Response{Bytes: []byte(text)}, true)
	}
	j.send(s)
	var writes []string
	for _, a := range s.output.queue {
		writes = append(writes, string(a.Bytes))
	}
	if !slices.Equal(writes, []string{"alone", "ab", large, "cd"}) || len(c.Sent) != 2 {
		t.Errorf("the writes are %.8q, after %d reminders", writes, len(c.Sent))
	}
}

func TestJoinedResponsesAreSentWithoutAnotherRequest(t *testing.T) {
	for _, next := range []any{&sendJoined{}, &Closed{}} {
		h, s := newHarness(t, cluster(nil)), &socket{output: output{writing: true}}
		k := h.actor.(*connection)
		k.clientConn = s
		k.joined.respond(h, s, &Response{Bytes: []byte("a")}, true)
		before := len(s.output.queue)
		h.tell(next)
		if after := len(s.output.queue); before != 0 || after != 1 {
			t.Errorf("%d responses before a %T, and %d after it", before, next, after)
		}
	}
}
