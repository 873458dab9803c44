//go:build integration

package teams

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/issuer"
	"github.com/troupe-broker/troupe/tests/wait"
)

func (n *node) accepts(token string) bool {
	return n.dial().sessionBy(oauth.Auth{Token: token}.AsMechanism())()
}

// as runs a command as a user with a password, and checks its output as troupe does.
func (n *node) as(user, line string, want ...string) {
	n.t.Helper()
	args := append(strings.Fields(line), "--user", user, "--password-file", file(n.t, password))
	expect(n.t, n.run("", args...), want...)
}

func TestABlockFindsAPersonByAReadableName(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.createTopics("orders")
	n.troupe("acl allow " + idOf("ann") + " read topic orders")
	n.troupe("user block ann", "knows nobody named ann", "--in-advance", "failed")
	n.troupe("user blocks", "!ann")

	w := n.dial()
	w.logIn(n.tokenOf("ann"))
	if !w.mayRead("orders") || w.mayRead("payroll") {
		t.Fatal("the ACLs do not apply")
	}
	named := "principal=User:" + idOf("ann") + " name=ann "
	n.AwaitLog(`"client logged in" `+named, `"access denied" `+named)
	n.troupe("acl test ann read topic orders", "ann is the readable name of User:"+idOf("ann"), "failed")

	waiting := make(chan kmsg.Response)
	go func() { waiting <- w.request(fetchOf("orders", 1, patience/2)) }()
	var result security.BlockResult
	must(t, json.Unmarshal([]byte(n.troupe("user block Ann@example.com --reason left --json")), &result))
	if r := result.Reached; len(r) != 1 || r[0].Name != "ann" || r[0].Logins["PLAINTEXT"] != 1 {
		t.Errorf("the block has reached %+v", r)
	}
	n.produce("orders")
	if <-waiting != nil {
		t.Error("a fetch that waited has got a response")
	}
	n.AwaitLog(`change="block Ann@example.com: left"`)
	n.troupe("acl test "+idOf("ann")+" read topic orders", "no", "the user is blocked", "failed")
	n.troupe("user blocks", "Ann@example.com", "User:"+idOf("ann"), "User:root", "left")
	expect(t, n.run("", "topic", "list", "--token-file", file(t, n.tokenOf("ann"))), "is blocked", "failed")
	if n.accepts(n.Token(idOf("ann"))) {
		t.Error("a token without the names is accepted")
	}
	n.troupe("user unblock "+idOf("ann"), "troupe user unblock", "Ann@example.com", "failed")
	n.troupe("user unblock Ann@example.com")
	n.troupe("user unblock Ann@example.com", "no block", "failed")
	n.troupe("acl test "+idOf("ann")+" read topic orders", "yes")
}

func TestABlockInAdvanceHoldsAfterARename(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.troupe("user block ann --in-advance")
	if n.accepts(n.tokenOf("ann")) || !n.accepts(n.tokenOf("bob")) {
		t.Fatal("the block does not go by the name")
	}
	wait.Until(t, patience, "the block has the ID", func() bool {
		all, err := security.ListBlocks(t.Context(), n.root)
		return err == nil && len(all[0].Principals) == 1
	})
	if n.accepts(n.Token(idOf("ann"))) {
		t.Error("a token without the name is accepted")
	}
}

func TestWhoMayBlockWhom(t *testing.T) {
	t.Parallel()
	n := start(t, "super.users=User:root;User:boss")
	for _, user := range []string{"boss", "operator", "ann"} {
		n.setPassword(user, password)
	}
	n.troupe("acl allow operator alter cluster")
	n.as("ann", "user block operator", "authorization failed", "failed")
	n.as("operator", "user block boss", "only a super user", "failed")
	n.troupe("user block root", "another operator", "failed")
	n.troupe("user block ANONYMOUS --in-advance", "without a login", "failed")
	n.troupe("user block boss")
	n.as("boss", "user unblock boss", "is blocked", "failed")
	n.as("operator", "user unblock boss", "only a super user", "failed")
	n.as("operator", "user block ann", "User:ann", "password")
	n.as("operator", "user unblock ann")
}

func TestAnOperatorCannotBlockASuperUserInAdvance(t *testing.T) {
	t.Parallel()
	n := start(t, "super.users=User:root;User:"+idOf("ann"))
	n.setPassword("operator", password)
	n.troupe("acl allow operator alter cluster")
	n.as("operator", "user block ann --in-advance")
	if !n.accepts(n.tokenOf("ann")) || n.accepts(n.Token("ann")) {
		t.Fatal("the block covers the super user, or not the namesake")
	}
	n.troupe("user block ann", "User:"+idOf("ann"))
	if n.accepts(n.tokenOf("ann")) {
		t.Error("the block of a super user does not apply")
	}
}

