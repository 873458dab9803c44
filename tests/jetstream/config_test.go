//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/actors/message"
)

// Configurations that contradict themselves are refused with the same error, and so are changes
// that a stream cannot take.
func TestConfigurationsAreCheckedLikeJetStream(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	mirror := &jetstream.StreamSource{Name: "M"}
	counters := jetstream.StreamConfig{Name: "S", AllowMsgCounter: true}
	for name, steps := range map[string][]jetstream.StreamConfig{
		"counters that refuse new messages": {{Name: "S", AllowMsgCounter: true, Discard: jetstream.DiscardNew}},
		"counters that expire":              {{Name: "S", AllowMsgCounter: true, AllowMsgTTL: true}},
		"counters with schedules":           {{Name: "S", AllowMsgCounter: true, AllowMsgSchedules: true}},
		"counters in a work queue":          {{Name: "S", AllowMsgCounter: true, Retention: jetstream.WorkQueuePolicy}},
		"a mirror that counts":              {{Name: "S", AllowMsgCounter: true, Mirror: mirror}},
		"a mirror with batches":             {{Name: "S", AllowAtomicPublish: true, Mirror: mirror}},
		"a mirror with schedules":           {{Name: "S", AllowMsgSchedules: true, Mirror: mirror}},
		"counters that stop counting":       {counters, {Name: "S"}},
		"a stream that begins to count":     {{Name: "S"}, counters},
		"schedules that stop":               {{Name: "S", AllowMsgSchedules: true}, {Name: "S"}},
		"batches that stop":                 {{Name: "S", AllowAtomicPublish: true}, {Name: "S"}},
		"a sealed stream":                   {{Name: "S", Sealed: true}},
		"advisories":                        {{Name: "S", Subjects: []string{"$JS.EVENT.ADVISORY.>"}}},
		"requests":                          {{Name: "S", Subjects: []string{"$JS.API.>"}}},
	} {
		compare(t, name, servers, func(c *client) string {
			result := ""
			for _, step := range steps {
				_, err := c.js.CreateOrUpdateStream(ctx, step)
				result += outcome(err, "fine") + " "
			}
			_ = c.js.DeleteStream(ctx, "S") // it may not exist
			return result
		})
	}
}

// compare reports when Troupe, the second server, does not do the same as the first.
func compare(t *testing.T, what string, servers []*client, do func(c *client) string) {
	t.Helper()
	want, got := do(servers[0]), do(servers[1])
	if got != want {
		t.Errorf("%s: %s, on Troupe %s", what, want, got)
	}
}

// Clients can ask for an error when a server would change their configuration.
func TestPedanticRequests(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for _, c := range servers {
		if _, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", ConsumerLimits: jetstream.StreamConsumerLimits{MaxAckPending: 50}}); err != nil {
			t.Fatal(err)
		}
	}
	for _, one := range []string{
		`STREAM.CREATE.A {"name":"A"}`,
		`STREAM.CREATE.B {"name":"B","max_age":1000000000}`,
		`STREAM.CREATE.C {"name":"C","max_age":1000000000,"duplicate_window":1000000000}`,
		`STREAM.CREATE.D {"name":"D","max_msgs":-5}`,
		`STREAM.CREATE.E {"name":"E","max_msgs":7,"metadata":{"_nats.level":"1","a":"b"}}`,
		`STREAM.CREATE.F {"name":"F","mirror":{"name":"S"},"mirror_direct":true}`,
		`STREAM.CREATE.G {"name":"G","mirror":{"name":"S"}}`,
		`CONSUMER.CREATE.S.k {"stream_name":"S","config":{"name":"k"}}`,
		`CONSUMER.CREATE.S.l {"stream_name":"S","config":{"name":"l","max_ack_pending":20,"ack_policy":"explicit"}}`,
		`CONSUMER.CREATE.S.m {"stream_name":"S","config":{"name":"m","max_ack_pending":20,"max_deliver":-3}}`,
		`CONSUMER.CREATE.S.n {"stream_name":"S","config":{"name":"n","max_ack_pending":20,"ack_policy":"explicit","backoff":[1000000000]}}`,
		`CONSUMER.CREATE.S.o {"stream_name":"S","config":{"name":"o","max_ack_pending":20,"ack_policy":"explicit","ack_wait":1000000000,"backoff":[1000000000]}}`,
		`STREAM.CREATE.P {"name":"P","mirror_direct":true}`,
		`STREAM.CREATE.Q {"name":"Q","mirror":{"name":"S","subject_transforms":[{"src":">","dest":"a.>"},{"src":"b.>","dest":"c.>"}]}}`,
		`STREAM.CREATE.R {"name":"R","sources":[{"name":"S","subject_transforms":[{"src":">","dest":"a.>"},{"src":">","dest":"c.>"}]}]}`,
		`STREAM.CREATE.T {"name":"T","sources":[{"name":"S","subject_transforms":[{"src":"b..c","dest":"a.>"}]}]}`,
		`STREAM.CREATE.U {"name":"U","sources":[{"name":"S","subject_transforms":[{"src":"*","dest":"a.{{wildcard(2)}}"}]}]}`,
		`STREAM.CREATE.V {"name":"V","sources":[{"name":"S"},{"name":"S"}]}`,
		`STREAM.CREATE.W {"name":"W","sources":[{"name":"S"},{"name":"S","filter_subject":"x"}]}`,
		`STREAM.CREATE.X {"name":"X","sources":[{"name":"a b"}]}`,
		`STREAM.CREATE.Y {"name":"Y","subject_transform":{"src":"*.*","dest":"a.{{wildcard(3)}}"}}`,
		`STREAM.CREATE.Z {"name":"Z","subject_transform":{"src":"*.","dest":"a.>"}}`,
		`STREAM.CREATE.a {"name":"a","subjects":["a.>"],"republish":{"src":"a.>","dest":"a.b.>"}}`,
		`STREAM.CREATE.b {"name":"b","subjects":["b.*"],"republish":{"src":"b.*","dest":"x.{{wildcard(2)}}"}}`,
		`STREAM.CREATE.c {"name":"c","subjects":["c.*"],"republish":{"src":"c.*","dest":"x.{{wildcard(1)}}"}}`,
		`CONSUMER.CREATE.S.q {"stream_name":"S","config":{"name":"q","max_ack_pending":20,"num_replicas":3}}`,
		`STREAM.CREATE.d {"name":"d","mirror":{"name":"S","consumer":{"name":"","deliver_subject":"x"}}}`,
		`STREAM.CREATE.e {"name":"e","sources":[{"name":"S","consumer":{"name":"k","deliver_subject":"x.*"}}]}`,
		`CONSUMER.CREATE.S.p {"stream_name":"S","config":{"name":"other","durable_name":"another","max_ack_pending":20}}`,
	} {
		subject, request, _ := strings.Cut(one, " ")
		for _, pedantic := range []bool{false, true} {
			var codes []int
			for _, c := range servers {
				name := ""
				if !pedantic {
					name = "again" // what is refused must not exist already
				}
				asked := strings.TrimSuffix(request, "}") + fmt.Sprintf(`,"pedantic":%v}`, pedantic)
				answer, err := c.conn.RequestWithContext(ctx, "$JS.API."+subject+name, []byte(renamed(asked, subject, name)))
				if err != nil {
					t.Fatal(err)
				}
				var r struct {
					Error struct {
						Code int `json:"err_code"`
					} `json:"error"`
				}
				if err := json.Unmarshal(answer.Data, &r); err != nil {
					t.Fatal(err)
				}
				codes = append(codes, r.Error.Code)
			}
			if codes[0] != codes[1] {
				t.Errorf("%s, pedantic: %v: error %d, on Troupe %d", one, pedantic, codes[0], codes[1])
			}
		}
	}
}

