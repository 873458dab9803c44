//go:build integration

package backups

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/objstore/storeurl"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// tiered is a cluster with a store in a directory, which it changes in a hurry.
type tiered struct {
	*harness
	own logview.Store
}

func startTiered(t *testing.T, directory string, with ...embed.Option) tiered {
	url := storeurl.Location{Directory: directory}.String()
	h := startAnother(t, append(with, noAutoCreation, embed.Set("remote.storage.url", url),
		embed.Set("remote.storage.upload.interval.ms", "20"), embed.Set("remote.storage.collect.interval.ms", "30"),
		embed.Set("log.retention.check.interval.ms", "50"))...)
	store, err := storeurl.Open(url, storeurl.Options{})
	h.check(err)
	return tiered{h, store}
}

func (h tiered) createTiered(topic string) {
	h.CreateTopic(topic, 1, "remote.storage.enable=true", "local.retention.ms=1")
}

func (h tiered) awaitUpload(topic string) {
	h.t.Helper()
	ends, err := kadm.NewClient(h.client).ListEndOffsets(h.t.Context(), topic)
	h.check(err)
	wait.Until(h.t, time.Minute, topic+" is uploaded", func() bool {
		m, err := readMetadata(h.t.Context(), h.client)
		h.check(err)
		for _, t := range m.Topics {
			if t.Name == topic {
				return t.Partitions[0].Tier.OrZero().End >= ends[topic][0].Offset
			}
		}
		return false
	})
}

// share makes a backup in the cluster's own store, and records it as the command does.
func (h tiered) share(o CreateOptions) (Created, *backup.Catalog) {
	h.t.Helper()
	made, err := Create(h.t.Context(), h.client, h.own, o)
	h.check(err)
	h.check(admin.NewClient(h.client).RecordBackup(h.t.Context(), admin.Backup{ID: made.ID}))
	c, err := Find(h.own, made.ID)
	h.check(err)
	return made, c
}

func (h tiered) objects(prefix string) (n int) {
	h.check(h.own.List(prefix, func(logview.Object) error {
		n++
		return nil
	}))
	return n
}

// awaitCollection returns when the collector has deleted garbage that is newer than the call.
func (h tiered) awaitCollection(topic string) {
	h.t.Helper()
	before := h.objects(remote.Prefix)
	h.createTiered(topic)
	h.write(topic, "garbage")
	h.awaitUpload(topic)
	h.deleteTopic(topic)
	wait.Until(h.t, time.Minute, "the collector has run", func() bool { return h.objects(remote.Prefix) <= before })
}

func (h *harness) deleteTopic(topic string) {
	h.t.Helper()
	_, err := kadm.NewClient(h.client).DeleteTopic(h.t.Context(), topic)
	h.check(err)
	_, err = readMetadata(h.t.Context(), h.client) // the node's metadata has the deletion afterwards
	h.check(err)
}

func (h tiered) prune(id string) {
	h.t.Helper()
	_, err := Prune(h.t.Context(), h.own, PruneOptions{IDs: []string{id}})
	h.check(err)
}

func TestTheCollectorKeepsWhatBackupsAndRestoredTopicsNeed(t *testing.T) {
	t.Parallel()
	h := startTiered(t, t.TempDir())
	h.createTiered("t")
	h.createTiered("expired")
	h.CreateTopic("plain", 1)
	h.write("plain", "p")
	h.write("expired", "e")
	h.writeTransactions("t")
	h.awaitUpload("t")
	h.awaitUpload("expired")
	want := map[string][]string{"t": h.records("t"), "expired": h.records("expired"), "plain": h.records("plain")}
	made, c := h.share(CreateOptions{})
	if !made.Shared || made.CopiedBytes != c.Topic("plain").Bytes() {
		t.Errorf("the backup is %+v", made)
	}
	h.deleteRecords("expired", -1)
	h.deleteTopic("t")
	h.deleteTopic("plain")
	h.awaitCollection("first")

	names := map[string]string{"t": "t", "expired2": "expired", "plain": "plain"}
	if done := h.restore(h.own, RestoreOptions{Topics: names}); done.CopiedBytes != made.CopiedBytes {
		t.Errorf("the restore gives %+v", done)
	}
	before := h.objects(remote.Prefix)
	h.prune(made.ID)
	wait.Until(h.t, time.Minute, "the copy of the plain topic is deleted", func() bool {
		return h.objects(remote.Prefix) < before
	})
	h.awaitCollection("second")
	for name, from := range names {
		h.expectRecords(name, want[from])
	}
	h.deleteTopic("t")
	h.deleteRecords("expired2", -1)
	wait.Until(h.t, time.Minute, "all objects are deleted", func() bool { return h.objects(remote.Prefix) == 0 })
}

// slow runs a function after the first write of an object with records.
type slow struct {
	logview.Store
	after *func()
}

func (s slow) Put(name string, data []byte) error {
	err := s.Store.Put(name, data)
	if after := *s.after; after != nil && strings.HasPrefix(name, remote.Prefix) {
		*s.after = nil
		after()
	}
	return err
}

