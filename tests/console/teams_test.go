//go:build integration

package console

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/tests/wait"
)

// teams are a node and a console that logs in as the person. The accounts walrus and zebra are
// editors, and each has the names that begin with its own.
type teams struct {
	sharedConsole
	*node
	t *testing.T
}

func startTeams(t *testing.T, tokenSeconds, more string) teams {
	s := teams{sharedConsole: newShared(t, tokenSeconds), t: t}
	s.node = startSecuredWithoutBrowser(t, "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url="+s.issuer+"/jwks", "sasl.oauthbearer.groups.claim.name=groups",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1")
	s.sharedConsole = s.start(t, "kafka-login: person\n"+more, "-b", s.Addr, "--registry", s.Registry,
		"--connect", "127.0.0.1:1")
	for _, team := range []string{"walrus", "zebra"} {
		s.setGroups(team, "editors,"+team)
		s.allow(team, kadm.NewACLs().Topics(team).Groups(team).TransactionalIDs(team).Operations(kadm.OpAll).
			ResourcePatternType(kadm.ACLPatternPrefixed))
		s.fill(team)
	}
	return s
}

func (s teams) allow(group string, rights *kadm.ACLBuilder) {
	_, err := s.Admin.CreateACLs(s.t.Context(), rights.Allow("Group:"+group))
	must(s.t, err)
}

// setGroups changes an account at the provider. Without groups, it is disabled.
func (s sharedConsole) setGroups(account, groups string) {
	query := url.Values{"id": {account}}
	if groups != "" {
		query.Set("groups", groups)
	}
	if r, err := http.Get(s.issuer + "/account?" + query.Encode()); err == nil {
		r.Body.Close()
	}
}

func (s teams) troupe(input string, args ...string) {
	c := broker.Command(s.t, append(args, "-b", s.Addr, "--user", administrator, "--password-file",
		passwordFile(s.t, administrator))...)
	c.Stdin = strings.NewReader(input)
	if out, err := c.CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %s", args, out)
	}
}

// fill gives a team a topic, a schema, a group with lag, a queue, a deleted topic and a
// transaction.
func (s teams) fill(team string) {
	t, topic := s.t, team+".orders"
	s.troupe("", "topic", "create", topic)
	s.troupe(fmt.Sprintf(`{"owner":%q,"email":"private"}`+"\n{}\n", team), "produce", topic)
	s.troupe(fmt.Sprintf(`{"type":"record","name":%q,"fields":[]}`, team),
		"schema", "register", topic+"-key", "-", "--registry", s.Registry)
	s.troupe("", "consume", topic, "--group", team+".billing", "--from", "start", "-n", "1")
	s.troupe("", "queue", "create", team+".jobs")
	s.troupe("job\n", "produce", team+".jobs")
	s.troupe("", "topic", "create", team+".old")
	s.troupe("record\n", "produce", team+".old")
	s.troupe("", "topic", "delete", team+".old")
	open := s.NewClient(t, loginOf(administrator), kgo.TransactionalID(team+".writer"))
	must(t, open.BeginTransaction())
	must(t, open.ProduceSync(t.Context(), &kgo.Record{Topic: team + ".jobs"}).FirstErr())
}

var (
	pageLink = regexp.MustCompile(`(?:href|data-[a-z]+|action)="\.(/[^"#]*)`)
	anyToken = regexp.MustCompile(`eyJ[\w-]+\.eyJ`)
)

// crawl returns every route, and the pages that they link to, by address.
func crawl(c *portClient) map[string]string {
	pages, visits, open := map[string]string{}, map[string]int{}, []string{}
	for path, kind := range console.Routes() {
		if kind != console.Session {
			open = append(open, path, path+"?id=1")
		}
	}
	for ; len(open) > 0; open = open[1:] {
		path, _, _ := strings.Cut(open[0], "?")
		_, isKnown := pages[open[0]]
		if kind, isRoute := console.Routes()[path]; isKnown || !isRoute || kind == console.Session ||
			visits[path] >= 12 || path == "/records-tail" {
			continue
		}
		visits[path]++
		_, pages[open[0]] = c.send(open[0], "")
		for _, link := range pageLink.FindAllStringSubmatch(pages[open[0]], -1) {
			open = append(open, strings.ReplaceAll(link[1], "&amp;", "&"))
		}
	}
	return pages
}

