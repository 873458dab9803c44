//go:build integration

package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

// bothRefuse expects the same refusal from a dry run and a restore, and no new topic.
func (h *harness) bothRefuse(from logview.Store, o RestoreOptions, want string) {
	h.t.Helper()
	before := h.topics()
	for _, o.DryRun = range []bool{true, false} {
		h.refuses(from, o, want)
	}
	if after := h.topics(); !slices.Equal(before, after) {
		h.t.Errorf("a refusal for %q leaves %q", want, after)
	}
}

func (h *harness) expectWarning(done Restored, want string) {
	h.t.Helper()
	if !strings.Contains(strings.Join(done.Warnings, "\n"), want) {
		h.t.Errorf("the warnings are %q, want %q", done.Warnings, want)
	}
}

func TestADryRunFindsWhatStopsARestore(t *testing.T) {
	h := start(t, noAutoCreation)
	h.CreateTopic("orders", 1)
	h.CreateTopic("other", 1)
	h.write("orders", "a")
	h.create(CreateOptions{})
	object := h.store.Objects(remote.Prefix)[0].Name
	h.write("orders", "b")
	h.write("other", "c")
	h.commit("billing", "orders", 1)
	_, c := h.create(CreateOptions{})
	h.deleteTopic("orders")
	orders := RestoreOptions{Topics: map[string]string{"orders": "orders"}}
	join := func() *kgo.Client {
		member := h.NewClient(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("other"), kgo.DisableAutoCommit())
		h.check(member.PollFetches(t.Context()).Err())
		return member
	}
	member := join()
	h.bothRefuse(h.store, orders, "the group billing has members")
	member.LeaveGroup()
	h.bothRefuse(h.store, RestoreOptions{Topics: map[string]string{"a.b": "orders", "a_b": "other"}}, "collide")

	h.store.SetFaults(func(op objstore.Op, name string) (f objstore.Fault) {
		if op == objstore.OpRead && name == object {
			f.Err = objstore.Deniedf("archived")
		}
		return f
	})
	h.bothRefuse(h.store, orders, "archived")
	h.store.SetFaults(nil)
	whole, _ := h.store.Bytes(object)
	whole = slices.Clone(whole)
	h.check(h.store.Delete(object))
	h.bothRefuse(h.store, orders, object)
	h.check(h.store.Put(object, slices.Concat(whole[:30], []byte{^whole[30]}, whole[31:])))
	h.refuses(h.store, RestoreOptions{Topics: orders.Topics, DryRun: true}, object)
	h.check(h.store.Put(object, whole))

	// A member joins after the checks.
	late := sync.OnceValue(join)
	h.store.SetFaults(func(op objstore.Op, name string) objstore.Fault {
		if op == objstore.OpRead && name == object {
			late()
		}
		return objstore.Fault{}
	})
	h.refuses(h.store, orders, "closed to clients: orders. Remove the cause and run the same command again")
	late().LeaveGroup()
	h.restore(h.store, orders)
	h.expectOffset("billing", "orders", 1)

	h.deleteTopic("orders")
	h.deleteTopic("other")
	c.Configs = []backup.Config{{ResourceType: int8(kmsg.ConfigResourceTypeBroker), Values: map[string]string{"log.retention.ms": "soon"}}}
	h.check(backup.Finished.Write(h.store, c))
	h.bothRefuse(h.store, RestoreOptions{}, "--skip settings")
}

func TestADryRunKnowsTheRightsUnderTheRestoredRules(t *testing.T) {
	h := start(t, noAutoCreation, embed.Set("authorizer.class.name", "acl"), embed.Set("allow.everyone.if.no.acl.found", "true"))
	h.CreateTopic("orders", 1)
	h.write("orders", "a")
	h.commit("billing", "orders", 1)
	_, c := h.create(CreateOptions{})
	h.deleteTopic("orders")
	allow := func(principal string) {
		c.ACLs = append(c.ACLs, backup.ACL{ResourceType: int8(kmsg.ACLResourceTypeGroup), Pattern: int8(kmsg.ACLResourcePatternTypePrefixed),
			Name: "bill", Principal: principal, Host: "*", Operation: int8(kmsg.ACLOperationRead), Permission: int8(kmsg.ACLPermissionTypeAllow)})
		h.check(backup.Finished.Write(h.store, c))
	}
	allow("User:bob")
	h.bothRefuse(h.store, RestoreOptions{}, "needs READ on the GROUP billing")
	allow("User:ANONYMOUS")
	if done := h.restore(h.store, RestoreOptions{}); done.Counts[Rules] != 2 {
		t.Errorf("the restore gives %+v", done)
	}
	h.expectOffset("billing", "orders", 1)
}

func TestARestoreNeedsOnlyTheStoreOfItsBackup(t *testing.T) {
	t.Parallel()
	directory := filepath.Join(t.TempDir(), "tiers")
	h := startTiered(t, directory)
	h.CreateTopic("plain", 1)
	h.CreateTopic("tiered", 1, "remote.storage.enable=true")
	h.write("plain", "a")
	h.write("tiered", "b")
	h.create(CreateOptions{})
	h.check(os.Rename(directory, directory+".unmounted"))
	h.restore(h.store, RestoreOptions{Topics: map[string]string{"plain-2": "plain", "tiered-2": "tiered"}})
	h.expectRecords("plain-2", h.records("plain"))
	h.expectRecords("tiered-2", h.records("tiered"))
}

