package plan

import (
	"errors"
	"testing"

	"github.com/troupe-broker/troupe/apps/manifest"
)

func TestGroupsOfTopics(t *testing.T) {
	a, has := topic(""), names("topics", "a q")
	hidden := func(s *State) { s.Groups["q"] = GroupState{Settings: Settings{Err: errors.New("no right")}} }
	checkPlans(t, []planCase{
		{name: "hidden", has: has, files: a, scope: "*", edit: hidden, warning: "may belong to a queue"},
		{name: "hidden queue", has: has, files: a, scope: "queue:*", edit: hidden, warning: "no right"},
		{name: "by name", has: has, files: a, scope: "topic:q", edit: hidden, want: "delete topic q !"},
	})
}

func TestOwnersOfACLs(t *testing.T) {
	const none, head = "acls: []\n", "acls:\n"
	const denial = "- {user: shop.app, deny: read, topic: bi.pay}\n"
	const public = "- {user: '*', allow: read, topic: bi., prefix: true}\n"
	const guest = "- {user: bi.app, allow: read, topic: shop.o}\n"
	const own = "- {user: shop.app, allow: read, topic: shop.o}\n"
	const ownGone, guestGone = "delete acl allow shop.app read topic shop.o", "delete acl allow bi.app read topic shop.o"
	const denialGone = "delete acl deny shop.app read topic bi.pay"
	open := func(s *State) { s.Policy.AllowsByDefault = true }
	checkPlans(t, []planCase{
		{name: "shop", has: head + denial + guest + own, files: none, scope: "shop.*", want: ownGone,
			warning: "another team's"},
		{name: "bi", has: head + denial + guest + own, files: none, scope: "bi.*", want: guestGone + "; " + denialGone},
		{name: "everyone", has: head + public, files: none, scope: "bi.*",
			want: "delete acl allow * read topic bi. (prefix)"},
		{name: "declared user", has: head + guest, files: none + "users: [{name: bi.app, external: true}]",
			scope: "shop.*", want: guestGone},
		{name: "with a kind", has: head + denial + public + guest, scope: "acl:shop.*", want: guestGone,
			warning: "widen"},
		{name: "idle denial", has: head + denial, scope: "user:shop.*", want: denialGone},
		{name: "last outside", has: head + guest, files: none, scope: "bi.*", edit: open, warning: "widen"},
		{name: "last inside", has: head + own, files: none, scope: "shop.*", edit: open, want: ownGone + " !"},
		{name: "not last", has: head + guest + own, files: none, scope: "bi.*", edit: open, want: guestGone},
		{name: "hidden default", has: head + guest, files: none, scope: "bi.*", want: guestGone + " !",
			edit: func(s *State) { s.Policy.HidesDefault = true }},
		{name: "blank section", has: head + own, files: head, scope: "shop.*", warning: "add 'acls: []'"},
	})
}

func TestACLsOfGroupsThatAreRemovedFromTheFiles(t *testing.T) {
	rule := func(group, operation, topic string) string {
		return "- {principal: 'Group:" + group + "', allow: " + operation + ", topic: " + topic + "}\n"
	}
	reads, writes := "acls:\n"+rule("cash", "read", "pay.in"), rule("cash", "write", "pay.in")
	checkPlans(t, []planCase{
		{name: "named in the files", has: reads + writes, files: reads, scope: "pay.*",
			want: "delete acl allow Group:cash write topic pay.in"},
		{name: "named like the scope", has: "acls:\n" + rule("pay", "read", "pay.in"), files: "acls: []", scope: "pay*",
			want: "delete acl allow Group:pay read topic pay.in"},
		{name: "outside the scope", has: reads + rule("cash", "read", "shop") + rule("pay", "read", "shop"),
			files: reads, scope: "pay*"},
		{name: "excluded", has: reads, files: "acls: []", scope: "pay.*", exclude: "acl:Group:cash"},
	})
	scope, _ := ParseScope([]string{"pay.*"}, nil)
	for _, has := range []string{reads, "acls: [{user: guest, allow: read, topic: pay.in}]"} {
		p := Make(read(t, "acls: []"), stateOf(read(t, has)), Options{Prune: scope})
		if len(p.Changes) > 0 || !p.HasDrift() {
			t.Errorf("%s gives the changes %q, and drift: %t", has, summary(p), p.HasDrift())
		}
	}
}

func TestOldLogins(t *testing.T) {
	kafkaUser := func(login string) string {
		return "{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: app}, spec: {" + login + "}}"
	}
	app, tls := names("users", "app"), kafkaUser("authentication: {type: tls}")
	const external, narrow = "users: [{name: app, external: true}]", "users: {app: {mechanisms: SCRAM-SHA-512}}"
	const removed = "update user app password for SCRAM-SHA-256 and SCRAM-SHA-512=removed"
	const quota = "quotas: [{user: CN=app, cpu: 5}]"
	checkPlans(t, []planCase{
		{name: "empty section", has: app, files: "users: {}", scope: "a*", want: "delete user app"},
		{name: "external", has: app, files: external, warning: "app keeps 1 password"},
		{name: "external pruned", has: app, files: external, scope: "a*", want: removed},
		{name: "caller", has: app, files: external, scope: "a*", warning: "runs this command",
			edit: func(s *State) { s.Caller = "User:app" }},
		{name: "no authentication", has: app, files: kafkaUser(""), scope: "a*", want: removed},
		{name: "to TLS", has: app, files: tls, warning: "user app keeps 1 password"},
		{name: "to TLS pruned", has: app, files: tls, scope: "user:app", want: "delete user app"},
		{name: "from TLS", has: quota, files: kafkaUser(""), warning: "CN=app keeps 1 quota"},
		{name: "narrowed", has: app, files: narrow, warning: "keeps its password for SCRAM-SHA-256"},
		{name: "narrowed pruned", has: app, files: narrow, scope: "app",
			want: "update user app password for SCRAM-SHA-256=removed"},
		{name: "only login", files: narrow, scope: "app", warning: "needs its password",
			edit: func(s *State) { s.Users["app"] = []string{manifest.SCRAM256} }},
		{name: "quota", has: quota, files: tls, warning: "keeps 1 quota"},
		{name: "common name", has: quota, files: tls, scope: "user:ap*", want: "delete quota user=CN=app cpu=-"},
		{name: "excluded", has: quota, scope: "user:*", exclude: "user:app"},
	})
}
