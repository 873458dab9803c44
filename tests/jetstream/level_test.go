//go:build integration

package jetstream

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// A request that requires a higher level of JetStream's API is refused and has no effect.
func TestRequestsCanRequireALevel(t *testing.T) {
	t.Parallel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for _, request := range []struct{ subject, body string }{
		{"INFO", ""},
		{"STREAM.CREATE.S", `{"name":"S","allow_direct":true}`},
		{"STREAM.NAMES", ""},
		{"STREAM.INFO.S", ""},
		{"CONSUMER.CREATE.S.k", `{"stream_name":"S","config":{"durable_name":"k","ack_policy":"explicit"}}`},
		{"CONSUMER.MSG.NEXT.S.k", `{"batch":1,"no_wait":true}`},
		{"DIRECT.GET.S", `{"seq":1}`},
		{"DIRECT.GET.S.S", ""},
		{"CONSUMER.DELETE.S.k", ""},
		{"STREAM.DELETE.S", ""},
	} {
		for _, level := range []string{"1000", "high", "6", "5", "1", ""} {
			compare(t, request.subject+" at level "+level, servers, func(c *client) string {
				m := &nats.Msg{Subject: "$JS.API." + request.subject, Data: []byte(request.body), Header: nats.Header{server.JSRequiredApiLevel: {level}}}
				answer, err := c.js.Conn().RequestMsg(m, 10*time.Second)
				if err != nil {
					t.Fatal(request.subject, err)
				}
				var response server.ApiResponse
				if json.Unmarshal(answer.Data, &response) != nil {
					return answer.Header.Get("Status") + " " + answer.Header.Get("Description")
				}
				return fmt.Sprint(response.Type, " ", response.Error)
			})
		}
	}
}

// requestAbout sends a request with a stream's identity, unless that is "none". It returns the
// error of the response, and the identity that it has.
func (c *client) requestAbout(t *testing.T, identity, subject, body string) (*server.ApiError, string) {
	t.Helper()
	m := &nats.Msg{Subject: "$JS.API." + subject, Data: []byte(body), Header: nats.Header{}}
	if identity != "none" {
		m.Header.Set(server.JSStreamIdentity, identity)
	}
	answer, err := c.conn.RequestMsg(m, 10*time.Second)
	var response server.ApiResponse
	if err != nil || json.Unmarshal(answer.Data, &response) != nil {
		t.Fatal(subject, err)
	}
	return response.Error, answer.Header.Get(server.JSStreamIdentity)
}

// A stream keeps its identity until it is deleted. Only consumers that copy it depend on that.
func TestAStreamHasAnIdentity(t *testing.T) {
	t.Parallel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	const copies = `{"stream_name":"S","config":{"direct":true,"deliver_subject":"to","ack_policy":"none"}}`
	const reads = `{"stream_name":"S","config":{"durable_name":"k","ack_policy":"explicit"}}`
	compare(t, "the identities", servers, func(c *client) string {
		c.requestAbout(t, "none", "STREAM.CREATE.S", `{"name":"S"}`)
		_, first := c.requestAbout(t, "", "CONSUMER.CREATE.S", copies)
		var results []string
		for _, q := range []struct{ identity, subject, body string }{
			{"none", "STREAM.UPDATE.S", `{"name":"S","max_msgs":5}`},
			{"none", "CONSUMER.CREATE.S", copies},
			{first, "CONSUMER.CREATE.S", copies},
			{"other", "CONSUMER.CREATE.S", copies},
			{"other", "CONSUMER.CREATE.S.k", reads},
			{"none", "CONSUMER.RESET.S.k", ""},
			{"", "CONSUMER.RESET.S.k", ""},
			{"other", "CONSUMER.RESET.S.k", ""},
			{"other", "CONSUMER.RESET.S.k", "{"},
			{"none", "STREAM.DELETE.S", ""},
			{"none", "STREAM.CREATE.S", `{"name":"S"}`},
			{first, "CONSUMER.CREATE.S", copies},
			{"", "CONSUMER.CREATE.S", copies},
		} {
			err, identity := c.requestAbout(t, q.identity, q.subject, q.body)
			result := fmt.Sprint(q.subject, " ", identity != "", identity == first)
			if err != nil {
				result += fmt.Sprint(" ", err.ErrCode)
			}
			results = append(results, result)
		}
		return strings.Join(results, "\n")
	})
}

func TestRequestsThatOperateNATSServersAreRefusedByName(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	c.requestAbout(t, "none", "STREAM.CREATE.S", `{"name":"S"}`)
	for name, rest := range map[string]string{"STREAM.PEER.EVACUATE": ".S", "STREAM.CANCEL_MOVE": ".S",
		"STREAM.LEADER.STEPDOWN": ".S", "CONSUMER.PEER.REMOVE": ".S.k", "CONSUMER.LEADER.STEPDOWN": ".S.k",
		"META.RESCUE": "", "SERVER.EVACUATE": "", "ACCOUNT.PURGE": ".A"} {
		err, _ := c.requestAbout(t, "none", name+rest, "")
		if err == nil || !strings.Contains(err.Description, "does not serve $JS.API."+name+":") {
			t.Errorf("%s gives %v", name, err)
		}
	}
}
