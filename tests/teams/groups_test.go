//go:build integration

package teams

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const groupFile = "acls:\n  - {principal: 'Group:ops', deny: read, topic: orders}\n"

// TestWithoutTheSettingEveryTokenMayBeAMember has a node that has lost the setting.
func TestWithoutTheSettingEveryTokenMayBeAMember(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.createTopics("news", "orders", "secret")
	n.troupe("acl allow * read topic news")
	n.troupe("acl allow * read topic orders")
	n.troupe("acl allow Group:ops read topic secret --principal")
	n.troupe("apply --yes -f " + file(t, groupFile))
	n.Kill()
	n.Args = append(n.Args, "--set", "sasl.oauthbearer.groups.claim.name=", "--set", "super.users=User:root;Group:ops")
	n.Start()
	const warning = "allow nobody, and deny every login with a token"
	n.troupe("apply --yes -f "+file(t, groupFile), warning)
	n.troupe("acl list", warning)
	n.troupe("export", warning, `principal: "Group:ops"`)
	n.troupe("acl test ann read topic orders --member-of sales", warning, "may be a member", "failed")
	n.troupe("doctor --json", "group-rules-unmatched", "Group:ops")
	token := n.Token("ann", "ops")
	wait.Until(t, patience, "a topic without a deny is read", func() bool { return n.mayRead(token, "news") })
	if n.mayRead(token, "orders") || n.mayRead(token, "secret") {
		t.Error("a member has escaped the deny, or the allow has matched")
	}
	n.AwaitLog("super.users accepts no group")
}

// TestTokensWhoseGroupsAreUnknownAreRefused is T3.
func TestTokensWhoseGroupsAreUnknownAreRefused(t *testing.T) {
	t.Parallel()
	n := start(t, "sasl.oauthbearer.groups.claim.name=realm.roles")
	n.createTopics("orders")
	n.troupe("acl allow Group:ops read topic orders --principal", "!warning")
	with := func(name string, value any) string {
		return n.Sign(map[string]any{"sub": "ann", "exp": time.Now().Add(time.Hour).Unix(), name: value})
	}
	roles := func(value any) string { return with("realm", map[string]any{"roles": value}) }
	most := append(slices.Repeat([]string{strings.Repeat("x", 256)}, 499), "ops")
	for _, token := range []string{roles("ops"), roles([]string{"/ops"}), with("realm.roles", "ops"), roles(most)} {
		if !n.mayRead(token, "orders") {
			t.Errorf("%.200s has no group", token)
		}
	}
	for _, token := range []string{with("groups", "ops"), roles(nil), roles([]string{"Ops", "ops ", "a/ops", "*"})} {
		if n.mayRead(token, "orders") {
			t.Errorf("%s has a group", token)
		}
	}
	for token, reason := range map[string]string{
		roles([]any{"ops", 1}):                                      "neither a text nor a list of texts",
		roles(map[string]any{"ops": 1}):                             "neither a text nor a list of texts",
		roles("interns,ops"):                                        "several groups in one text",
		roles(`["ops"]`):                                            "several groups in one text",
		roles(append(most, "one more")):                             "has 501 groups, and the limit is 500",
		roles(strings.Repeat("x", 257)):                             "257 bytes, and the limit is 256",
		with("_claim_names", map[string]any{"realm.roles": "src1"}): "too many groups",
	} {
		expect(t, n.dial().logIn(token), reason)
		if len(token) < 4000 {
			status, body := send(t, token, n.registry+"/subjects", "", "")
			expect(t, fmt.Sprint(status, body), "401", reason)
		}
	}
	expect(t, n.run("", "topic", "list", "--token-file", file(t, roles(7))), "neither a text", "failed")
	n.AwaitLog("realm.roles")
}

