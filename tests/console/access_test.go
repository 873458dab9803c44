//go:build integration

package console

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// expectPassword fails unless a user can log in with both mechanisms.
func (n *node) expectPassword(t *testing.T, user, password string) {
	t.Helper()
	login := scram.Auth{User: user, Pass: password}
	must(t, n.NewClient(t, kgo.SASL(login.AsSha256Mechanism())).Ping(t.Context()))
	must(t, n.NewClient(t, kgo.SASL(login.AsSha512Mechanism())).Ping(t.Context()))
}

func TestAccessPages(t *testing.T) {
	t.Parallel()
	n := startSecured(t)
	_, err := n.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	n.addUser(t, "ann", kadm.NewACLs().Topics("orders").Groups("billing").Operations(kadm.OpRead))
	n.addUser(t, "olga", kadm.NewACLs().Clusters().Operations(kadm.OpAlter))
	tab := n.openAs(t, administrator)
	inBothWays(t, tab, "troupe", func(w changeWay, suffix string) {
		name := "-" + browser.Hostile + suffix
		w.Visit("users")
		w.Follow("Add user")
		w.Fill("user", name, "password", passwordOf("new"), "again", "another")
		w.Follow("Continue")
		w.Expect("passwords do not match")
		w.ExpectNot(passwordOf(""))
		w.Fill("password", passwordOf("new"), "again", passwordOf("new"))
		w.Follow("Continue")
		w.carryOut()
		n.expectPassword(t, name, passwordOf("new"))
		changeRules(w, n, name)
		changeQuota(w, n, name)
		changeUser(w, n, name)
	})

	tab = n.openAs(t, "ann")
	tab.Visit("users")
	tab.Expect("orders\tread, describe")
	for _, address := range []string{"users", "rules", "rights", "quotas"} {
		tab.Visit(address)
		tab.ExpectNot("olga", "Add ")
	}
	if status := tab.Visit("delete-user?name=olga"); status != http.StatusForbidden {
		t.Errorf("deleting a user has the status %d", status)
	}

	tab = n.openAs(t, "olga")
	tab.Visit("user?name=olga")
	tab.Follow("Remove")
	tab.Expect("This locks you out", "alter, describe on the cluster")
	tab.Visit("delete-user?name=olga")
	tab.Expect("This locks you out")
	// She has one mechanism at first, and then both.
	for _, password := range []string{passwordOf("olga"), passwordOf("new")} {
		if password != passwordOf("olga") {
			tab = n.openAs(t, "olga")
		}
		tab.Visit("change-password?name=olga")
		tab.Fill("password", password, "again", password)
		tab.Follow("Continue")
		tab.Expect("This is your own login")
		tab.Confirm()
		n.expectPassword(t, "olga", password)
	}
}

func changeRules(w changeWay, n *node, user string) {
	expect := func(want ...string) {
		w.t.Helper()
		filter := security.AnyRule()
		filter.Principal = new("User:" + user)
		rules, err := security.ListRules(w.t.Context(), n.Kafka, filter)
		var got []string
		for _, rule := range rules {
			r := security.WordsOf(rule)
			got = append(got, r.Permission+" "+r.Operation+" "+r.Pattern+" "+r.Name)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			w.t.Fatalf("the rules are %q (%v), want %q", got, err, want)
		}
	}
	w.Visit(web.URL("grant-role", "user", user))
	w.Fill("topic", "orders", "group", "billing-*")
	w.audit("grant-role")
	w.Follow("Continue")
	w.carryOut()
	w.Visit(web.URL("add-rule", "user", user))
	w.Fill("permission", "deny", "operations", "read, write", "name", "orders")
	w.Follow("Continue")
	w.audit("rule-question")
	w.carryOut()
	expect("allow read literal orders", "allow read prefixed billing-", "deny read literal orders", "deny write literal orders")
	w.Visit(web.URL("rights", "user", user))
	w.Fill("name", "orders")
	w.Follow("Check")
	w.Expect("read\trefused\tdeny User:", "describe\tallowed")
	w.audit("rights")
	w.Visit("rules")
	w.audit("rules")
	w.FollowIn("deny read", "Remove")
	w.carryOut()
	expect("allow read literal orders", "allow read prefixed billing-", "deny write literal orders")
}

func changeQuota(w changeWay, n *node, user string) {
	expect := func(want map[string]float64) {
		w.t.Helper()
		quotas, err := security.ListQuotas(w.t.Context(), n.Kafka)
		must(w.t, err)
		if len(quotas) != min(len(want), 1) || len(want) > 0 && (quotas[0].User != user || !maps.Equal(quotas[0].Limits, want)) {
			w.t.Fatalf("the quotas are %v, want %v", quotas, want)
		}
	}
	w.Visit("set-quota")
	w.Fill("for-user", user, "for-client", "*", "produce", "1.5 MiB", "cpu", "50")
	w.audit("quota-form")
	w.Follow("Continue")
	w.carryOut()
	expect(map[string]float64{"producer_byte_rate": 1.5 * (1 << 20), "request_percentage": 50})
	w.Visit("users")
	w.audit("users")
	w.Follow(user)
	w.audit("user")
	w.Visit("quotas")
	w.audit("quotas")
	w.Follow("Change")
	w.Fill("cpu", "", "consume", "2MB")
	w.Follow("Continue")
	w.carryOut()
	expect(map[string]float64{"producer_byte_rate": 1.5 * (1 << 20), "consumer_byte_rate": 2e6})
	w.Visit("quotas")
	w.Follow("Remove")
	w.carryOut()
	expect(nil)
}

func changeUser(w changeWay, n *node, user string) {
	n.setPassword(w.t, user, "an old one")
	w.Visit(web.URL("change-password", "name", user))
	w.Fill("password", passwordOf("new"), "again", passwordOf("new"))
	w.Follow("Continue")
	w.carryOut()
	n.expectPassword(w.t, user, passwordOf("new"))
	w.Visit(web.URL("user", "name", user))
	w.Follow("Delete user")
	w.carryOut()
	if found, err := security.FindUser(w.t.Context(), n.Kafka, user); err != nil || found.Name != "" {
		w.t.Errorf("the deleted user is %v (%v)", found, err)
	}
}
