//go:build integration

package streams_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// noise returns a record whose value cannot be compressed.
func noise(key string, bytes int) *kgo.Record {
	r := &kgo.Record{Key: []byte(key), Value: make([]byte, bytes)}
	rand.Read(r.Value)
	return r
}

func keysOf(records []*kgo.Record) (keys []string) {
	for _, r := range records {
		keys = append(keys, string(r.Key))
	}
	return keys
}

func copying() *streams.Topology {
	t := streams.NewTopology()
	streams.From(t, "in", sdk.String(), sdk.String()).To("out")
	return t
}

// wantLetters checks the keys of the dead letters, and that each reason has a text.
func wantLetters(t *testing.T, cluster *embed.Cluster, text string, keys ...string) {
	t.Helper()
	letters := cluster.ReadAll("app.dead-letters")
	if got := keysOf(letters); !slices.Equal(got, keys) {
		t.Fatalf("the dead letters have the keys %q, want %q", got, keys)
	}
	for _, letter := range letters {
		if reason := string(letter.Headers[0].Value); !strings.Contains(reason, text) {
			t.Fatal(reason)
		}
	}
}

func TestBatchesAndRecordsFitTheLimitOfEachTopic(t *testing.T) {
	t.Parallel()
	for small, settings := range map[string][]string{"out": nil, "app-r-repartition": {"retention.ms=-1"},
		"app-rows-changelog": {"cleanup.policy=compact"}} {
		t.Run(small, func(t *testing.T) {
			t.Parallel()
			cluster := embed.Start(t)
			cluster.CreateTopic("in", 1)
			cluster.CreateTopic(small, 1, append(settings, "max.message.bytes=10000")...)
			cluster.CreateTopic("app.dead-letters", 1, "max.message.bytes=5000")
			var fitting []*kgo.Record
			for i := range 50 {
				fitting = append(fitting, noise(fmt.Sprint(i), 1000))
			}
			fitting[30] = noise("nearly", 9800)
			want := keysOf(fitting)
			cluster.Write("in", slices.Insert(fitting, 20, noise("huge", 30000), noise("large", 10100))...)
			topology := streams.NewTopology()
			streams.From(topology, "in", sdk.String(), sdk.String()).Repartition("r").Table("rows").Stream().To("out")
			r := startApp(t, cluster, topology, inMemory)
			if err := r.AwaitRunning(t.Context()); err != nil {
				t.Fatal(err)
			}
			wait.Equal(t, time.Minute, fmt.Sprint(want), func() string {
				return fmt.Sprint(keysOf(cluster.ReadAll("out")))
			})
			r.stop(t)
			wantLetters(t, cluster, "max.message.bytes", "huge", "large")
		})
	}
}

func TestLimitsAreFoundWithoutTheRightToReadThem(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Set("authorizer.class.name", "acl"), embed.Set("allow.everyone.if.no.acl.found", "true"))
	cluster.CreateTopic("in", 1)
	cluster.CreateTopic("out", 1, "max.message.bytes=2000")
	cluster.Write("in", noise("a", 1500), noise("large", 2500), noise("b", 1500))
	for _, r := range leastRights[:2] {
		r.name = "out"
		grant(t, cluster, "User:ANONYMOUS", r)
	}
	catchUp(t, cluster, copying(), inMemory)
	if got := fmt.Sprint(keysOf(cluster.ReadAll("out"))); got != "[a b]" {
		t.Fatal(got)
	}
	wantLetters(t, cluster, "max.message.bytes", "large")
}

func TestRecordsWithoutAKeyOrWithARefusedTimeGoToTheDeadLetters(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 1)
	cluster.CreateTopic("out", 1, "cleanup.policy=compact", "message.timestamp.before.max.ms=3600000", "message.timestamp.after.max.ms=60000")
	at := func(key string, minutes time.Duration) *kgo.Record {
		return &kgo.Record{Key: []byte(key), Value: []byte("v"), Timestamp: time.Now().Add(minutes * time.Minute)}
	}
	cluster.Write("in", at("a", -30), at("older", -200), at("old", -100), kgo.StringRecord("v"), at("b", 0), at("ahead", 30), at("c", -1))
	catchUp(t, cluster, copying(), inMemory)
	if got := fmt.Sprint(keysOf(cluster.ReadAll("out"))); got != "[a b c]" {
		t.Fatal(got)
	}
	wantLetters(t, cluster, "a record for out would have", "older", "old", "", "ahead")
}

func TestARefusedDeadLetterIsAnError(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{"cleanup.policy=compact": "needs a key", "max.message.bytes=100": "max.message.bytes"} {
		cluster := embed.Start(t)
		cluster.CreateTopic("in", 1)
		cluster.CreateTopic("out", 1, "cleanup.policy=compact")
		cluster.CreateTopic("app.dead-letters", 1, setting)
		cluster.Write("in", kgo.StringRecord("v"))
		wantError(t, startApp(t, cluster, copying(), inMemory).failure(t), "app.dead-letters", want)
	}
}
