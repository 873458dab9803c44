//go:build integration

package jetstream

import (
	"encoding/json"
	"fmt"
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
		for _, level := range []string{"1000", "high", "1", ""} {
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
