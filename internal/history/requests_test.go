package history

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func described(l *RequestLog) (all []string) {
	for _, q := range l.All(time.Minute) {
		q.decodeValues("")
		all = append(all, fmt.Sprintf("%s|%s|%s|%s|%s", q.Client, q.API, q.Topic, q.Error, q.Values))
	}
	return all
}

// TestEveryKafkaRequest checks that each kind of request is recorded in each version, also if it is
// cut short.
func TestEveryKafkaRequest(t *testing.T) {
	for key := range int16(kmsg.MaxKey + 1) {
		body := kmsg.RequestForKey(key)
		if body == nil || key == kmsg.ControlledShutdown.Int16() { // its first version has another header
			continue
		}
		for version := range body.MaxVersion() + 1 {
			body.SetVersion(version)
			frame := kmsg.NewRequestFormatter().AppendRequest(nil, body, 7)[4:]
			response := body.ResponseKind()
			response.SetVersion(version)
			reply := kbin.AppendInt32(nil, 7)
			if response.IsFlexible() {
				reply = append(reply, 0)
			}
			var l RequestLog
			for _, size := range []int{len(frame), max(10, len(frame)-1), 3} {
				l.Observe(0, Traffic{Request: frame[:size]})
				l.Observe(1, Traffic{Response: response.AppendTo(reply)})
			}
			if want := "client|" + kmsg.NameForKey(key) + "|||"; !slices.Equal(described(&l), []string{want, want}) {
				t.Errorf("version %d: %q", version, described(&l))
			}
		}
	}
}

// TestKafkaErrors checks that a request gets its topic and its error code, or the loss of its
// connection.
func TestKafkaErrors(t *testing.T) {
	body := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "orders"}}}
	response := &kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{{Topic: "orders", ErrorCode: 36}}}
	var l RequestLog
	for correlation := range int32(2) {
		l.Observe(0, Traffic{Client: "shop 1",
			Request: kmsg.NewRequestFormatter().AppendRequest(nil, body, correlation)[4:]})
	}
	l.Observe(1, Traffic{Response: response.AppendTo(kbin.AppendInt32(nil, 0))})
	l.Observe(2, Traffic{Lost: true})
	want := []string{"shop 1|CreateTopics|orders|TOPIC_ALREADY_EXISTS (36)|", "shop 1|CreateTopics|orders|connection lost|"}
	if got := described(&l); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// TestNATSRequests checks the operations of a NATS connection whose bytes arrive one by one.
func TestNATSRequests(t *testing.T) {
	var l RequestLog
	for _, b := range []byte("CONNECT {\"name\":\"shop\",\"pass\":\"x\"}\r\nPING\r\n" +
		"PUB a r1 4\r\nx\r\ny\r\nPUB b r2 0\r\n\r\nPUB c r3 0\r\n\r\n") {
		l.Observe(0, Traffic{NATS: true, Request: []byte{b}})
	}
	for _, b := range []byte("MSG r1 1 2\r\n{}\r\nHMSG r2 1 16 16\r\nNATS/1.0 503\r\n\r\n\r\n" +
		"MSG r3 1 45\r\n{\"error\":{\"err_code\":7,\"description\":\"full\"}}\r\nMSG d 2 1\r\nz\r\n-ERR 'Stale Connection'\r\n") {
		l.Observe(1, Traffic{NATS: true, Response: []byte{b}})
	}
	want := []string{"shop|CONNECT|||", `shop|PUB|a||"x\r\ny"`, `shop|PUB|b|503|""`, `shop|PUB|c|full (7)|""`, `shop|MSG|d||"z"`,
		"shop|-ERR||Stale Connection|"}
	if got := described(&l); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// TestStoryOfRequests checks which requests a story has: those with the wrong value, the commit
// that follows, and the first of each error and of what is notable.
func TestStoryOfRequests(t *testing.T) {
	value := func(v string) []payload { return []payload{{bytes: []byte(v)}} }
	h := &History{Wrong: "order 1", Failed: time.Second, Requests: []Request{
		{Client: "a", API: "Fetch", payloads: value("order 12")},
		{Client: "a", API: "OffsetCommit", Detail: "before"},
		{Client: "a", API: "Fetch", payloads: value("order 1")},
		{Client: "b", API: "OffsetCommit"},
		{Client: "a", API: "OffsetCommit", Detail: "after"},
		{Client: "a", API: "OffsetCommit", Detail: "later"},
		{Client: "b", API: "EndTxn", Detail: "abort", Notable: true},
		{Client: "b", API: "Produce", Error: noResponse},
		{Client: "b", API: "Produce", Error: noResponse},
	}}
	h.traceWrong()
	var got []string
	for _, l := range h.MainLines() {
		got = append(got, l.Text)
	}
	want := []string{`a: Fetch to node 0 with "order 1"`, "a: OffsetCommit to node 0 (after)", "b: EndTxn to node 0 (abort)",
		"b: Produce to node 0: no response", "the test fails"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// TestRequestsAreBounded checks that a long run keeps its errors and its end.
func TestRequestsAreBounded(t *testing.T) {
	var l RequestLog
	const count = 2 * requestsMax
	for i := range time.Duration(count) {
		q := Request{At: i}
		if i%100 == 0 {
			q.Error = connectionLost
		}
		l.finish(i, q)
	}
	errs := 0
	for _, q := range l.finished {
		if q.Error != "" {
			errs++
		}
	}
	if kept := len(l.finished); kept > requestsMax || kept+l.omitted != count || errs != count/100 || l.finished[kept-1].At != count-1 {
		t.Errorf("%d are kept, %d of them errors, and %d omitted", kept, errs, l.omitted)
	}
}
