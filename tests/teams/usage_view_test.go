//go:build integration

package teams

import (
	"encoding/json"
	"fmt"
	"math"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// usage returns the rows of "troupe usage" by name.
func (n *node) usage(arguments string) map[string]admin.UsageRow {
	n.t.Helper()
	var output struct{ Rows []admin.UsageRow }
	must(n.t, json.Unmarshal([]byte(n.troupe("usage --json "+arguments)), &output))
	byName := map[string]admin.UsageRow{}
	for _, r := range output.Rows {
		byName[r.Name] = r
	}
	return byName
}

func (n *node) awaitStored(topic string, want int64) {
	n.t.Helper()
	wait.Equal(n.t, patience, [2]int64{want, want}, func() [2]int64 {
		series := regexp.QuoteMeta(fmt.Sprintf("topic_stored_bytes{topic=%q}", topic))
		return [2]int64{metric(n.t, series, n.Broker), n.usage("--by topic")[topic].StoredBytes}
	})
}

func (n *node) awaitClosed(topic string) {
	wait.Until(n.t, patience, "the log is closed", func() bool {
		return metric(n.t, `partition_log_end_offset{partition="0",topic="`+topic+`"`, n.Broker) == 0
	})
}

func TestAnIdleTopicKeepsItsSizeEverywhere(t *testing.T) {
	t.Parallel()
	n := start(t, "log.retention.check.interval.ms=300", "log.initial.task.delay.ms=100")
	n.troupe("topic create ads.archive ads.old dlq.ads.jobs shop.orders")
	for _, topic := range []string{"ads.archive", "ads.old", "dlq.ads.jobs", "shop.orders"} {
		n.produce(topic)
	}
	size := n.usage("--by topic")["ads.old"].BytesIn
	n.awaitClosed("ads.archive")
	n.awaitStored("ads.archive", size)
	n.produce("ads.archive") // the log can close again before the next measurement
	n.awaitClosed("ads.archive")
	n.awaitStored("ads.archive", 2*size)
	n.troupe("topic delete-records ads.old=end")
	n.awaitClosed("ads.old")
	n.awaitStored("ads.old", 0)
	n.troupe("topic list", "SIZE", fmt.Sprint(2*size, " B"))
	n.troupe("topic describe ads.archive --json", fmt.Sprint(`"stored_bytes": `, 2*size))
	if got := n.usage(""); got["ads."].StoredBytes != 2*size || got["dlq.ads."].StoredBytes != size {
		t.Errorf("with batches of %d bytes, the prefixes have %+v", size, got)
	}
	n.Kill()
	n.Start()
	n.awaitStored("ads.archive", 2*size)
}

func TestAMemberSeesOnlyItsOwnUsage(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.createTopics("ads.clicks", "secret.plans")
	n.troupe("acl allow Group:ads all topic ads. --prefix --principal")
	token := n.Sign(map[string]any{"sub": "3f2b", "preferred_username": "ann", "groups": []string{"ads"},
		"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()})
	write(t, n.NewClient(t, byToken(token)), "ads.clicks", 10, text)
	wait.Equal(t, patience, "ann", func() string { return n.usage("--by user")["3f2b"].ReadableName })
	if metric(t, "user_info", n.Broker) != 0 {
		t.Error("metrics without a login have a readable name")
	}
	login := []string{"--token-file", file(t, token)}
	expect(t, n.run("", append([]string{"usage", "--by", "user"}, login...)...), "3f2b", "ann", "!root")
	expect(t, n.run("", append([]string{"usage"}, login...)...), "ads.", "!secret")
	n.troupe("usage --by team", "write prefix, topic or user", "failed")
}

func TestMetricsWithALoginHaveReadableNames(t *testing.T) {
	t.Parallel()
	n := start(t, "http.security.protocol=SASL_PLAINTEXT", "allow.everyone.if.no.acl.found=true")
	n.createTopics("ads.clicks")
	write(t, n.NewClient(t, byToken(n.tokenOf("ann"))), "ads.clicks", 1, text)
	wait.Until(t, patience, "the metrics have the name", func() bool {
		_, all := send(t, "", "http://root:"+password+"@"+n.HTTP+"/metrics", "", "")
		return strings.Contains(all, `troupe_user_info{name="ann",user="`+idOf("ann"))
	})
}

func TestOnlyAnOperatorsProbeIsNoTraffic(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.createTopics("ads.clicks")
	n.troupe("acl allow ann read topic ads.clicks")
	for _, login := range []kgo.Opt{byPassword("root", password), byToken(n.Token("ann"))} {
		read(t, n.NewClient(t, login, kgo.Rack(vitals.ProbeRack), kgo.ConsumeTopics("ads.clicks")), 1)
	}
	size := n.usage("--by topic")["ads.clicks"].BytesIn
	n.expectCounts("user", "ann", "out", size, 1)
	n.expectCounts("topic", "ads.clicks", "out", size, 1)
}

func TestABackupIsNotBilledToTheTeam(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.createTopics("ads.clicks")
	n.troupe("backup create " + t.TempDir())
	topics := n.usage("--by topic")
	size := topics["ads.clicks"].BytesIn
	if topics["ads.clicks"].BytesOut != 0 || topics["(backups)"].BytesOut < size {
		t.Errorf("after a backup, the topics have %+v", topics)
	}
	n.troupe("acl allow ann read topic ads.clicks")
	read(t, n.NewClient(t, byToken(n.Token("ann")), kgo.Rack("troupe-backup"), kgo.ConsumeTopics("ads.clicks")), 1)
	n.expectCounts("topic", "ads.clicks", "out", size, 1)
}

func TestANodeNamesWhomItThrottles(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Find(1)
	must(t, err)
	n := start(t, "allow.everyone.if.no.acl.found=true", "nats.listener="+ports[0],
		"nats.security.protocol=SASL_PLAINTEXT")
	n.troupe("topic create logs")
	n.troupe("quota set --for-client shipper --produce 10KiB")
	n.troupe("quota set --for-client reports --consume 1KiB")
	shipper := n.NewClient(t, byToken(n.Token("ann")), kgo.ClientID("shipper"),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, shipper.ProduceSync(t.Context(), &kgo.Record{Topic: "logs", Value: make([]byte, 700<<10)}).FirstErr())
	n.produce("logs")
	n.troupe("usage --throttled", "ann", "producer_byte_rate 10 KiB/s for client ID shipper", "!root")
	seconds := n.usage("--by user")["ann"].ThrottledSeconds
	if math.Abs(seconds-60) > 1 || math.Abs(n.usage("--by topic")["logs"].ThrottledSeconds-seconds) > 0.001 {
		t.Errorf("700 KiB have taken %.1f s, and the topic has %+v", seconds, n.usage("--by topic"))
	}
	for _, series := range []string{`throttled_seconds_total{client_id="shipper",quota="producer_byte_rate",user="ann"`,
		`topic_throttled_seconds_total{topic="logs"`} {
		wait.Equal(t, patience, int64(seconds), func() int64 { return metric(t, series, n.Broker) })
	}

	var first kadm.Offsets
	first.AddOffset("logs", 0, 0, -1)
	must(t, kadm.NewClient(n.root).CommitAllOffsets(t.Context(), "reports", first))
	// The member never polls, so it fetches once. With a second fetch, franz-go would hold back all
	// its requests to the node until the throttle ends, heartbeats included.
	n.NewClient(t, byToken(n.Token("bob")), kgo.ClientID("reports"), kgo.ConsumerGroup("reports"),
		kgo.ConsumeTopics("logs"), kgo.DisableAutoCommit())
	wait.Until(t, patience, "the member is throttled", func() bool {
		return strings.Contains(n.troupe("usage --throttled"), "for client ID reports")
	})
	n.troupe("explain group reports", "throttled by consumer_byte_rate 1 KiB/s for client ID reports",
		"quota set --for-client reports --consume 2048", "!Add consumers", "!restart")
	doctor := n.run("", "doctor", "--user", "root", "--password-file", file(t, password))
	expect(t, strings.TrimSuffix(doctor, "failed"), "[throttled-clients]", "delays client reports, user bob")

	n.troupe("user add sensor --new-password-file " + file(t, password))
	n.troupe("quota set --for-user sensor --produce 1KiB")
	conn, err := nats.Connect(ports[0], nats.UserInfo("sensor", password))
	must(t, err)
	defer conn.Close()
	must(t, conn.Publish("readings", make([]byte, 100<<10)))
	wait.Until(t, patience, "the NATS client is listed", func() bool {
		return strings.Contains(n.troupe("usage --throttled"), "producer_byte_rate 1 KiB/s for user sensor")
	})

	n.troupe("quota set --for-ip 127.0.0.1 --connections 1")
	wait.Until(t, patience, "refused connections are counted", func() bool {
		for range 20 {
			c, err := net.Dial("tcp", n.Addr)
			must(t, err)
			c.Close()
		}
		return metric(t, `throttled_seconds_total{client_id="",quota="connection_creation_rate"`, n.Broker) > 0
	})
}
