package mirror

import (
	"io"
	"slices"
	"testing"
)

func TestOnlyGroupsThatMayHaveOlderOffsetsGetAFirstComparison(t *testing.T) {
	d := &newGroupSync(nil).deletions
	d.noteEmpty(map[string]bool{"new": true, "old": true, "unread": true},
		map[groupPartition]position{{"old", partition{"orders", 0}}: {}}, map[string]error{"unread": io.EOF})
	if spared := sortedKeys(d.comparedAt); !slices.Equal(spared, []string{"new"}) {
		t.Errorf("%q are spared", spared)
	}
}
