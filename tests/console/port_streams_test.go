//go:build integration

package console

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTailsEndWithTheirSessionsAndWithTheNode(t *testing.T) {
	t.Parallel()
	n := startSecuredWithoutBrowser(t)
	_, err := n.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	awaitTopic(t, n.Kafka, "orders")
	n.addUser(t, "ann", kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).AllowHosts("127.0.0.1"))
	n.addUser(t, "bob", kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).AllowHosts("192.0.2.1"))
	newPortClient(t, n.Console).logIn("bob").expect(http.StatusForbidden, "", "/records?topic=orders", "")
	for _, c := range []struct {
		user string
		end  func(*portClient)
	}{
		{"ann", func(c *portClient) { c.send("/logout", "a=b") }},
		{"ann", func(*portClient) { n.setPassword(t, "ann", "another") }},
		{administrator, func(*portClient) { n.Signal(syscall.SIGTERM) }},
	} {
		client := newPortClient(t, n.Console).logIn(c.user)
		events := bufio.NewReader(client.begin("/records-tail?topic=orders&live=on", "").Body)
		_, err := events.ReadString('\n')
		must(t, err)
		must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("fresh")}).FirstErr())
		for line := ""; !strings.Contains(line, "fresh"); {
			line, err = events.ReadString('\n')
			must(t, err)
		}
		c.end(client)
		if _, err := io.Copy(io.Discard, events); err != nil {
			t.Errorf("the tail of %s has not ended in order: %v", c.user, err)
		}
	}
	if code := n.Wait(); code != 0 {
		t.Errorf("the node has ended with %d", code)
	}
}

func TestRecordsOfOtherNodesAreReadWithOneDead(t *testing.T) {
	t.Parallel()
	c := newThree(t)
	client := c.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 3, 3, nil, "orders")
	must(t, err)
	awaitTopic(t, client, "orders")
	values := []string{"first-value", "second-value", "third-value"}
	for i, value := range values {
		must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: int32(i), Value: []byte(value)}).FirstErr())
	}
	browser := newPortClient(t, "http://"+c.Node(1).HTTP)
	awaitAll := func() {
		for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
			_, body := browser.send("/records?topic=orders", "")
			if strings.Contains(body, values[0]) && strings.Contains(body, values[1]) && strings.Contains(body, values[2]) {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("records are missing:\n%s", body)
			}
		}
	}
	awaitAll()
	c.Node(3).Kill()
	awaitAll()
}
