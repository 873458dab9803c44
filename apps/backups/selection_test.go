//go:build integration

package backups

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestAPartialBackupHasItsTopicsWithOffsetsAndSchemas(t *testing.T) {
	old := start(t, embed.Registry())
	for _, topic := range []string{"orders", "billing.eu", "billing.us", "clicks"} {
		old.CreateTopic(topic, 1)
		old.write(topic, "a", "b")
		old.commit("of-"+topic, topic, 1)
	}
	old.register("orders-value", `"\"string\""`)
	_, err := kadm.NewClient(old.client).AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
	old.check(err)
	for pattern, want := range map[string]string{"order": "no topic matches", "[": "no pattern", "__consumer_offsets": "no topic matches"} {
		_, err := Create(t.Context(), old.client, old.store, CreateOptions{Topics: []string{"orders", pattern}})
		if !strings.Contains(fmt.Sprint(err), want) || len(old.store.Objects("")) > 0 {
			t.Errorf("%q gives %v, and the objects %v", pattern, err, old.store.Objects(""))
		}
	}
	made, c := old.create(CreateOptions{Topics: []string{"orders", "billing.*"}})
	if c.Topic("clicks") != nil || made.Topics != 4 || made.Groups != 3 || len(c.Credentials) > 0 || fmt.Sprint(made.Selection) != "[billing.* orders]" {
		t.Fatalf("the backup is %+v", c)
	}
	if stored, _ := old.store.Bytes(string(backup.Finished) + made.ID); bytes.HasPrefix(stored, []byte("troupe-backup 1 ")) {
		t.Error("release 0.3.0 would take the backup for a whole one")
	}

	h := startAnother(t, embed.Registry())
	h.refuses(old.store, RestoreOptions{}, "only partial backups")
	h.restore(old.store, RestoreOptions{ID: made.ID})
	h.expectRecords("billing.us", old.records("billing.us"))
	h.expectOffset("of-orders", "orders", 1)
	if next := h.register("other", `"\"long\""`); !isAfterGap(next) {
		t.Errorf("the registry answers %s", next)
	}

	_, err = kadm.NewClient(old.client).DeleteTopics(t.Context(), "orders", "billing.eu", "billing.us")
	old.check(err)
	if done := old.restore(old.store, RestoreOptions{ID: made.ID}); len(done.Topics) != 3 {
		t.Errorf("a restore into a cluster with schemas gives %+v", done)
	}
}

func TestAPartialBackupReplacesNoWholeOne(t *testing.T) {
	h := start(t)
	h.write("t", "a")
	h.write("u", "a")
	whole, _ := h.create(CreateOptions{})
	first, _ := h.create(CreateOptions{Topics: []string{"t"}})
	second, _ := h.create(CreateOptions{Topics: []string{"t"}})
	for topics, want := range map[string]string{"": whole.ID, "u": whole.ID, "t u": whole.ID, "t": second.ID} {
		if c, err := findCovering(h.store, Latest, strings.Fields(topics)); err != nil || c.ID != want {
			t.Errorf("a restore of %q takes %+v, %v", topics, c, err)
		}
	}
	if all, err := FindRestorable(h.store, Latest); err != nil || len(all) != 2 || all[0].ID != second.ID || all[1].ID != whole.ID {
		t.Errorf("a check of the latest backups reads %+v, %v", all, err)
	}
	got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1})
	if err != nil || !slices.Equal(got.Backups, []string{first.ID}) || len(h.verify(whole.ID))+len(h.verify(second.ID)) > 0 {
		t.Errorf("a prune gives %+v, %v", got, err)
	}
	if next, _ := h.create(CreateOptions{}); first.CopiedBytes+next.CopiedBytes > 0 {
		t.Errorf("%+v and %+v do not continue the whole backup", first, next)
	}
}

func TestThrottle(t *testing.T) {
	zero, limit := time.Unix(1e9, 0), throttle{rate: 1000}
	for _, c := range []struct {
		name             string
		bytes            int
		began, now, wait time.Duration
	}{
		{"the first read waits too", 500, 0, 0, 500 * time.Millisecond},
		{"workers share the rate", 500, 0, 0, time.Second},
		{"the read's own time counts", 2000, time.Second, 2 * time.Second, time.Second},
		{"an idle time earns nothing", 1000, time.Minute, time.Minute, time.Second},
	} {
		if got := limit.reserve(c.bytes, zero.Add(c.began), zero.Add(c.now)); got != c.wait {
			t.Errorf("%s: it waits %v", c.name, got)
		}
	}
	h := start(t)
	h.write("t", "a", "b", "c")
	began := time.Now()
	made, _ := h.create(CreateOptions{BytesPerSecond: 500})
	if took := time.Since(began); made.CopiedBytes < 200 || took < time.Duration(made.CopiedBytes)*time.Second/500 {
		t.Errorf("%d bytes take %v", made.CopiedBytes, took)
	}
}
