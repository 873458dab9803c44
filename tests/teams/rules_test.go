//go:build integration

package teams

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/tests/wait"
)

func denyReading(principal, topic, host string) security.Rule {
	return security.Rule{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral,
		Name: topic, Principal: principal, Host: host, Operation: kmsg.ACLOperationRead,
		Permission: kmsg.ACLPermissionTypeDeny}
}

var idleRules = []security.Rule{denyReading("Group:ops", "a", "*"), denyReading("User:ann", "a, b", "*"),
	denyReading("User:ann", "a", "pc7"), denyReading("User:User:ann", "a", "*"), denyReading("User:root", "a", "*")}

func TestRulesThatMatchNobodyAreRefused(t *testing.T) {
	t.Parallel()
	n := start(t)
	for _, idle := range idleRules { // Kafka's request, whose other rules are stored
		err := security.CreateRules(t.Context(), n.root, []security.Rule{idle, denyReading("User:bob", "a", "*")})
		if !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), "would have no effect") {
			t.Errorf("%+v gives %v", idle, err)
		}
	}
	if rules, err := security.ListRules(t.Context(), n.root, security.AnyRule()); len(rules) != 1 {
		t.Errorf("the rules are %v: %v", rules, err)
	}
	n.troupe("acl deny ann read topic a,b", "one for each", "failed")
	n.troupe("acl deny Group:ops read topic a --principal", "groups.claim.name", "failed")
	n.troupe("quota set --for-user Group:ops --produce 1M", "each member", "failed")
	n.troupe("quota set --for-user User:ann --produce 1M", "leave out User:", "failed")
	n.troupe("user add User:bob --new-password-file "+file(t, password), "leave out User:", "failed")
	for section, remedy := range map[string]string{
		groupFile: "groups.claim.name",
		"acls: [{user: 'a, b', deny: read, topic: a}]":          "for each user",
		"quotas: [{user: 'Group:ops', produce: 1M}]":            "each member",
		"users: [{name: 'Group:ops', password: {env: HOME}}]\n": "identity provider",
	} {
		n.troupe("apply --yes -f "+file(t, "topics: [{name: first}]\n"+section), remedy, "failed")
	}
	n.troupe("topic list", "!first")
	n.troupe("quota list", "!ops", "!ann")
	n.troupe("user list", "!bob")
}

// TestStoredRulesThatMatchNobodyAreCopied stores them as Kafka and older releases do.
func TestStoredRulesThatMatchNobodyAreCopied(t *testing.T) {
	t.Parallel()
	source, store := start(t, "safeguards.enable=false"), "file://"+t.TempDir()
	source.createTopics("orders")
	must(t, security.CreateRules(t.Context(), source.root, idleRules))
	source.troupe("quota set --for-user Group:ops --produce 1M")
	source.troupe("user add User:bob --new-password-file " + file(t, password))
	source.troupe("backup create " + store)
	state := func(n *node) string {
		rules, err := security.ListRules(t.Context(), n.root, security.AnyRule())
		return fmt.Sprint(rules, err, n.troupe("quota list"), n.troupe("user list"))
	}
	want := state(source)

	standby := start(t)
	from := " --from " + source.Addr + " --from-config " + file(t, rootProperties)
	standby.troupe("mirror create main --copy-users" + from)
	wait.Equal(t, patience, want, func() string { return state(standby) })

	restored := start(t)
	restored.troupe("restore " + store)
	wait.Equal(t, patience, want, func() string { return state(restored) })
	must(t, security.CreateRules(t.Context(), restored.root, idleRules))
	exported := restored.troupe("export --scope acl:* --scope quota:*")
	_, rules, _ := strings.Cut(exported, "acls:")
	restored.troupe("apply --exit-code -f "+file(t, "acls:"+rules), "no effect")
	restored.troupe("user password User:bob --new-password-file " + file(t, "another-password"))
	restored.troupe("quota unset --for-user Group:ops --produce", "produce")
	restored.troupe("acl remove ann", "a, b", "pc7")
}

func TestAMirrorNeedsAnAuthorizerForItsACLs(t *testing.T) {
	t.Parallel()
	source, open := start(t), start(t, "authorizer.class.name=", "super.users=")
	source.createTopics("wages")
	source.troupe("acl allow ann read topic wages")
	create := "mirror create main --from " + source.Addr + " --from-config " + file(t, rootProperties)
	open.troupe(create+" --dry-run", "no authorizer.class.name", "failed")
	open.troupe(create, "--skip-acls", "failed")
	open.troupe("topic list", "!wages")
	open.troupe(create + " --skip-acls")
}

