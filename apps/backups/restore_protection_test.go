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