func TestTheCollectorLeavesARunningBackupAlone(t *testing.T) {
	t.Parallel()
	h := startTiered(t, t.TempDir())
	h.CreateTopic("plain", 1)
	h.write("plain", "p")
	h.awaitCollection("first") // the collector begins after a pause
	h.createTiered("busy")
	rounds := func() { // each makes the collector list the whole store, which has no pin yet
		for i := range 12 {
			h.check(admin.NewClient(h.client).RecordBackup(t.Context(), admin.Backup{Bytes: int64(i)}))
			h.write("busy", "b")
			h.awaitUpload("busy")
		}
	}
	made, _ := tiered{h.harness, slow{h.own, &rounds}}.share(CreateOptions{Parallel: 1})
	h.awaitCollection("garbage")
	h.restore(h.own, RestoreOptions{ID: made.ID, Topics: map[string]string{"copy": "plain"}})
	h.expectRecords("copy", h.records("plain"))
}

func TestAnIdleClusterDeletesAPrunedBackup(t *testing.T) {
	t.Parallel()
	h := startTiered(t, t.TempDir())
	h.CreateTopic("plain", 1)
	h.write("plain", "p")
	for range 3 { // the collector's first listing of the whole store finds the first one anyway
		made, _ := h.share(CreateOptions{})
		h.prune(made.ID)
		wait.Until(h.t, time.Minute, "the objects are deleted", func() bool { return h.objects(remote.Prefix) == 0 })
	}
}

func TestARestoredClusterTakesOverTheTiers(t *testing.T) {
	t.Parallel()
	directory := t.TempDir()
	old := startTiered(t, directory)
	old.createTiered("t")
	old.write("t", "a")
	old.writeTransactions("t")
	old.awaitUpload("t")
	want := old.records("t")
	old.transact("o", "t", "open")
	made, c := old.share(CreateOptions{})
	old.create(CreateOptions{}) // in another store
	old.Kill(1)

	h := startTiered(t, directory, embed.Set("remote.storage.take.over.from", c.Cluster))
	attach := restoring.Query{Begin: &restoring.Topics{Backup: made.ID,
		Topics: []restoring.Topic{{Name: "t", From: "t", Attach: true, Partitions: []restoring.Partition{{}}}}}}
	if _, err := askRestore(t.Context(), h.client, attach, nil); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("objects in another cluster's store give %v", err)
	}
	h.restore(h.own, RestoreOptions{DryRun: true})
	if claims, err := objstore.ReadClaims(h.own); err != nil || claims.Holder() != c.Cluster {
		t.Fatalf("a dry run gives the store to %q: %v", claims.Holder(), err)
	}
	done := h.restore(h.own, RestoreOptions{})
	if done.CopiedBytes != 0 || done.TakenOverFrom != c.Cluster || done.Topics[0].Method != Attached {
		t.Errorf("the restore gives %+v", done)
	}
	h.expectRecords("t", want)
	h.writeTransactions("t")
	h.awaitUpload("t")
	later := h.records("t")
	if len(later) != len(want)+1 {
		t.Errorf("new transactions leave %q", later)
	}
	second, _ := h.share(CreateOptions{})
	h.prune(made.ID)
	h.awaitCollection("garbage")
	h.restore(h.own, RestoreOptions{Topics: map[string]string{"again": "t"}})
	h.expectRecords("again", later)

	h.check(h.own.Delete(remote.PinPrefix + second.ID))
	attach.Begin.Backup = second.ID
	if _, err := askRestore(t.Context(), h.client, attach, nil); err == nil || !strings.Contains(err.Error(), "pruned") {
		t.Errorf("objects without a pin give %v", err)
	}
	if done := h.restore(old.store, RestoreOptions{Topics: map[string]string{"copied": "t"}}); done.Topics[0].Method != Copied {
		t.Errorf("a restore from another store gives %+v", done)
	}
	h.awaitUpload("copied")
	h.expectRecords("copied", want)
	untiered := startAnother(t)
	if done := untiered.restore(old.store, RestoreOptions{}); len(done.Warnings) != 1 {
		t.Errorf("a cluster without a store gives %+v", done)
	}
	untiered.expectRecords("t", want)
}

func TestDeletingTheClaimsOfADrillAllowsBackupsAgain(t *testing.T) {
	original := start(t)
	original.CreateTopic("t", 1)
	original.write("t", "a")
	drill := startTiered(t, t.TempDir())
	if _, err := Create(t.Context(), original.client, drill.own, CreateOptions{}); err == nil {
		t.Fatal("a backup is made in another cluster's store")
	}
	drill.Kill(1)
	var claims []string
	drill.check(drill.own.List("claims/", func(o logview.Object) error {
		claims = append(claims, o.Name)
		return nil
	}))
	for _, name := range claims {
		drill.check(drill.own.Delete(name))
	}
	_, err := Create(t.Context(), original.client, drill.own, CreateOptions{})
	original.check(err)
}
