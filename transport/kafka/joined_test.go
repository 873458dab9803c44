package kafka

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/twmb/franz-go/pkg/kmsg"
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

func TestJoinedResponsesPrecedeAClose(t *testing.T) {
	l, _ := open(t, Limits{}, func(h *harness) { h.views[message.BrokerAt(me)] = cluster(map[string]int{"t": 1}) })
	conn := dial(t, l)
	var all []byte
	for i := range int32(200) {
		all = append(all, framed(request(produceOf(-1, "t", batch(1)), 9, i))...)
	}
	if _, err := conn.Write(append(all, framed([]byte("no request"))...)); err != nil {
		t.Fatal(err)
	}
	for i := range int32(200) {
		receive(t, conn, kmsg.NewPtrProduceResponse(), 9, i)
	}
	hungUp(t, conn)
}