// TestPeopleOfTwoTeamsSeeOnlyTheirOwnNames is T8 and T10.
func TestPeopleOfTwoTeamsSeeOnlyTheirOwnNames(t *testing.T) {
	browser.Need(t)
	s := startTeams(t, "600", "masks: [{topics: [walrus.orders], fields: [email]}]")
	// The overview, its graphs and its checks need this right, and must still hide the other team.
	s.allow("zebra", kadm.NewACLs().Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs).
		ResourcePatternType(kadm.ACLPatternLiteral))
	tab := browser.Open(t, s.url)
	for team, other := range map[string]string{"walrus": "zebra", "zebra": "walrus"} {
		tab.Visit("topics")
		signIn(tab, team)
		tab.Expect(team+".orders", team+".jobs")
		tab.ExpectNot(other, "./connectors")
		tab.Audit("teams-" + team)
		tab.Visit("create-topic")
		tab.Fill("name", team+".new")
		tab.Follow("Continue")
		tab.Confirm()
		awaitTopic(t, s.Kafka, team+".new")
		tab.Visit("records?topic=" + team + ".orders")
		tab.Expect(`"owner": "`+team, map[string]string{"walrus": "[masked]", "zebra": "private"}[team])
		for _, page := range []string{"", "groups", "queues", "schemas", "transactions", "deleted-topics", "usage"} {
			tab.Visit(page)
			tab.ExpectNot(other)
		}
		tab.Press("Log out")
		tab.Expect("Sign out")
		tab.Follow("Sign out")

		c := s.logIn(t, team)
		pages, all := crawl(c), ""
		for address, page := range pages {
			all += page
			if at := strings.Index(page, other); at >= 0 || anyToken.MatchString(page) {
				t.Errorf("%s shows %s another name or a token: %.300s", address, team, page[max(at-150, 0):])
			}
		}
		t.Logf("%s has seen %d pages", team, len(pages))
		for _, own := range []string{".orders-key", ".billing", ".jobs", ".old", ".writer"} {
			if !strings.Contains(all, team+own) {
				t.Errorf("no page shows %s", team+own)
			}
		}
		expectNoHint(c, other)
		c.expect(http.StatusForbidden, "role administrator", "/connectors", "")
		c.expect(http.StatusForbidden, "role administrator", "/connector-pause", "name=a")
		if _, page := c.send("/logout", "a=b"); anyToken.MatchString(page) {
			t.Errorf("the logout has a token: %s", page)
		}
	}
	s.AwaitLog(`rule="allow Group:zebra all topic prefix zebra"`, "administration principal=User:zebra")
	if logs := s.Log() + s.log(); anyToken.MatchString(logs) {
		t.Errorf("the logs have a token:\n%s", logs)
	}
}

// expectNoHint checks that a guess at a name of the other team gets the same as a wrong guess.
func expectNoHint(c *portClient, other string) {
	for path, kind := range console.Routes() {
		for _, suffix := range []string{".orders", ".billing", ".orders-key", ".jobs", ".writer"} {
			ask := func(team string) string {
				name := team + suffix
				status, page := c.send(path+"?"+url.Values{"name": {name}, "topic": {name}, "group": {name},
					"id": {name}, "subject": {name}, "partition": {"0"}, "offset": {"0"}}.Encode(), "")
				return fmt.Sprint(status, strings.Contains(page, "owner"), strings.Count(page, team))
			}
			if kind != console.Session && ask(other) != ask("absent") {
				c.t.Errorf("%s for %s: %s, and for a missing name %s", path, other+suffix, ask(other), ask("absent"))
			}
		}
	}
}

