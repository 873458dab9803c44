//go:build integration

package backups

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestDeletionProtectionIsRestoredFromLevel5(t *testing.T) {
	old := start(t)
	old.CreateTopic("t", 1, "deletion.protection=true")
	old.write("t", "a")
	old.create(CreateOptions{})
	for level, kept := range map[string]bool{"4": false, "5": true} {
		h := startAnother(t, embed.Set("feature.level.hold", level))
		warnings := fmt.Sprint(h.restore(old.store, RestoreOptions{}).Warnings)
		_, err := kadm.NewClient(h.client).DeleteTopic(t.Context(), "t")
		if errors.Is(err, kerr.PolicyViolation) != kept || strings.Contains(warnings, "deletion.protection") == kept {
			t.Errorf("level %s: the restore warns of %s, and the deletion gives %v", level, warnings, err)
		}
	}
}