// A stream does not get limits that its consumers exceed.
func TestConsumersExceedLimits(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	compare(t, "limits", []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}, func(c *client) (result string) {
		stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "k", AckPolicy: jetstream.AckExplicitPolicy, MaxAckPending: 20}); err != nil {
			t.Fatal(err)
		}
		for _, most := range []int{10, 20, 30} {
			_, err := c.js.UpdateStream(ctx, jetstream.StreamConfig{Name: "S", ConsumerLimits: jetstream.StreamConsumerLimits{MaxAckPending: most}})
			result += outcome(err, "fine") + " "
		}
		return result
	})
}

// renamed adds something to the name in a request.
func renamed(request, subject, more string) string {
	name := subject[strings.LastIndex(subject, ".")+1:]
	return strings.Replace(request, `"name":"`+name+`"`, `"name":"`+name+more+`"`, 1)
}

// Requests for single messages are refused for the same reasons.
func TestDirectGets(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for _, c := range servers {
		if _, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, AllowDirect: true}); err != nil {
			t.Fatal(err)
		}
		for range 5 {
			if _, err := c.js.Publish(ctx, "s.1", make([]byte, 3)); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, request := range []string{``, `{}`, `{"seq":`, `{"seq":2}`, `{"seq":9}`, `{"last_by_subj":"s.1"}`, `{"last_by_subj":"s.2"}`, `{"last_by_subj":"s.1","seq":1}`, `{"last_by_subj":"s.1","batch":2}`,
		`{"seq":9,"batch":2}`, `{"multi_last":["s.3"]}`, `{"multi_last":["s.3"],"next_by_subj":"s.1"}`, `{"seq":1,"start_time":"2020-01-01T00:00:00Z"}`, `{"next_by_subj":"s.2","seq":1}`} {
		compare(t, request, servers, func(c *client) string {
			m, err := c.conn.RequestWithContext(ctx, "$JS.API.DIRECT.GET.S", []byte(request))
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(m.Header.Get("Status"), m.Header.Get("Description"), m.Header.Get("Nats-Sequence"), len(m.Data))
		})
	}
}

// Clients learn at once that nobody takes an acknowledgement, and may send messages of the size
// that the server gives as the largest. In Troupe a stream's largest is smaller, so that the
// response to a get fits.
func TestAcksAndLargeMessages(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for _, c := range []*client{connect(t, startReference(t)), connect(t, startTroupe(t))} {
		stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.js.Publish(ctx, "s", make([]byte, min(c.conn.MaxPayload(), message.NATSMessageMax))); err != nil {
			t.Error(err)
		}
		k, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy})
		if err != nil {
			t.Fatal(err)
		}
		m, err := k.Next()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.conn.RequestWithContext(ctx, m.Reply(), nil); !errors.Is(err, nats.ErrNoResponders) {
			t.Errorf("an acknowledgement that nobody takes: %v", err)
		}
	}
}
