//go:build integration

package console

import "testing"

func TestUsageShowsTopicsAndUsers(t *testing.T) {
	n := startSecured(t)
	tab := n.openAs(t, administrator)
	topicsFill(t, n, "orders", 500)
	tab.Follow("Usage")
	tab.Expect("Prefixes", "orders", "Stored", "Written since start", "Throttled")
	tab.Audit("usage")
}
