package node

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/long"
)

// streamWith creates a stream with so many messages of a size, on the subject of its name.
func streamWith(t *testing.T, js jetstream.JetStream, c jetstream.StreamConfig, messages, size int) jetstream.Stream {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s := must[jetstream.Stream](t)(js.CreateStream(ctx, c))
	for range messages {
		must[*jetstream.PubAck](t)(js.Publish(ctx, c.Name, make([]byte, size)))
	}
	return s
}

// askConsumer sends a request whose response has a consumer's info.
func askConsumer(t *testing.T, conn *nats.Conn, request, body string) (i server.JSApiConsumerInfoResponse) {
	t.Helper()
	r := must[*nats.Msg](t)(conn.Request("$JS.API.CONSUMER."+request, []byte(body), time.Minute))
	if err := json.Unmarshal(r.Data, &i); err != nil || i.Error != nil {
		t.Fatalf("%s: %s", request, r.Data)
	}
	return i
}

func TestPushConsumersWaitForTheirOwnClient(t *testing.T) {
	n, conn, js := startNATS(t, t.TempDir())
	defer stopNATS(t, n, conn)
	streamWith(t, js, jetstream.StreamConfig{Name: "jobs"}, 3, 1)
	for name, group := range map[string]string{"single": "", "grouped": "workers"} {
		to := "deliver." + name
		askConsumer(t, conn, "CREATE.jobs."+name,
			fmt.Sprintf(`{"config":{"durable_name":%q,"deliver_subject":%q,"deliver_group":%q,"ack_policy":"explicit"}}`, name, to, group))
		others := [][2]string{{">", ""}, {"deliver.*", group}, {to, "others"}}
		if group != "" {
			others = append(others, [2]string{to, ""})
		}
		for _, other := range others {
			watcher := must[*nats.Subscription](t)(conn.QueueSubscribeSync(other[0], other[1]))
			if i := askConsumer(t, conn, "INFO.jobs."+name, ""); i.PushBound || i.NumPending != 3 {
				t.Errorf("%s beside a subscriber of %q: bound %t, %d pending", name, other, i.PushBound, i.NumPending)
			}
			_ = watcher.Unsubscribe()
		}
		own := must[*nats.Subscription](t)(conn.QueueSubscribeSync(to, group))
		for range 3 {
			must[*nats.Msg](t)(own.NextMsg(time.Minute))
		}
	}
}

// startNATSTrio starts three nodes, and connects a client to each.
func startNATSTrio(t *testing.T) (nodes map[int]*Node, conns []*nats.Conn, js jetstream.JetStream) {
	r := newTrio(t)
	settings := founding(r)
	for i := range settings {
		settings[i] = append([]string{"nats.listener=127.0.0.1:0"}, settings[i]...)
	}
	nodes, failed := r.start(settings)
	t.Cleanup(func() { r.stop(nodes) })
	for i := 1; i <= 3; i++ {
		if failed[i] != nil {
			t.Fatal(failed[i])
		}
		imageOf(t, nodes[i], 3)
		conn := must[*nats.Conn](t)(nats.Connect("nats://" + nodes[i].NATS()))
		t.Cleanup(conn.Close)
		conns = append(conns, conn)
	}
	return nodes, conns, must[jetstream.JetStream](t)(jetstream.New(conns[0]))
}

// A client at any node has every message that a response counts as delivered. The messages are
// larger than what a stream keeps in memory, and a work queue stores deliveries first.
func TestResponsesFollowDeliveries(t *testing.T) {
	_, conns, js := startNATSTrio(t)
	const messages = 12
	for _, c := range []jetstream.StreamConfig{{Name: "log"}, {Name: "queue", Retention: jetstream.WorkQueuePolicy}} {
		streamWith(t, js, c, messages, 300<<10)
		for _, conn := range conns {
			inbox := must[*nats.Subscription](t)(conn.SubscribeSync(nats.NewInbox()))
			askConsumer(t, conn, "CREATE."+c.Name+".c",
				fmt.Sprintf(`{"config":{"name":"c","deliver_subject":%q,"ack_policy":"explicit"}}`, inbox.Subject))
			for counted := 0; counted < messages; {
				counted = int(askConsumer(t, conn, "INFO."+c.Name+".c", "").Delivered.Consumer)
				if arrived, _, _ := inbox.Pending(); arrived < counted {
					t.Fatalf("%s: a response counts %d messages, and %d have arrived", c.Name, counted, arrived)
				}
			}
			askConsumer(t, conn, "DELETE."+c.Name+".c", "")
		}
	}
}

