//go:build integration

package console

import (
	"bufio"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// connectWorker runs a worker as the administrator, in a directory of its own.
func connectWorker(t *testing.T, n *node, args ...string) (address, dir string, kill func()) {
	t.Helper()
	c := broker.Command(t, append([]string{"connect", "worker", "-b", n.Addr, "--user", administrator,
		"--password-file", passwordFile(t, administrator)}, args...)...)
	c.Dir = t.TempDir()
	c.Stderr = t.Output()
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	kill = sync.OnceFunc(func() {
		c.Process.Kill()
		c.Wait()
	})
	t.Cleanup(kill)
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	return strings.TrimPrefix(strings.Fields(line)[1], "url="), c.Dir, kill
}

// connectSink adds a sink for a new topic with one record.
func connectSink(t *testing.T, n *node, api *client.Client, name, dir, topic, value string) {
	t.Helper()
	_, err := n.Admin.CreateTopic(t.Context(), 1, 1, nil, topic)
	must(t, err)
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	_, err = api.Put(t.Context(), name, map[string]string{"connector.class": "DirectorySinkConnector", "topics": topic, "flush.size": "1",
		"store.url": "file://" + dir, "value.converter": "JsonConverter", "value.converter.schemas.enable": "false",
		"confluent.license": "a-secret-text"})
	must(t, err)
}

func TestConnectors(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Find(1)
	must(t, err)
	n := startSecured(t, "console.connect.url="+ports[0], "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	tab := n.openAs(t, administrator)
	if status := tab.Visit("connectors"); status != http.StatusServiceUnavailable {
		t.Errorf("without a worker the status is %d", status)
	}
	tab.Expect("No worker answers", ports[0])
	address, dir, kill := connectWorker(t, n, "--listen", ports[0], "--rest-kafka-logins")
	api, err := client.New(client.Options{URLs: []string{address}, User: administrator, Password: passwordOf(administrator)})
	must(t, err)
	connectSink(t, n, api, browser.Hostile, dir, "orders", `{"id":1}`)
	connectSink(t, n, api, "broken", dir, "payments", "<img src=x class=injected>")
	tab.Expect("broken\tFailed", "Running\tsink", "JsonConverter")
	tab.Audit("connectors")
	tab.Follow("broken")
	tab.Expect("Task 0 has failed", "connect-broken", "[hidden]")
	tab.ExpectNot("a-secret-text")

	tab.Visit("connectors")
	tab.Follow(browser.Hostile)
	for _, step := range [][2]string{{"Pause", "Paused"}, {"Resume", "Running"}, {"Restart", "Running"}} {
		tab.Follow(step[0])
		tab.Expect("troupe connect "+strings.ToLower(step[0]), "--url "+address+" --user admin")
		if status := tab.Confirm(); status != http.StatusOK {
			t.Fatalf("%s gives %d:\n%s", step[0], status, tab.Text("main"))
		}
		tab.Expect("0\t" + step[1])
	}
	tab.Audit("connector")
	tab.Follow("Restart")
	txnRunShown(t, tab)
	tab.Follow("Cancel")
	tab.Follow("orders")
	tab.Expect("Partitions")
	if status := tab.Visit("connector?name=.."); status != http.StatusNotFound {
		t.Errorf("an unknown connector gives %d", status)
	}

	kill()
	tab.Visit("connectors")
	tab.Expect("No worker answers")
}

// The worker checks no logins here, so the console's checks are the only ones.
func TestConnectorsNeedRightsOnTheCluster(t *testing.T) {
	t.Parallel()
	n := startSecured(t, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	tab := n.openAs(t, administrator)
	tab.Visit("connectors")
	tab.Expect("troupe connect worker", "--rest-kafka-logins", "console.connect.url")

	address, dir, _ := connectWorker(t, n, "--listen", "127.0.0.1:0", "--rest-allow-anonymous")
	api, err := client.New(client.Options{URLs: []string{address}})
	must(t, err)
	connectSink(t, n, api, "archive", dir, "orders", "{}")
	target, err := url.Parse(address)
	must(t, err)
	proxy := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(target))
	t.Cleanup(proxy.Close)
	authority := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600))
	alone := &node{Console: startAlone(t, "-b", n.Addr, "--connect", proxy.URL, "--connect-ca", authority)}

	page, question := web.URL("connector", "name", "archive")[1:], web.URL("connector-pause", "name", "archive")[1:]
	n.addUser(t, "reader", kadm.NewACLs().Topics("*").Operations(kadm.OpRead))
	reader := newPortClient(t, alone.Console).logIn("reader")
	for _, path := range []string{"/connectors", page, question} {
		reader.expect(http.StatusForbidden, "DESCRIBE on the cluster", path, "")
	}

	alter := kadm.NewACLs().Clusters().Operations(kadm.OpAlter)
	n.addUser(t, "ann", kadm.NewACLs().Clusters().Operations(kadm.OpDescribe), alter)
	tab = alone.openAs(t, "ann")
	tab.Visit(question[1:])
	tab.Expect("Pause connector archive?")
	_, err = n.Admin.DeleteACLs(t.Context(), alter.AllowHosts())
	must(t, err)
	if status := tab.Confirm(); status != http.StatusForbidden {
		t.Errorf("a confirmation without ALTER gives %d", status)
	}
	tab.Expect("ALTER on the cluster")
	tab.Visit(page[1:])
	tab.Expect("0\tRunning")
	tab.ExpectNot("connector-pause")
}

