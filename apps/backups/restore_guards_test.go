//go:build integration

package backups

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestStricterDefaultsDeleteNothing(t *testing.T) {
	old := start(t, embed.Set("log.retention.ms", "-1"), embed.Set("log.retention.bytes", "1000000"))
	old.CreateTopic("ledger", 1)
	old.CreateTopic("own", 1, "retention.ms=86400000")
	old.write("ledger", "a")
	made, _ := old.create(CreateOptions{})

	h := startAnother(t)
	h.store = old.store
	h.create(CreateOptions{})
	h.refuses(h.store, RestoreOptions{}, "name one with --id")
	if got := h.restore(h.store, RestoreOptions{ID: made.ID}).Warnings; len(got) != 1 || !strings.Contains(got[0], "retention.ms=-1") {
		t.Errorf("the warnings are %q", got)
	}
	_, c := h.create(CreateOptions{})
	if got := c.Topic("ledger").Configs; len(got) != 1 || got["retention.ms"] != "-1" || c.Topic("own").Configs["retention.ms"] != "86400000" {
		t.Errorf("the topics are %+v", c.Topics)
	}
}

func TestARestoreLetsNobodyIn(t *testing.T) {
	secured := []embed.Option{noAutoCreation, embed.Set("authorizer.class.name", "acl"), embed.Set("super.users", "User:ANONYMOUS")}
	old := start(t, secured...)
	reading := func(topic string) *kadm.ACLBuilder {
		return kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
	}
	add := func(h *harness, rule *kadm.ACLBuilder) {
		_, err := kadm.NewClient(h.client).CreateACLs(t.Context(), rule)
		h.check(err)
		_, err = readMetadata(t.Context(), h.client) // the node's metadata has the rule afterwards
		h.check(err)
	}
	old.CreateTopic("secret", 1)
	old.CreateTopic("public", 1)
	add(old, reading("secret").Deny("User:ann"))
	add(old, reading("public").Allow("User:bob"))
	old.create(CreateOptions{})

	renamed := RestoreOptions{Topics: map[string]string{"before": "secret"}}
	old.refuses(old.store, renamed, "User:ann is denied READ on secret, and would not be on before")
	add(old, reading("before").Deny("User:ann"))
	old.restore(old.store, renamed)
	if got := old.restore(old.store, RestoreOptions{Topics: map[string]string{"copy": "public"}}).Warnings; len(got) != 1 {
		t.Errorf("the warnings are %q", got)
	}
	lenient := startAnother(t, append(secured, embed.Set("allow.everyone.if.no.acl.found", "true"))...)
	lenient.refuses(old.store, RestoreOptions{Topics: map[string]string{"copy": "public"}}, "would open copy to everybody")
	open := startAnother(t)
	open.refuses(old.store, renamed, "no authorizer")
	renamed.Skip = []Part{Rules}
	open.restore(old.store, renamed)

	h := startAnother(t, secured...)
	h.restore(old.store, RestoreOptions{})
	_, err := kadm.NewClient(h.client).DeleteACLs(t.Context(), reading("public").Allow("User:bob").AllowHosts())
	h.check(err)
	h.deleteTopic("public")
	h.refuses(old.store, RestoreOptions{}, "0 users and 1 rule")
	if done := h.restore(old.store, RestoreOptions{Skip: []Part{Rules}}); done.Counts[Rules] != 0 || len(h.topics()) != 2 {
		t.Errorf("the restore gives %+v", done)
	}
	if done := h.restore(old.store, RestoreOptions{AddAccess: true}); done.Counts[Rules] != 1 {
		t.Errorf("the restore with the rules gives %+v", done)
	}
}

func TestAMissingObjectOfATierIsNamed(t *testing.T) {
	t.Parallel()
	h := startTiered(t, t.TempDir(), embed.Set("log.initial.task.delay.ms", "0"))
	h.createTiered("t")
	h.write("t", "a")
	h.awaitUpload("t")
	var first string
	h.check(h.own.List(remote.Prefix, func(o logview.Object) error {
		first = o.Name
		return nil
	}))
	h.write("t", "b")
	h.awaitUpload("t")
	whole, _ := h.share(CreateOptions{})
	wait.Until(t, time.Minute, "the disk cannot replace the object", func() bool {
		starts, err := kadm.NewClient(h.client).ListLocalLogStartOffsets(t.Context(), "t")
		return err == nil && starts["t"][0].Offset > 0
	})
	h.check(h.own.Delete(first))
	made, _ := h.share(CreateOptions{})
	done := h.restore(h.own, RestoreOptions{ID: whole.ID, Topics: map[string]string{"copy": "t"}})
	for _, got := range [][]string{made.Warnings, done.Warnings} {
		if len(got) != 1 || !strings.Contains(got[0], "t/0, offsets 0 to 0: "+first) {
			t.Errorf("the warnings are %q", got)
		}
	}
}

func TestAStoreThatHangsIsAskedOnce(t *testing.T) {
	calls, store := 0, &objstore.Memory{}
	store.SetFaults(func(objstore.Op, string) objstore.Fault {
		calls++
		time.Sleep(2 * time.Millisecond)
		return objstore.Fault{Err: objstore.ErrInjected}
	})
	r := newRetrying(t.Context(), store, time.Millisecond)
	for _, err := range []error{r.Put("a", nil), r.Put("b", nil), r.Delete("c")} {
		if !errors.Is(err, objstore.ErrInjected) || calls != 1 {
			t.Errorf("%d calls give %v", calls, err)
		}
	}
}
