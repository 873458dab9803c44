//go:build integration

package console

import "testing"

func TestUsageShowsTopicsAndUsers(t *testing.T) {
	n := startSecured(t)
	tab := n.openAs(t, administrator)
	topicsFill(t, n, "orders", 500)
	tab.Follow("Usage")
	tab.Expect("orders", "Written since start")
	tab.Audit("usage")
}