// Every node shows all backlogs at /jsz, and one of them as metrics.
func TestBacklogsCanBeMonitored(t *testing.T) {
	nodes, conns, js := startNATSTrio(t)
	s := streamWith(t, js, jetstream.StreamConfig{Name: "jobs"}, 5, 1)
	askConsumer(t, conns[0], "CREATE.jobs.mailer", `{"config":{"durable_name":"mailer","ack_policy":"explicit","ack_wait":600000000000}}`)
	must[jetstream.Msg](t)(must[jetstream.Consumer](t)(s.Consumer(t.Context(), "mailer")).Next())
	leaders := 0
	for _, n := range nodes {
		at := "http://" + n.http.Address()
		var all server.JSInfo
		var self server.Varz
		_, jsz := get(t, at+"/jsz?acc=%24G&consumers=true&config=true")
		_, varz := get(t, at+"/varz")
		if err := errors.Join(json.Unmarshal([]byte(jsz), &all), json.Unmarshal([]byte(varz), &self)); err != nil {
			t.Fatal(err)
		}
		if all.Meta != nil || all.Messages != 5 || all.ID != self.ID || !strings.Contains(jsz, `"consumer_detail"`) {
			t.Fatalf("/jsz has %s", jsz)
		}
		k := all.AccountDetails[0].Streams[0].Consumer[0]
		if k.Config.Durable != "mailer" || k.NumPending != 4 || k.NumAckPending != 1 {
			t.Errorf("/jsz has %s", jsz)
		}
		_, metrics := get(t, at+"/metrics")
		shown := strings.Contains(metrics, `troupe_nats_consumer_pending_messages{consumer="mailer",stream="jobs"} 4`+"\n")
		if shown != (k.Cluster.Leader == self.Name) {
			t.Errorf("%s has the metric: %t; the leader is %s", self.Name, shown, k.Cluster.Leader)
		}
		if shown {
			leaders++
		}
		if _, other := get(t, at+"/jsz?acc=other&consumers=1"); strings.Contains(other, "mailer") {
			t.Errorf("another account has %s", other)
		}
		if status, _ := get(t, at+"/jsz?consumers=maybe"); status != http.StatusBadRequest {
			t.Errorf("status %d for an invalid option", status)
		}
	}
	if leaders != 1 {
		t.Errorf("%d nodes have the metric", leaders)
	}
}

func TestMonitoringNeedsALogin(t *testing.T) {
	n, conn, _ := startNATS(t, t.TempDir(), "http.security.protocol=SASL_PLAINTEXT", "listener.name.http.sasl.enabled.mechanisms=PLAIN",
		"listener.name.http.plain.sasl.jaas.config="+plainUsers)
	defer stopNATS(t, n, conn)
	for _, path := range []string{"/jsz", "/varz"} {
		refused, _ := get(t, "http://"+n.http.Address()+path)
		if served, _ := get(t, "http://alice:secret@"+n.http.Address()+path); refused != http.StatusUnauthorized || served != http.StatusOK {
			t.Errorf("%s: status %d without a login, and %d with one", path, refused, served)
		}
	}
}

// A client that asks for more than the server holds for one client, and then pauses, stays
// connected and gets everything.
func TestPausedPullLosesNothing(t *testing.T) {
	long.Skip(t)
	n, conn, js := startNATS(t, t.TempDir())
	defer stopNATS(t, n, conn)
	const messages = 100
	streamWith(t, js, jetstream.StreamConfig{Name: "images"}, messages, 900<<10)
	askConsumer(t, conn, "CREATE.images.c", `{"config":{"durable_name":"c","ack_policy":"none"}}`)
	reader := must[net.Conn](t)(net.Dial("tcp", n.NATS()))
	defer reader.Close()
	fmt.Fprintf(reader, "CONNECT {\"verbose\":false}\r\nSUB _INBOX.a.* 1\r\n")
	fmt.Fprintf(reader, "PUB $JS.API.CONSUMER.MSG.NEXT.images.c _INBOX.a.1 3\r\n%d\r\n", messages)
	for n.nats.Room("_INBOX.a.1") > 0 {
		if askConsumer(t, conn, "INFO.images.c", "").NumPending == 0 {
			t.Fatal("everything was sent to a client that reads nothing")
		}
	}
	_ = reader.SetReadDeadline(time.Now().Add(time.Minute))
	lines := bufio.NewReader(reader)
	for got := 0; got < messages; {
		if strings.HasPrefix(must[string](t)(lines.ReadString('\n')), "MSG images ") {
			got++
		}
	}
}
