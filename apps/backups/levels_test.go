//go:build integration

package backups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestAPartialBackupNeedsLevel4(t *testing.T) {
	for level, refused := range map[string]bool{"3": true, "4": false} {
		h := startAnother(t, embed.Set("feature.level.hold", level))
		h.CreateTopic("t", 1)
		_, err := Create(t.Context(), h.client, h.store, CreateOptions{Topics: []string{"t"}})
		objects := h.store.Objects("")
		if strings.Contains(fmt.Sprint(err), "feature level 4") != refused || (len(objects) == 0) != refused {
			t.Errorf("level %s gives %v, and the objects %v", level, err, objects)
		}
		h.create(CreateOptions{})
	}
}

func TestARestoreAndItsDryRunNameUnknownSettings(t *testing.T) {
	old := start(t)
	old.CreateTopic("t", 1, "min.insync.racks=1")
	old.write("t", "a")
	old.create(CreateOptions{})
	h := startAnother(t, embed.Set("feature.level.hold", "3"))
	for _, isDry := range []bool{true, false} {
		warnings := h.restore(old.store, RestoreOptions{DryRun: isDry}).Warnings
		if !strings.Contains(fmt.Sprint(warnings), "t loses its min.insync.racks, which needs feature level 4") {
			t.Errorf("dry run: %v, warnings: %q", isDry, warnings)
		}
	}
}
