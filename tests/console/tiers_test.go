//go:build integration

package console

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/tests/wait"
)

// tieredNode is a secured node whose topic orders has 40 records in each of two partitions. The
// first ones are only in the store, and a day old.
type tieredNode struct {
	*node
	t     *testing.T
	store string
}

func startTiered(t *testing.T) tieredNode {
	browser.Need(t)
	n := tieredNode{t: t, store: filepath.Join(t.TempDir(), "store")}
	n.node = startNode(t, []kgo.Opt{loginOf(administrator), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0)},
		append(securedSettings(), "nats.security.protocol=SASL_PLAINTEXT", "remote.storage.url=file://"+n.store,
			"remote.storage.upload.interval.ms=100", "remote.storage.object.bytes=300000", "remote.storage.collect.interval.ms=200",
			"log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0"))
	for _, topic := range []string{"orders", "hidden"} {
		_, err := n.Admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"remote.storage.enable": new("true"),
			"segment.bytes": new("1048576"), "local.retention.bytes": new("1")}, topic)
		must(t, err)
		for i := range 40 {
			var pair []*kgo.Record
			for p := range int32(2) {
				pair = append(pair, &kgo.Record{Topic: topic, Partition: p, Key: fmt.Appendf(nil, "order-%d-%d.", p, i),
					Value: []byte(strings.Repeat("tea ", 10_000)), Timestamp: time.Now().Add(time.Duration(i)*time.Second - 25*time.Hour)})
			}
			must(t, n.Kafka.ProduceSync(t.Context(), pair...).FirstErr())
		}
	}
	wait.Until(t, time.Minute, "the first records have left the disk", func() bool {
		local, err := n.Admin.ListLocalLogStartOffsets(t.Context(), "orders", "hidden")
		moved := err == nil
		local.Each(func(o kadm.ListedOffset) { moved = moved && o.Offset > 20 })
		return moved && n.metric("troupe_store_waiting_bytes") == 0 && n.metric(`troupe_tier_bytes{tier="remote",topic="orders"}`) > 3_200_000
	})
	return n
}

// run returns all output of a user's command, whatever its exit code is.
func (n tieredNode) run(user string, args ...string) string {
	out, _ := broker.Command(n.t, append(args, "-b", n.Addr, "--user", user, "--password-file", passwordFile(n.t, user))...).CombinedOutput()
	return string(out)
}

func (n tieredNode) expect(out string, patterns ...string) {
	n.t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(out) {
			n.t.Errorf("the output lacks %q:\n%.3000s", p, out)
		}
	}
}

// metric returns the value of a series; -1 if there is none.
func (n tieredNode) metric(series string) float64 {
	q, err := http.NewRequest(http.MethodGet, n.Console+"/metrics", nil)
	must(n.t, err)
	q.SetBasicAuth(administrator, passwordOf(administrator))
	response, err := http.DefaultClient.Do(q)
	must(n.t, err)
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	must(n.t, err)
	for line := range strings.Lines(string(all)) {
		if rest, is := strings.CutPrefix(line, series+" "); is {
			value, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
			must(n.t, err)
			return value
		}
	}
	return -1
}

func (n tieredNode) awaitPositive(series ...string) {
	n.t.Helper()
	for _, one := range series {
		wait.Until(n.t, time.Minute, one+" is positive", func() bool { return n.metric(one) > 0 })
	}
}

// storeFindings returns the findings about the store and backups. The machine may cause others.
func (n tieredNode) storeFindings(user string) (found string) {
	var d admin.Diagnosis
	must(n.t, json.Unmarshal([]byte(n.run(user, "doctor", "--json")), &d))
	for _, f := range d.Findings {
		if regexp.MustCompile("store|object|upload|backup").MatchString(string(f.Kind)) {
			found += fmt.Sprintln(f)
		}
	}
	return found
}

func TestTiersAndBackups(t *testing.T) {
	t.Parallel()
	n := startTiered(t)
	tab := n.openAs(t, administrator)
	n.showsTiers(tab)
	n.readsColdRecords(tab)
	if found := n.storeFindings(administrator); found != "" {
		t.Errorf("a healthy cluster has findings:\n%s", found)
	}
	n.namesMissingObjects(tab)
	n.run(administrator, "topic", "alter", "hidden", "--config", "remote.log.delete.on.disable=true")
	tab.Visit("set-topic-setting?topic=hidden&setting=remote.storage.enable")
	tab.Fill("value", "false")
	tab.Follow("Continue")
	tab.Expect("objects will be deleted")
	n.run(administrator, "backup", "create", t.TempDir())
	n.awaitPositive("troupe_backup_last_timestamp_seconds")
	tab.Visit("")
	tab.Expect("Last backup", " ago")
	tab.Audit("tiers-overview")
	n.showsAStoreThatIsDown(tab)

	n.Signal(os.Interrupt)
	n.Wait()
	out, err := broker.Command(t, "log", "verify", "--data", n.Data, "--topic", "orders").CombinedOutput()
	must(t, err)
	n.expect(string(out), `older records are in the object store.*offsets 0 to \d+ of orders/1`)
}

func (n tieredNode) showsTiers(tab *browser.Tab) {
	n.expect(n.run(administrator, "topic", "describe", "orders"), `iB on disk, 3.1 MiB in the store, 0 B to upload`, `DISK +STORE`,
		` 0 +40 .* 1.5 MiB`)
	for page, texts := range map[string][]string{"": {"6.1 MiB"}, "topics": {"On disk", "3.1 MiB"},
		"topic?name=orders": {"On disk", "3.1 MiB", "0 B to upload"}, "partitions?topic=orders": {"On disk", "1.5 MiB"}} {
		tab.Visit(page)
		tab.Expect(append(texts, "Remote size")...)
	}
	tab.Visit("topics")
	tab.Audit("tiers-topics")
}

