//go:build integration

package backups

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

func TestBackupsAreIncrementalAndPruned(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "a", "b")
	first, _ := h.create(CreateOptions{})
	h.write("t", "c")
	second, c := h.create(CreateOptions{})
	h.expect(c, "t", "a", "b", "c")
	if second.CopiedBytes != second.Bytes-first.Bytes {
		t.Errorf("after %+v comes %+v", first, second)
	}
	h.deleteRecords("t", 2)
	third, c := h.create(CreateOptions{})
	h.expect(c, "t", "c")
	h.check(h.store.Put(remote.Prefix+"notes.txt", nil))
	for _, step := range []struct {
		PruneOptions
		backups, objects, left int
	}{
		{PruneOptions{OlderThan: time.Hour}, 0, 0, 3},
		{PruneOptions{Keep: 1, DryRun: true}, 2, 1, 3},
		{PruneOptions{Keep: 2}, 1, 0, 3},
		{PruneOptions{OlderThan: time.Nanosecond}, 1, 1, 2},
	} {
		got, err := Prune(t.Context(), h.store, step.PruneOptions)
		h.check(err)
		if len(got.Backups) != step.backups || got.Objects != step.objects || len(h.store.Objects(remote.Prefix)) != step.left {
			t.Fatalf("%+v gives %+v", step, got)
		}
	}
	if damage := h.verify(third.ID); len(damage) > 0 || len(h.store.Objects(remote.PinPrefix)) != 1 {
		t.Errorf("damage: %v; pins: %v", damage, h.store.Objects(remote.PinPrefix))
	}
}

func TestAPruneLeavesWhatARunningBackupContinues(t *testing.T) {
	h := start(t)
	h.write("t", "a")
	first, _ := h.create(CreateOptions{})
	second, c := h.create(CreateOptions{afterCut: func(int, *snapshot) {
		if got, err := Prune(t.Context(), h.store, PruneOptions{IDs: []string{first.ID}}); err != nil || got.Deferred == "" {
			t.Errorf("the prune gives %+v, %v", got, err)
		}
	}})
	h.expect(c, "t", "a")
	if second.CopiedBytes != 0 {
		t.Errorf("%d bytes are copied again", second.CopiedBytes)
	}
}

func TestAnotherHistoryIsCopiedAgain(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "a")
	_, c := h.create(CreateOptions{})
	c.Topics[0].Partitions[0].Chain.Fingerprint++
	h.check(backup.Finished.Write(h.store, c))
	if made, _ := h.create(CreateOptions{}); made.CopiedBytes != made.Bytes {
		t.Errorf("a chain with another last batch is continued: %+v", made)
	}
	made, _ := h.create(CreateOptions{afterCut: func(_ int, s *snapshot) {
		s.sources[0].UncleanEpoch = s.sources[0].LeaderEpoch + 1
	}})
	if made.CopiedBytes != made.Bytes {
		t.Errorf("a chain from before an unclean election is continued: %+v", made)
	}
}

func TestDamageIsNamedAndNotInherited(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "a", "b")
	h.create(CreateOptions{})
	object := h.store.Objects(remote.Prefix)[0].Name
	h.write("t", "c")
	made, _ := h.create(CreateOptions{})
	flip := func(data []byte) []byte {
		data[70] ^= 1
		return data
	}
	h.store.Damage(object, flip)
	if got := h.verify(made.ID); len(got) != 1 || got[0].Object != object || got[0].Topic != "t" || got[0].Last != 1 {
		t.Errorf("the damage is %+v", got)
	}
	h.check(h.store.Delete(object))
	_, c := h.create(CreateOptions{})
	h.expect(c, "t", "a", "b", "c")

	h.store.Damage(string(backup.Finished)+c.ID, flip)
	if _, err := Find(h.store, Latest); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("a damaged catalog gives %v", err)
	}
	if got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1}); err == nil || got.Objects > 0 {
		t.Errorf("a prune beside a damaged catalog gives %+v, %v", got, err)
	}
}

// interrupting ends a context after the first object with records.
type interrupting struct {
	logview.Store
	cancel func()
}

func (s interrupting) Put(name string, data []byte) error {
	if strings.HasPrefix(name, remote.Prefix) {
		s.cancel()
	}
	return s.Store.Put(name, data)
}