func TestTheBackupOfAReplacementIsNotPreferred(t *testing.T) {
	topic := func(name string, id byte, bytes int64) backup.Topic {
		return backup.Topic{Name: name, ID: message.TopicID{id}, Partitions: []backup.Partition{{Tier: logview.Tier{End: 1, Bytes: bytes}}}}
	}
	lost := []backup.Topic{topic("orders", 1, 1000), topic("users", 2, 100), topic("unused", 3, 0)}
	for name, c := range map[string]struct {
		newest []backup.Topic
		want   string
	}{
		"an empty replacement":      {nil, "name one with --id"},
		"one with a health check":   {[]backup.Topic{topic("health", 9, 70)}, "which has orders and users: name one with --id"},
		"one that producers refill": {[]backup.Topic{topic("orders", 9, 70), topic("users", 8, 70)}, "name one with --id"},
		"a larger stranger":         {[]backup.Topic{topic("logs", 9, 5000)}, "[the newest backup, "},
		"one with a restored topic": {[]backup.Topic{topic("users", 2, 100)}, "lacks the records of orders in"},
		"the restored cluster":      {[]backup.Topic{topic("orders", 1, 10), topic("users", 2, 10)}, "<nil> []"},
	} {
		r := &restoration{store: &objstore.Memory{}}
		for i, m := range []backup.Metadata{{Cluster: "lost", Topics: lost}, {Cluster: "new"}, {Cluster: "new", Topics: c.newest}} {
			r.catalog = &backup.Catalog{ID: backup.NewID(time.Unix(int64(1e9+i), 0), 1), Metadata: m}
			if err := backup.Finished.Write(r.store, r.catalog); err != nil {
				t.Fatal(err)
			}
		}
		err := r.checkOtherClusters()
		if got := fmt.Sprint(err, r.result.Warnings); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestWhatARestoreLosesAtOnceIsNamed(t *testing.T) {
	defaults := backup.Retention{Millis: (24 * time.Hour).Milliseconds(), Bytes: -1, Policy: "delete"}
	stream := func(limit string) map[string]string {
		return map[string]string{"nats.stream": `{"config":{` + limit + `}}`, "retention.ms": "-1"}
	}
	fresh := contents{oldest: time.Minute, bytes: 10}
	aging := contents{age: time.Minute, oldest: 25 * time.Hour, bytes: 10}
	old := contents{age: 25 * time.Hour, oldest: 30 * time.Hour, bytes: 10}
	copied := old
	copied.arrivesNow = true
	for _, c := range []struct {
		configs map[string]string
		has     contents
		want    string
	}{
		{nil, fresh, ""}, {nil, contents{age: old.age}, ""}, {map[string]string{"cleanup.policy": "compact"}, old, ""},
		{map[string]string{"retention.ms": "-1"}, old, ""}, {stream(`"max_age":3600000000000`), fresh, ""},
		{nil, old, "the backup is older than the retention of t"}, {nil, aging, "some records are older than the retention of t"},
		{stream(`"max_age":3600000000000`), old, "the backup is older than the max_age of t"},
		{stream(`"max_age":3600000000000`), aging, "some records are older than the max_age of t"},
		{nil, copied, ""}, {stream(`"max_age":3600000000000`), copied, "the backup is older than the max_age of t"},
		{stream(`"allow_msg_ttl":true`), fresh, "own TTL"},
		{map[string]string{"retention.bytes": "9"}, fresh, "--config retention.bytes=-1"},
	} {
		e := expiryOf("t", c.configs, defaults, c.has)
		got := append(e.byAge, e.warnings...)
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%+v gives %q", c, got)
		}
	}
}

func TestAStreamKeepsOldMessagesIfItIsAskedTo(t *testing.T) {
	h := start(t, noAutoCreation, embed.NATS())
	conn, err := nats.Connect(h.NATSURL(), nats.Timeout(time.Minute))
	h.check(err)
	defer conn.Close()
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	h.check(err)
	_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "EVENTS", Subjects: []string{"events.>"}, MaxAge: time.Hour})
	h.check(err)
	_, err = js.Publish(t.Context(), "events.paid", nil)
	h.check(err)
	_, c := h.create(CreateOptions{})
	h.deleteTopic("EVENTS")
	// The message is too old for the definition in the backup.
	configs := c.Topic("EVENTS").Configs
	configs["nats.stream"] = strings.Replace(configs["nats.stream"], `"max_age":3600000000000`, `"max_age":1`, 1)
	h.check(backup.Finished.Write(h.store, c))
	h.expectWarning(h.restore(h.store, RestoreOptions{DryRun: true}), "older than the max_age of EVENTS")
	h.expectWarning(h.restore(h.store, RestoreOptions{Configs: map[string]string{"retention.ms": "-1"}}), "EVENTS gets no max_age")
	var s jetstream.Stream
	wait.Until(h.t, time.Minute, "the stream is back", func() bool {
		s, err = js.Stream(t.Context(), "EVENTS")
		return err == nil
	})
	if info := s.CachedInfo(); info.State.Msgs != 1 || info.Config.MaxAge != 0 || info.Config.Subjects[0] != "events.>" {
		t.Errorf("the stream is %+v", info)
	}
}