// TestPeopleKeepMasksOfOriginsThatTheyCannotLookUp is T10.
func TestPeopleKeepMasksOfOriginsThatTheyCannotLookUp(t *testing.T) {
	t.Parallel()
	s := startTeams(t, "600", "masks: [{topics: [walrus.orders], fields: [email]}]")
	s.troupe("", "topic", "create", "copy", "--config", "origin.topics=walrus.orders")
	s.troupe(`{"email":"private"}`+"\n", "produce", "copy")
	s.allow("zebra", kadm.NewACLs().Topics("copy").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	s.logIn(t, "zebra").expect(http.StatusOK, "[masked]", "/records-export?topic=copy", "")
	s.logIn(t, "zebra").expect(http.StatusOK, "Groups that you may not see", "/delete-topic?topic=zebra.orders", "")
	s.setGroups("zebra", "viewers,zebra")
	s.logIn(t, "zebra").expect(http.StatusForbidden, "role editor", "/delete-topic?topic=zebra.orders", "")
	s.logIn(t, "administrator").expect(http.StatusForbidden, "DESCRIBE on the cluster", "/connectors", "")
}

// TestPeopleKeepTheirSessionsOnlyWhileTheProviderRefreshesThem is T9.
func TestPeopleKeepTheirSessionsOnlyWhileTheProviderRefreshesThem(t *testing.T) {
	t.Parallel()
	s := startTeams(t, "6", "")
	c := s.logIn(t, "zebra")
	tail := c.begin("/records-tail?topic=zebra.orders&live=on", "")
	for end := time.Now().Add(13 * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		c.expect(http.StatusOK, "zebra.orders", "/topics", "")
		c.expect(http.StatusOK, "zebra.orders-key", "/schemas", "")
	}
	s.troupe("after-two-tokens\n", "produce", "zebra.orders")
	time.Sleep(2 * time.Second)
	s.setGroups("zebra", "viewers,walrus")
	if seen, err := io.ReadAll(tail.Body); err != nil || !strings.Contains(string(seen), "after-two-tokens") {
		t.Errorf("the tail ends with %v after %s", err, seen)
	}
	_, page := c.send("/topics", "")
	if strings.Contains(page, "zebra.orders") || !strings.Contains(page, "walrus.orders") {
		t.Errorf("after a change of teams: %s", page)
	}
	c.expect(http.StatusForbidden, "role editor", "/create-topic", "")
	s.setGroups("zebra", "")
	c.await(http.StatusUnauthorized)
	s.expectLogged(t, `user=zebra@example.com err="the session ends: .*invalid_grant`)
	if anyToken.MatchString(s.log()) {
		t.Errorf("the log has a token: %s", s.log())
	}
}

func TestPeopleWithAServiceUserLoseTheirRolesAtARefresh(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	s := newShared(t, "600").start(t, "  refresh-interval: 1s", "-b", n.Addr)
	demoted, disabled := s.logIn(t, "editor"), s.logIn(t, "viewer")
	demoted.expect(http.StatusOK, "", "/create-topic", "")
	s.setGroups("editor", "viewers")
	s.setGroups("viewer", "")
	time.Sleep(1100 * time.Millisecond)
	disabled.expect(http.StatusUnauthorized, "Log in with SSO", "/topics", "") // not one more page
	demoted.expect(http.StatusForbidden, "role editor", "/create-topic", "")
	demoted.expect(http.StatusOK, "", "/topics", "")
	s.setGroups("editor", "nobodies")
	time.Sleep(1100 * time.Millisecond)
	demoted.expect(http.StatusForbidden, "Log out", "/topics", "")

	plain := startShared(t, "  refresh-interval: 5m", "-b", n.Addr)
	c := newPortClient(t, plain.url)
	c.expect(http.StatusUnauthorized, "no refresh token", plain.authorize(c, "viewer", strings.NewReplacer()), "")
}

func TestPeopleNeverGetAnotherLoginThanTheirToken(t *testing.T) {
	t.Parallel()
	open := startNode(t, nil, nil)
	s := newShared(t, "600").start(t, "kafka-login: person", "-b", open.Addr)
	s.logIn(t, "editor").expect(http.StatusServiceUnavailable, "OAUTHBEARER", "/topics", "")

	s = newShared(t, "600")
	n := startSecuredWithoutBrowser(t, "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url="+s.issuer+"/jwks", "sasl.oauthbearer.expected.audience=other")
	c := s.start(t, "kafka-login: person", "-b", n.Addr).logIn(t, "editor")
	wait.Until(t, time.Minute, "the page explains the refusal", func() bool {
		_, page := c.send("/topics", "")
		return strings.Contains(page, "issuer and audience")
	})

	file := configFile(t, "url: https://tools.test\nkafka-login: person\nroles: {default: viewer}\n"+
		"oidc: {issuer: '"+s.issuer+"', client-id: troupe}")
	for want, args := range map[string][]string{
		"no login of its own": {"--user", administrator, "--password-file", passwordFile(t, administrator)},
		"takes no tokens":     {"--nats", n.NATS},
		"address with https":  {"--tls", "--registry", "http://registry.test"},
	} {
		args = append([]string{"console", "--listen", "127.0.0.1:0", "--config", file, "-b", n.Addr}, args...)
		if out, err := broker.Command(t, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("want %q, got %v: %s", want, err, out)
		}
	}
}