func TestAnInterruptedBackupResumes(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	for range 12 {
		value := make([]byte, fetchBytes/8)
		rand.Read(value)
		h.Write("t", &kgo.Record{Value: value})
	}
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := Create(ctx, h.client, interrupting{h.store, cancel}, CreateOptions{ObjectBytes: 1}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1}); err != nil || got.Kept+got.Objects > 0 || got.Deferred != "" {
		t.Fatalf("a prune gives %+v, %v", got, err)
	}
	made, c := h.create(CreateOptions{})
	if !made.Resumed || made.CopiedBytes >= made.Bytes/2 || len(h.committed(c, "t")) != 12 {
		t.Errorf("the second run gives %+v", made)
	}
	if left := len(h.store.Objects(string(backup.Drafts))) + len(h.store.Objects(remote.HoldPrefix)); left > 0 {
		t.Errorf("%d drafts and holds are left", left)
	}
}

func TestATierInTheSameStoreIsShared(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "a", "b")
	first, c := h.create(CreateOptions{})
	tier := c.Topics[0].Partitions[0].Tier // stands for one that the cluster has uploaded
	_, err := objstore.Claim(h.store, c.Cluster)
	h.check(err)
	h.write("t", "c")
	second, c := h.create(CreateOptions{Full: true, afterCut: func(_ int, s *snapshot) { s.sources[0].Tier = &tier }})
	h.expect(c, "t", "a", "b", "c")
	if !second.Shared || second.CopiedBytes != second.Bytes-first.Bytes {
		t.Errorf("after %+v comes %+v", first, second)
	}
	_, err = Prune(t.Context(), h.store, PruneOptions{IDs: []string{first.ID, second.ID}})
	if err != nil || len(h.store.Objects(remote.Prefix)) != 2 || len(h.store.Objects(remote.PinPrefix)) != 0 {
		t.Errorf("a prune leaves %v: %v", h.store.Objects(""), err)
	}
	h.check(objstore.TakeOver(h.store, "other"))
	if _, err := Create(t.Context(), h.client, h.store, CreateOptions{}); err == nil {
		t.Error("the store of another cluster is used")
	}
}

func TestMetadataAndRights(t *testing.T) {
	h := start(t, embed.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		embed.Set("allow.everyone.if.no.acl.found", "true"))
	ctx, a := t.Context(), kadm.NewClient(h.client)
	h.CreateTopic("t", 2, "retention.ms=12345678")
	_, err := a.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
	h.check(err)
	_, err = a.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}}}})
	h.check(err)
	_, err = a.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("87654321")}})
	h.check(err)
	_, err = a.CreateACLs(ctx, kadm.NewACLs().Topics("x").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ann").Operations(kadm.OpRead))
	h.check(err)
	operator := admin.NewClient(h.client)
	h.check(operator.RecordBackup(ctx, admin.Backup{ID: "earlier"}))
	wait.Until(h.t, time.Minute, "the backup is recorded", func() bool {
		last, _ := operator.LastBackup(ctx)
		return last != nil && last.ID == "earlier"
	})
	_, c := h.create(CreateOptions{})
	if len(c.Credentials) != 1 || len(c.Credentials[0].StoredKey) != 32 || len(c.ACLs) != 1 || *c.Quotas[0].Entity["user"] != "ann" ||
		len(c.Configs[0].Values) != 1 || c.Topic("t").Configs["retention.ms"] != "12345678" || len(c.Topic("t").Partitions) != 2 {
		t.Errorf("the catalog is %+v", c)
	}

	_, err = a.CreateACLs(ctx, kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:*").Operations(kadm.OpDescribe))
	h.check(err)
	for _, q := range []cut.Query{{Metadata: true}, {Bounds: cut.Records}, {Pause: &cut.Pause{Token: 1}}, {Resume: 1}, {Hold: &cut.Hold{Token: 1}}} {
		if reply, err := ask(ctx, h.client, q); !errors.Is(err, kerr.ClusterAuthorizationFailed) || reply.Metadata != nil {
			t.Errorf("%+v without the right to alter the cluster gives %v", q, err)
		}
	}
}

func TestAPruneKeepsTheLastWholeBackupAndOtherStores(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "a")
	whole, _ := h.create(CreateOptions{})
	broken, c := h.create(CreateOptions{Full: true})
	h.check(h.store.Delete(c.Topic("t").Partitions[0].Tier.Manifest.Object))
	if got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1}); err == nil || len(got.Backups) > 0 || len(h.verify(whole.ID)) > 0 {
		t.Fatalf("a prune gives %+v, %v", got, err)
	}
	nested := remote.PinPrefix + string(backup.Finished) + whole.ID
	h.check(h.store.Put(nested, nil))
	_, err := Prune(t.Context(), h.store, PruneOptions{IDs: []string{broken.ID}})
	h.check(err)
	_, err = h.store.Stat(nested)
	h.check(err)
}
