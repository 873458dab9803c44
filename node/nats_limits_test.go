package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/actors/message"
)

// TestJetStreamLimits checks what a client gets beyond the limits of streams and consumers.
func TestJetStreamLimits(t *testing.T) {
	n, conn, js := startNATS(t, t.TempDir())
	defer stopNATS(t, n, conn)
	streamWith(t, js, jetstream.StreamConfig{Name: "s", MaxConsumers: 1, MaxMsgSize: 100}, 0, 0)
	askConsumer(t, conn, "CREATE.s.c", `{"config":{"durable_name":"c"}}`)
	waiting := must[*nats.Subscription](t)(conn.SubscribeSync(nats.NewInbox()))
	for range 512 {
		if err := conn.PublishRequest("$JS.API.CONSUMER.MSG.NEXT.s.c", waiting.Subject, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ subject, body, want string }{
		{"s", strings.Repeat("x", 101), "10054"},
		{"$JS.API.CONSUMER.MSG.NEXT.s.c", "", "Exceeded MaxWaiting"},
		{"$JS.API.CONSUMER.CREATE.s.d", `{"config":{"durable_name":"d"}}`, "10026"},
		{"$JS.API.CONSUMER.CREATE.s.c", `{"config":{"durable_name":"c","description":"` + strings.Repeat("x", 4097) + `"}}`, "10107"},
	} {
		r := must[*nats.Msg](t)(conn.Request(c.subject, []byte(c.body), time.Minute))
		if got := fmt.Sprintf("%v %s", r.Header, r.Data); !strings.Contains(got, c.want) {
			t.Errorf("%s: %.200s, want %s", c.subject, got, c.want)
		}
	}
}

// A survey reads all pages of consumers, until its answers are too large.
func TestSurveysAreLimited(t *testing.T) {
	n, conn, js := startNATS(t, t.TempDir())
	defer stopNATS(t, n, conn)
	streamWith(t, js, jetstream.StreamConfig{Name: "s"}, 0, 0)
	const consumers = server.JSApiListLimit + 1
	for i := range consumers {
		askConsumer(t, conn, fmt.Sprint("CREATE.s.c", i), fmt.Sprintf(`{"config":{"durable_name":"c%d","mem_storage":true}}`, i))
	}
	for used, want := range map[int64]int{0: consumers, surveyBytesMax - 10_000: server.JSApiListLimit} {
		all := n.surveyStreams(func(message.NodeID) bool { return true }, func(s *survey, one *surveyedStream) {
			s.until = time.Now().Add(time.Minute)
			s.bytes.Store(used)
			s.describe(one)
		})
		r := newJetStreamReport(all, &server.JSzOptions{}, n.config.ID)
		if len(all[0].consumers) != want || (len(r.Incomplete) > 0) != (want < consumers) {
			t.Errorf("%d consumers, want %d; incomplete: %q", len(all[0].consumers), want, r.Incomplete)
		}
	}
}