func TestUnsignedTokensGiveNoGroups(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn, "sasl.oauthbearer.jwks.endpoint.url=", "listener.name.plaintext.oauthbearer.sasl.jaas.config="+
		"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;", "safeguards.enable=false")
	n.createTopics("orders")
	n.troupe("acl allow Group:ops read topic orders --principal", "allow nobody")
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"sub":"ann","groups":["ops"],"exp":%d}`, time.Now().Add(time.Hour).Unix())
	if n.mayRead(encode([]byte(`{"alg":"none"}`))+"."+encode(claims)+".", "orders") {
		t.Error("an unsigned token has a group")
	}
}

func TestSettingsThatGroupsWouldNotObeyStopTheStart(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{
		"super.users=User:root;Group:ops":             "super.users accepts no group",
		"sasl.enabled.mechanisms=SCRAM-SHA-512":       "would have no effect",
		"sasl.oauthbearer.groups.claim.name=$.groups": "is a JSONPath",
		"sasl.oauthbearer.group.claim.name=groups":    "sasl.oauthbearer.groups.claim.name",
	} {
		n := newNode(t, claimOn, setting)
		if n.TryStart() == nil {
			t.Errorf("the node starts with %s", setting)
		}
		expect(t, n.Log(), want)
	}
}

// TestRightsFollowTheToken is T4.
func TestRightsFollowTheToken(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.createTopics("orders")
	n.troupe("acl allow Group:ops read topic orders --principal")

	w := n.dial()
	w.logIn(n.Token("ann", "ops"))
	session := w.request(fetchOf("orders", 1, 0)).(*kmsg.FetchResponse).SessionID
	w.logIn(n.Token("ann", "sales"))
	n.produce("orders")
	next := fetchOf("orders", 1, time.Second)
	next.Topics = nil
	next.SessionID = session
	next.SessionEpoch = 1
	got := w.request(next).(*kmsg.FetchResponse)
	if session == 0 || len(got.Topics) != 1 ||
		got.Topics[0].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("after it has left the group, the session %d gets %+v", session, got)
	}

	w = n.dial()
	w.logIn(n.Token("ann"))
	before := w.mayRead("orders")
	w.logIn(n.Token("ann", "ops"))
	if before || !w.mayRead("orders") {
		t.Error("joining a group has not changed the decision")
	}

	w = n.dial()
	w.logIn(n.Expiring(3*time.Second, "ann", "ops"))
	late := time.AfterFunc(3500*time.Millisecond, func() {
		n.root.Produce(t.Context(), &kgo.Record{Topic: "orders"}, nil)
	})
	defer late.Stop()
	if got := w.request(fetchOf("orders", 2, time.Hour)); got != nil {
		t.Errorf("a fetch that has outlasted its token gets %+v", got)
	}
}

// TestOtherLoginsHaveNoGroups is T5.
func TestOtherLoginsHaveNoGroups(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn, "delegation.token.secret.key=key")
	n.createTopics("orders")
	n.troupe("acl allow Group:ops read,write topic orders --principal")
	n.troupe("acl allow Group:ops create-tokens user job --principal")
	n.troupe("user add ops --new-password-file " + file(t, password))
	err := n.NewClient(t, byPassword("ops", password)).ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr()
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a password gives %v", err)
	}
	create := func(token, owner string) (kadm.DelegationToken, error) {
		return kadm.NewClient(n.NewClient(t, byToken(token))).CreateDelegationToken(t.Context(),
			kadm.CreateDelegationToken{Owner: &kadm.Principal{Type: "User", Name: owner}})
	}
	for _, owner := range []string{"", "ann"} {
		if _, err := create(n.Token("ann", "ops"), owner); !errors.Is(err, kerr.DelegationTokenRequestNotAllowed) {
			t.Errorf("a member's own delegation token gives %v", err)
		}
	}
	_, err = create(n.Token("ann"), "ann")
	must(t, err)
	token, err := create(n.Token("ann", "ops"), "job")
	must(t, err)
	properties := fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.jaas.config=ScramLoginModule required "+
		"username=%q password=%q tokenauth=true;", token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))
	expect(t, n.run("", "topic", "list", "--command-config", file(t, properties)), "!orders")
}

// TestCommandsKeepUsersAndGroupsApart is T6, and T11 for the audit log and exports.
func TestCommandsKeepUsersAndGroupsApart(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.createTopics("orders")
	for _, verb := range []string{"allow", "deny", "remove", "test"} {
		n.troupe("acl "+verb+" Group:ops read topic orders", "--principal", "failed")
	}
	for _, nobody := range []string{"Group:*", "group:ops", "Group:", "ops"} {
		n.troupe("acl deny "+nobody+" read topic orders --principal", "failed")
	}
	asUser := file(t, strings.Replace(groupFile, "principal", "user", 1))
	n.troupe("apply --dry-run -f "+asUser, "write principal", "User:Group:ops", "failed")
	n.troupe("apply --yes -f "+file(t, groupFile), "!warning", "!nobody")
	n.troupe("acl allow User:Group:ops read topic orders", "User:Group:ops")
	n.troupe("acl allow Group:sales all topic ord --prefix --principal")
	n.troupe("acl test ann read topic orders --member-of sales", "allow Group:sales all topic prefix ord")
	n.troupe("acl test ann read topic orders --member-of sales,ops", "deny Group:ops read topic orders", "failed")
	n.troupe("acl test Group:sales read topic orders --principal", "yes")
	n.troupe("acl test ann read topic orders", "--member-of", "failed")
	exported := n.troupe("export", `principal: "Group:ops"`, "User:Group:ops")
	_, rules, _ := strings.Cut(exported, "acls:")
	n.troupe("apply --check -f " + file(t, "acls:"+rules))
	n.troupe("doctor --json", "!group-rules-unmatched")

	if n.mayRead(n.Token("ann", "sales", "ops", "a\nlevel=ERROR"), "orders") ||
		!n.mayRead(n.Token("Group:ops"), "orders") {
		t.Error("the deny applies to the wrong login")
	}
	n.AwaitLog(`"access denied" principal=User:ann`, `rule="deny Group:ops read topic orders"`,
		`groups="a\nlevel=ERROR,ops,sales"`)
	n.troupe("acl remove Group:ops --principal", "deny", "!User:Group:ops")
}

// TestAQueueActsWithTheGroupsOfItsAuthor is T7.
func TestAQueueActsWithTheGroupsOfItsAuthor(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.troupe("queue create jobs")
	n.troupe("topic create dlq.own --config errors.deadletterqueue.group.enable=true")
	n.troupe("acl allow Group:ops all group jobs --principal")
	n.troupe("acl allow Group:ops read topic jobs --principal")
	n.troupe("acl allow Group:ops write topic dlq.own --principal")
	expires := time.Now().Add(3 * time.Second)
	member := n.NewClient(t, byToken(n.Expiring(time.Until(expires), "ann", "ops")))
	set := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "jobs",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.own")}}}}}
	response, err := set.RequestWith(t.Context(), member)
	must(t, err)
	must(t, kerr.ErrorForCode(response.Resources[0].ErrorCode))
	member.Close()
	time.Sleep(time.Until(expires))

	worker := n.NewClient(t, byPassword("root", password), kgo.ShareGroup("jobs"), kgo.ConsumeTopics("jobs"))
	reject := func() {
		n.produce("jobs")
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		worker.PollRecords(ctx, 1).Records()[0].Ack(kgo.AckReject)
		must(t, worker.FlushAcks(ctx))
	}
	letters := func() int64 {
		ends, err := kadm.NewClient(n.root).ListEndOffsets(t.Context(), "dlq.own")
		must(t, err)
		return ends["dlq.own"][0].Offset
	}
	reject()
	wait.Equal(t, patience, 1, letters)
	n.troupe("acl remove Group:ops write topic dlq.own --principal")
	reject()
	wait.Until(t, patience, "the letter is refused", func() bool {
		return strings.Contains(n.Log(), "may not write to the topic dlq.own")
	})
	if got := letters(); got != 1 {
		t.Errorf("there are %d letters", got)
	}
}

// TestBackupsAndMirrorsKeepGroupRulesAndWarn is the rest of T11.
func TestBackupsAndMirrorsKeepGroupRulesAndWarn(t *testing.T) {
	t.Parallel()
	source, store := start(t, claimOn), "file://"+t.TempDir()
	source.createTopics("orders")
	source.troupe("apply --yes -f " + file(t, groupFile))
	source.troupe("backup create " + store)
	restored := start(t)
	restored.troupe("restore "+store, "allow nobody")
	restored.troupe("acl list", "Group:ops")

	standby := start(t)
	standby.troupe("mirror create main --from " + source.Addr + " --from-config " + file(t, rootProperties))
	wait.Until(t, patience, "the mirror has copied the rule", func() bool {
		return strings.Contains(standby.troupe("acl list"), "Group:ops")
	})
	wait.Until(t, patience, "the mirror warns", func() bool {
		out := standby.run("", "mirror", "verify", "main", "--command-config", file(t, rootProperties))
		return strings.Contains(out, "allow nobody here")
	})
}

const rootProperties = "security.protocol=SASL_PLAINTEXT\nsasl.username=root\nsasl.password=" + password

func TestCommandsLogInWithTokens(t *testing.T) {
	t.Parallel()
	n := start(t, claimOn)
	n.createTopics("orders", "secret")
	n.registers(n.Token("root"), "orders", "key")
	n.troupe("acl allow Group:ops read topic orders --principal")
	token := n.Token("job", "ops")
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); id != "job" || secret != password || r.FormValue("scope") != "kafka" {
			http.Error(w, "invalid_client", http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600}`, token)
	}))
	defer endpoint.Close()
	credentials := []string{"--token-url", endpoint.URL, "--token-client", "job", "--token-scope", "kafka",
		"--token-secret-file"}
	for _, login := range [][]string{{"--token-file", file(t, token+"\r\n")}, append(credentials, file(t, password))} {
		expect(t, n.run("", append([]string{"topic", "list"}, login...)...), "orders", "!secret")
		overFile := append([]string{"topic", "list", "--command-config", file(t, rootProperties)}, login...)
		expect(t, n.run("", overFile...), "orders", "!secret")
		out, err := broker.Command(t, append([]string{"schema", "list", "--registry", n.registry}, login...)...).
			CombinedOutput()
		expect(t, fmt.Sprint(string(out), err), "orders-key")
	}
	for want, login := range map[string][]string{
		"no such file":   {"--token-file", "missing"},
		"two logins":     {"--token-file", file(t, token), "--user", "root"},
		"--token-client": {"--token-url", endpoint.URL},
	} {
		expect(t, n.run("", append([]string{"topic", "list"}, login...)...), want, "failed")
	}
}
