//go:build integration

package teams

import (
	"testing"

	"github.com/troupe-broker/troupe/tests/wait"
)

func TestARestoreKeepsInitialPasswordsEnded(t *testing.T) {
	t.Parallel()
	const superUsers = "super.users=User:root;User:boss"
	n, backups := start(t, superUsers), t.TempDir()
	n.createTopics("orders")
	for _, user := range []string{"boss", "guest", "root"} {
		n.setPassword(user, password)
	}
	n.as("boss", "user delete guest")
	n.as("boss", "user delete root")
	n.as("boss", "backup create "+backups)
	awaitRefused := func(at *node, user string) {
		wait.Until(t, patience, user+" is refused", func() bool {
			return at.NewClient(t, byPassword(user, password)).Ping(t.Context()) != nil
		})
	}

	restored := start(t, superUsers)
	restored.troupe("restore "+backups, "root is a deleted user in the backup")
	awaitRefused(restored, "root")
	restored.as("boss", "topic list", "orders")

	// Without another super user, the restore locks nobody out.
	alone := start(t)
	alone.troupe("restore "+backups, "counts again for the deleted root", "No other super user")
	alone.troupe("topic list", "orders")

	skipped := start(t, superUsers)
	skipped.setPassword("boss", password)
	skipped.troupe("restore "+backups+" --skip users", "!deleted")
	skipped.troupe("topic list", "orders")
}