func (n tieredNode) readsColdRecords(tab *browser.Tab) {
	tab.Visit("records?topic=orders&order=oldest")
	tab.Expect("order-0-0.", "order-1-0.")
	tab.Visit("records?topic=orders&key=order-1-3.")
	tab.Expect("order-1-3.")
	tab.ExpectNot("order-1-4.", "sends no records")
	if lines := recordsExported(tab, "orders"); len(lines) != 80 {
		n.t.Errorf("the export has %d lines", len(lines))
	}
	n.expect(n.run(administrator, "consume", "orders", "--from", "start", "--count", "80", "--format", "%k\n"), `order-0-0\.`, `order-1-39\.`)
	n.expect(n.run(administrator, "topic", "delete-records", "orders/0=12"), `orders +0 +0 +12 +12`)
	n.run(administrator, "group", "reset", "billing", "--topic", "orders", "--to", "start")
	n.expect(n.run(administrator, "group", "describe", "billing"), `orders +0 +12 +40 +28 `, `orders +1 +0 +40 +40 `)
	n.expect(n.run(administrator, "explain", "group", "billing"), `68 records`)
	tab.Visit("group?name=billing")
	tab.Expect("68", "1 d")
	n.awaitPositive(`troupe_store_requests_total{kind="put",outcome="ok"}`, "troupe_store_uploaded_bytes_total",
		"troupe_store_downloaded_bytes_total", "troupe_store_cache_bytes", `troupe_store_cache_reads_total{result="hit"}`,
		`troupe_store_cache_reads_total{result="miss"}`, `troupe_tier_bytes{tier="local",topic="orders"}`, "troupe_store_collected_objects_total")
}

// namesMissingObjects uses the topic hidden, of which nothing is cached.
func (n tieredNode) namesMissingObjects(tab *browser.Tab) {
	t := n.t
	topics, err := n.Admin.ListTopics(t.Context(), "hidden")
	must(t, err)
	objects, err := filepath.Glob(filepath.Join(n.store, "topics", message.TopicID(topics["hidden"].ID).String(), "1", "*"))
	must(t, err)
	must(t, os.Remove(objects[0]))
	tab.Visit("records?topic=hidden&order=oldest")
	n.awaitPositive("troupe_store_damaged_ranges")
	tab.Expect("order-0-0.", "CORRUPT_MESSAGE")
	n.expect(n.storeFindings(administrator), `damaged-object critical .*Offsets 0 to \d+ of hidden/1: the object does not exist`)
	overviewShows(t, tab, "", "Objects in the store are damaged or missing")
	tab.Audit("tiers-damaged")

	n.addUser(t, "ann", kadm.NewACLs().Clusters().Operations(kadm.OpDescribe), kadm.NewACLs().Topics("orders").Operations(kadm.OpAll))
	n.addUser(t, "bob", kadm.NewACLs().Topics("orders").Operations(kadm.OpAll))
	if found := n.storeFindings("ann"); !strings.Contains(found, "damaged-object") || strings.Contains(found, "hidden") {
		t.Errorf("a user who may not describe the topic finds:\n%s", found)
	}
	if out := n.run("bob", "topic", "describe", "orders"); !strings.Contains(out, "PARTITION") || strings.Contains(out, "in the store") {
		t.Errorf("a user who may not describe the cluster gets:\n%s", out)
	}
	command := regexp.MustCompile(`delete-records (\S+)`).FindStringSubmatch(n.storeFindings(administrator))
	n.run(administrator, "topic", "delete-records", command[1])
	wait.Until(t, time.Minute, "the remedy ends the finding", func() bool {
		return n.metric("troupe_store_damaged_ranges") == 0
	})
}

func (n tieredNode) showsAStoreThatIsDown(tab *browser.Tab) {
	t := n.t
	must(t, os.Rename(n.store, n.store+"-away"))
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 5000)}).FirstErr())
	n.awaitPositive("troupe_store_failing_seconds", "troupe_store_waiting_bytes", "troupe_store_waiting_seconds")
	overviewShows(t, tab, "node?id=1", "for up to")
	tab.Expect("Object store", "file://"+n.store, "Waiting for upload")
	tab.Audit("tiers-node")
	must(t, os.Rename(n.store+"-away", n.store))
}

func TestKeysOfTheStoreAreInNoPageOrLog(t *testing.T) {
	t.Parallel()
	browser.Need(t)
	const id, secret = "AKIAHUSHHUSH", "secret-hush"
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusConflict)
		fmt.Fprintf(w, "<Error><Code>Odd</Code><Message>not today, %s with %s</Message></Error>", id, secret)
	}))
	t.Cleanup(store.Close)
	b := broker.New(t, t.TempDir(), "--set", "remote.storage.url=s3://troupe/p", "--set", "remote.storage.endpoint="+store.URL,
		"--set", "remote.storage.region=here")
	b.Env = []string{"AWS_ACCESS_KEY_ID=" + id, "AWS_SECRET_ACCESS_KEY=" + secret}
	b.Start()
	tab := browser.Open(t, "http://"+b.HTTP)
	overviewShows(t, tab, "node?id=1", "not today")
	for _, page := range []string{"node?id=1", "", "node-settings?id=1"} {
		tab.Visit(page)
		tab.ExpectNot(id, secret)
	}
	b.AwaitLog("not today")
	if log := b.Log(); strings.Contains(log, id) || strings.Contains(log, secret) {
		t.Errorf("the log is:\n%s", log)
	}
}