func TestABlockOutlastsApplyRestartAndRestore(t *testing.T) {
	t.Parallel()
	n, backups := start(t), t.TempDir()
	n.createTopics("orders")
	if !n.accepts(n.tokenOf("ann")) {
		t.Fatal("ann cannot log in")
	}
	n.troupe("user block ann --reason left")
	listed := n.troupe("user blocks --json")
	expect(t, n.run("topics:\n  - name: orders\n", "apply", "-f", "-", "--prune", "--scope", "*", "--yes",
		"--user", "root", "--password-file", file(t, password)))
	n.restart()
	n.troupe("user blocks --json", listed)
	n.troupe("backup create " + backups)

	restored := start(t)
	restored.troupe("restore " + backups + " --skip users,rules")
	restored.troupe("user blocks --json", listed)
	if restored.accepts(restored.Token(idOf("ann"))) || !restored.accepts(restored.tokenOf("bob")) {
		t.Error("the restored block does not apply")
	}
}

func TestEveryNodeKnowsTheNameAndAppliesTheBlock(t *testing.T) {
	t.Parallel()
	tokens := issuer.New(t)
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}},
		securedSettings(tokens.Keys)...)
	at := func(number int32) *node { return &node{Broker: c.Node(number), Issuer: tokens, t: t} }
	root := c.NewClient(t, byPassword("root", password), kgo.RetryTimeout(patience))
	_, err := kadm.NewClient(root).ListTopics(t.Context())
	must(t, err)
	// The name comes from node 3, and node 2 has only a connection with the ID.
	open := at(2).dial().sessionBy(oauth.Auth{Token: tokens.Token(idOf("ann"))}.AsMechanism())
	if !at(3).accepts(at(3).tokenOf("ann")) || !open() {
		t.Fatal("ann cannot log in")
	}
	wait.Until(t, patience, "node 1 knows the name", func() bool {
		return strings.Contains(at(1).troupe("acl test ann read topic orders", "failed"), "readable name")
	})
	began := time.Now()
	at(1).troupe("user block ann", "User:"+idOf("ann"))
	t.Logf("the command took %v", time.Since(began))
	if open() || at(3).accepts(at(3).tokenOf("ann")) {
		t.Error("a node serves ann after the command has ended")
	}
	c.Node(3).Kill()
	wait.Until(t, patience, "the command names node 3", func() bool {
		out := at(1).run("", "user", "block", "ann", "--user", "root", "--password-file", file(t, password))
		return strings.Contains(out, "the nodes [3] are down or cut off")
	})
}

func TestAMirrorCopiesAndLiftsBlocks(t *testing.T) {
	t.Parallel()
	primary, standby := start(t), start(t)
	primary.createTopics("orders")
	primary.troupe("user block ann --in-advance")
	standby.troupe("user block bob --in-advance")
	standby.troupe("mirror create main --from " + primary.Addr + " --from-config " + file(t,
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=root\nsasl.password="+password))
	wait.Until(t, patience, "the standby refuses ann", func() bool { return !standby.accepts(standby.tokenOf("ann")) })
	primary.troupe("user unblock ann")
	wait.Until(t, patience, "the standby accepts ann", func() bool { return standby.accepts(standby.tokenOf("ann")) })
	standby.troupe("user blocks", "bob", "!ann")
}

func TestABlockReachesAllThatItNames(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.setPassword("ann", password)
	service := claimsOf("service-account-billing")
	if !n.accepts(n.tokenOf("ann")) || !n.accepts(n.Sign(service)) {
		t.Fatal("a token is refused")
	}
	n.troupe("acl allow billing write topic orders", "warning: billing is the readable name of")
	wait.Until(t, patience, "the name is stored", func() bool {
		reply, err := blocks.Ask(t.Context(), n.root, protocol.BlockQuery{Find: "billing"})
		isStored := func(m protocol.BlockMatch) bool { return m.Source == "OAuth token" }
		return err == nil && slices.ContainsFunc(reply.Matches, isStored)
	})
	n.troupe("acl deny billing write topic orders", idOf("service-account-billing"), "failed")
	n.troupe("quota set --for-user billing --produce 1KiB", "rules go by the ID", "failed")
	n.troupe("acl deny ann write topic orders")
	n.troupe("user block ann@example.com", "the user ann has a password, and is not blocked")
	n.troupe("user block Ann", "User:ann", "!is not blocked")
	n.as("ann", "topic list", "is blocked", "failed")
	for given, want := range map[string]bool{password: true, "another": false} {
		if same, err := security.HasPassword(t.Context(), n.root, "ann", "SCRAM-SHA-512", given); same != want {
			t.Errorf("apply takes %q for the blocked user's password: %t, %v", given, same, err)
		}
	}
	n.troupe("user block billing")
	if n.accepts(n.Sign(service)) {
		t.Error("the service account is not blocked")
	}

	for _, id := range []string{"User:" + idOf("bob"), "User:root"} { // as a console reports them
		visitor := protocol.Visitor{Principal: id, Names: []string{"bob"}, Port: "SSO"}
		_, err := blocks.Check(t.Context(), n.root, visitor)
		must(t, err)
		n.troupe("user block bob", map[bool]string{true: "", false: "!"}[id == "User:root"]+"is not blocked")
		if n.accepts(n.Token(idOf("bob"))) {
			t.Error("the ID that a console has reported is not blocked")
		}
	}
}