func TestConnectorsAreCreatedEditedAndDeleted(t *testing.T) {
	t.Parallel()
	n := startSecured(t, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	address, dir, _ := connectWorker(t, n, "--listen", "127.0.0.1:0", "--rest-allow-anonymous")
	api, err := client.New(client.Options{URLs: []string{address}})
	must(t, err)
	topicsFill(t, n, "orders", 0)
	tab := (&node{Console: startAlone(t, "-b", n.Addr, "--connect", address)}).openAs(t, administrator)
	submit := func(config string, wanted ...string) {
		t.Helper()
		tab.Fill("config", config)
		tab.Follow("Validate")
		tab.Expect(wanted...)
	}
	tab.Visit("connectors")
	tab.Follow("Create connector")
	tab.Follow("Use template")
	tab.Fill("definitions.filter", "tasks.max.enforce")
	tab.Expect("Settings of this class", "1–1 of 1")
	config := "name=archive\nconnector.class=DirectorySinkConnector\ntopics=orders\nstore.url=file://" + dir + "\nconfluent.license=" + passwordOf("vendor")
	submit(`{"name": `, "cannot be read")
	submit(config+"\nflush.size=many", "not valid", "flush.size: ")
	tab.Audit("connector-create")
	submit(config+"\nflush.size=77", "Create connector archive?")
	tab.ExpectNot(passwordOf(""))
	tab.Confirm()
	tab.Expect("archive\tRunning")

	for _, isOvertaken := range []bool{true, false} {
		tab.Visit("connector?name=archive")
		tab.Follow("Edit")
		tab.ExpectNot(passwordOf(""))
		tab.Call(&config, `() => document.getElementById("field-config").value`)
		submit(config, "unchanged")
		submit(strings.Replace(config, `"77"`, `"78"`, 1), "flush.size\t77\t78")
		if isOvertaken {
			_, err = api.Patch(t.Context(), "archive", map[string]*string{"tasks.max": new("2")})
			must(t, err)
		}
		if status := tab.Confirm(); (status == http.StatusConflict) != isOvertaken {
			t.Fatalf("overtaken: %t, status %d:\n%s", isOvertaken, status, tab.Text("main"))
		}
	}
	tab.Expect("flush.size\t78", "tasks.max\t2", "confluent.license\t[hidden]")
	tab.Follow("Delete")
	tab.Confirm()
	tab.Expect("There are no connectors")
}