func TestUnknownMembershipEscapesNoDeny(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn, "delegation.token.secret.key=key")
	n.createTopics("news", "wages")
	n.troupe("acl allow * read topic *")
	unknown := n.Sign(map[string]any{"sub": "ann", "exp": time.Now().Add(time.Hour).Unix()})
	joined := n.Sign(map[string]any{"sub": "ann", "exp": time.Now().Add(time.Hour).Unix(), "groups": "ops interns"})
	delegate := func(at *node, token string) error {
		admin := kadm.NewClient(at.NewClient(t, byToken(token)))
		_, err := admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
		return err
	}
	if err := delegate(n, unknown); !errors.Is(err, kerr.DelegationTokenRequestNotAllowed) {
		t.Errorf("a delegation token would escape a later deny: %v", err)
	}
	withoutGroups := start(t, "delegation.token.secret.key=key")
	must(t, delegate(withoutGroups, withoutGroups.Token("ann")))
	n.troupe("acl deny Group:interns all topic wages --principal")
	for _, token := range []string{unknown, joined} {
		if !n.mayRead(token, "news") || n.mayRead(token, "wages") {
			t.Errorf("the deny does not apply to %s alone", token)
		}
		_, page := send(t, token, "http://"+n.HTTP+"/topics", "", "")
		expect(t, page, "news", "!wages")
		status, _ := send(t, token, n.registry+"/subjects/wages-key/versions", "", "")
		expect(t, fmt.Sprint(status), "403")
	}
	if !n.mayRead(n.Token("bob"), "wages") {
		t.Error("a user in no group is denied")
	}
	n.AwaitLog("since the login may be a member")
}

func TestADenyAppliesToASubnet(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.createTopics("near", "far")
	n.troupe("acl allow ann read topic * --host 127.0.0.0/8")
	n.troupe("acl deny ann read topic near --host 127.0.0.0/24")
	n.troupe("acl deny ann read topic far --host 192.0.2.0/24")
	if token := n.Token("ann"); n.mayRead(token, "near") || !n.mayRead(token, "far") {
		t.Error("the subnets do not decide")
	}
	n.troupe("acl test ann read topic near --host 127.0.0.9", "from 127.0.0.0/24", "failed")
}

func TestMembersSeeTheirOwnRightsAndQuotas(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.troupe("acl allow Group:pay all topic pay. --prefix --principal")
	n.troupe("acl allow Group:shop all topic shop. --prefix --principal")
	n.troupe("acl deny ann write topic pay.cards")
	n.troupe("acl allow bob read topic secret")
	n.troupe("quota set --for-user ann --produce 1MiB --consume 2MiB")
	n.troupe("quota set --for-user bob --produce 3MiB")
	n.troupe("quota set --for-user * --cpu 90")
	n.troupe("quota set --for-client shop-app --cpu 80")
	token := file(t, n.Token("ann", "pay"))
	member := func(line string, want ...string) {
		t.Helper()
		expect(t, n.run("", append(strings.Fields(line), "--token-file", token)...), want...)
	}
	member("acl list", "Group:pay", "pay.cards", "only the ACLs that apply to User:ann", "!shop", "!secret")
	member("acl list topic pay.in", "Group:pay", "!pay.cards")
	member("acl test ann write topic pay.in", "yes", "allow Group:pay all topic prefix pay.")
	member("acl test ann write topic pay.cards", "deny User:ann write", "failed")
	member("acl test bob read topic secret", "only your own login, ann", "failed")
	member("quota list", "1MiB", "90%", "!bob", "!shop")
	member("topic create orders", "names begin with 'pay.'", "!shop", "failed")

	n.troupe("acl list --for-user bob --for-group shop", "secret", "Group:shop", "!pay", "!only")
	n.troupe("quota unset --for-user ann --produce")
	member("quota list", "!1MiB", "2MiB")
}

func TestACLTestKnowsDeniedSubjects(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.troupe("topic create pay --config nats.subjects=salary.>")
	n.troupe("acl allow ann all topic pay")
	n.troupe("acl test ann read topic pay", "yes")
	n.troupe("acl deny ann read topic salary.boss")
	n.troupe("acl test ann read topic pay", "salary.boss, which covers a NATS subject", "failed")
	n.troupe("acl test ann write topic pay", "yes")
}

func TestMisspelledRulesAreRefused(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.troupe("acl deny ann read group billing-*", "'billing-' --prefix", "failed")
	n.troupe("acl deny ann write txn pay-*", "'pay-' --prefix", "failed")
	n.troupe("acl deny ann read group *")
	n.troupe("acl deny user:ann read topic a", "write ann", "failed")
	n.troupe("quota set --for-user <default> --produce 1KiB", "--entity-default", "failed")
	n.troupe("quota set --for-client app-* --produce 1KiB", "no wildcards", "failed")
	n.troupe("acl deny /C=GB/O=Acme/CN=bob read topic a", `"CN=bob,O=Acme,C=GB"`, "failed")
	n.troupe("acl deny CN=bob,O=Acme,C=GB read topic a", "!warning: The principals")
	n.troupe("acl deny C=GB,O=Acme,CN=bob read topic a", "RFC2253")
	if !n.accepts(n.Token("CN=eve,O=Acme,C=GB")) {
		t.Fatal("eve cannot log in")
	}
	n.troupe("acl deny C=GB,O=Acme,CN=eve read topic a", `logs in as "CN=eve,O=Acme,C=GB"`, "failed")
}
