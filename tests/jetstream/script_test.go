//go:build integration

package jetstream

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// runScripts runs each script on a NATS server and on Troupe. A script has one step in each line,
// and perhaps its result after " => ":
//
//	create NAME FIELDS            create or update a stream; FIELDS is JSON without the braces
//	update NAME FIELDS
//	consumer STREAM FIELDS        create the consumer k
//	api SUBJECT JSON              any other request => the error's code
//	publish SUBJECT SIZE HEADERS  => the sequence or the error's code; headers are NAME=VALUE|...
//	                              Several publishes with " & " between them arrive together.
//	pull STREAM JSON              request messages of k => their sequences and the last status
//	sleep DURATION
//
// These steps are repeated until they have their result:
//
//	messages STREAM               => SEQUENCE:SUBJECT of each
//	header STREAM SEQUENCE NAME   => its value
//	pending STREAM                => how many messages k has not delivered
//	position STREAM               => the last delivery of k and its ack floor, as stream sequences
func runScripts(t *testing.T, scripts map[string]string) {
	t.Parallel()
	for name, script := range scripts {
		for kind, start := range map[string]func(*testing.T) string{"JetStream": startReference, "Troupe": startTroupe} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				t.Parallel()
				connect(t, start(t)).runScript(t, script)
			})
		}
	}
}

func (c *client) runScript(t *testing.T, script string) {
	for line := range strings.Lines(strings.TrimSpace(script)) {
		step, want, _ := strings.Cut(strings.TrimSpace(line), " =>")
		want = strings.TrimSpace(want)
		verb, args, _ := strings.Cut(step, " ")
		got := c.runStep(t, verb, args)
		repeated := verb == "messages" || verb == "header" || verb == "position" || verb == "pending"
		for end := time.Now().Add(20 * time.Second); got != want && repeated && time.Now().Before(end); {
			time.Sleep(10 * time.Millisecond)
			got = c.runStep(t, verb, args)
		}
		if got != want {
			t.Fatalf("%s: %q, want %q", step, got, want)
		}
	}
}

func (c *client) runStep(t *testing.T, verb, args string) string {
	name, rest, _ := strings.Cut(args, " ")
	switch verb {
	case "create", "update":
		return c.errorCode(t, "STREAM."+strings.ToUpper(verb)+"."+name, fmt.Sprintf(`{"name":%q,%s}`, name, rest))
	case "consumer":
		return c.errorCode(t, "CONSUMER.CREATE."+name+".k", fmt.Sprintf(`{"stream_name":%q,"config":{"durable_name":"k",%s}}`, name, rest))
	case "api":
		return c.errorCode(t, name, rest)
	case "publish":
		return c.publishTogether(t, strings.Split(args, " & "))
	case "pull":
		return c.pull(t, name, rest)
	case "sleep":
		d, err := time.ParseDuration(name)
		time.Sleep(d)
		return outcome(err, "")
	case "position", "pending":
		k, err := c.js.Consumer(t.Context(), name, "k")
		if err != nil {
			return outcome(err, "")
		}
		if verb == "pending" {
			return fmt.Sprint(k.CachedInfo().NumPending)
		}
		return fmt.Sprint(k.CachedInfo().Delivered.Stream, k.CachedInfo().AckFloor.Stream)
	}
	s, err := c.js.Stream(t.Context(), name)
	if err != nil {
		return outcome(err, "")
	}
	if verb == "header" {
		text, header, _ := strings.Cut(rest, " ")
		sequence, _ := strconv.ParseUint(text, 10, 64) // there is no message 0
		m, err := s.GetMsg(t.Context(), sequence)
		if err != nil {
			return outcome(err, "")
		}
		return m.Header.Get(header)
	}
	var all []string
	for next := uint64(1); ; {
		m, err := s.GetMsg(t.Context(), next, jetstream.WithGetMsgSubject(">"))
		if err != nil {
			return strings.Join(all, " ")
		}
		all = append(all, fmt.Sprint(m.Sequence, ":", m.Subject))
		next = m.Sequence + 1
	}
}

// errorCode sends a request and returns the code of its error; empty if there is none.
func (c *client) errorCode(t *testing.T, subject, request string) string {
	result := c.configure(t, subject, request)
	if strings.HasPrefix(result, "map[") {
		return ""
	}
	return result
}

// publishTogether publishes messages without waiting in between.
func (c *client) publishTogether(t *testing.T, all []string) string {
	inbox := nats.NewInbox()
	responses, err := c.conn.SubscribeSync(inbox + ".*")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = responses.Unsubscribe() }()
	for i, text := range all {
		f := append(strings.SplitN(text, " ", 3), "")
		size, _ := strconv.Atoi(f[1]) // the scripts have numbers
		m := &nats.Msg{Subject: f[0], Reply: fmt.Sprint(inbox, ".", i), Header: nats.Header{}, Data: make([]byte, size)}
		for header := range strings.SplitSeq(f[2], "|") {
			if name, value, ok := strings.Cut(header, "="); ok {
				m.Header.Add(name, value)
			}
		}
		if err := c.conn.PublishMsg(m); err != nil {
			t.Fatal(err)
		}
	}
	results := make([]string, len(all))
	for range all {
		m, err := responses.NextMsg(10 * time.Second)
		if err != nil {
			return err.Error()
		}
		i, _ := strconv.Atoi(m.Subject[len(inbox)+1:]) // it was made above
		var a server.JSPubAckResponse
		switch err := json.Unmarshal(m.Data, &a); {
		case err != nil:
			results[i] = err.Error()
		case a.Error != nil:
			results[i] = fmt.Sprint("error ", a.Error.ErrCode)
		default:
			results[i] = fmt.Sprint(a.Sequence)
		}
	}
	return strings.Join(results, " & ")
}

// pull requests messages until a status ends the request, and acknowledges them.
func (c *client) pull(t *testing.T, stream, request string) string {
	var all []string
	c.exchange(t, &nats.Msg{Subject: "$JS.API.CONSUMER.MSG.NEXT." + stream + ".k", Data: []byte(request)}, func(m *nats.Msg) bool {
		place, err := m.Metadata()
		if err != nil {
			all = append(all, "status "+m.Header.Get("Status"))
			return true
		}
		all = append(all, outcome(m.AckSync(), "%d", place.Sequence.Stream))
		return false
	})
	return strings.Join(all, " ")
}
