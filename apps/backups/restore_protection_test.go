//go:build integration

package backups

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestDeletionProtectionIsRestored(t *testing.T) {
	old := start(t)
	old.CreateTopic("t", 1, "deletion.protection=true")
	old.write("t", "a")
	old.create(CreateOptions{})
	h := startAnother(t)
	h.restore(old.store, RestoreOptions{})
	if _, err := kadm.NewClient(h.client).DeleteTopic(t.Context(), "t"); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("the deletion gives %v", err)
	}
}

func TestAClosedSourceIsRestoredOpen(t *testing.T) {
	old := start(t)
	old.CreateTopic("t", 1)
	old.write("t", "a")
	closing := []kadm.AlterConfig{{Name: "promoted.to", Value: new("west")}}
	_, err := kadm.NewClient(old.client).AlterTopicConfigs(t.Context(), closing, "t")
	old.check(err)
	if _, c := old.create(CreateOptions{}); c.Topic("t").Configs["promoted.to"] != "west" {
		t.Fatalf("the backup has the settings %v", c.Topic("t").Configs)
	}
	h := startAnother(t)
	restored := h.restore(old.store, RestoreOptions{})
	h.write("t", "b")
	h.expectWarning(restored, "had moved it to the cluster west")
}
