//go:build integration

package console

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// startProvider runs npm's oidc-provider for a console, and returns its issuer.
func startProvider(t *testing.T, consoleURL string, args ...string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	must(t, err)
	tools := filepath.Join(cache, "troupe-suites", "web")
	_, err = os.Stat(filepath.Join(tools, "node_modules", "oidc-provider"))
	broker.Need(t, err != nil, "install oidc-provider with .ci/web-tools")
	c := exec.CommandContext(t.Context(), "node",
		append([]string{"testdata/provider.js", tools, consoleURL}, args...)...)
	c.Stderr = t.Output()
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	t.Cleanup(func() { c.Wait() })
	issuer, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	return strings.TrimSpace(issuer)
}

func configFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "console.yaml")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// sharedConsole is a console with single sign-on below /kafka. Its host is another site than the
// provider's, so browsers apply SameSite as they do in production.
type sharedConsole struct {
	url, issuer, listen string
	log                 func() string
}

// startShared runs one. more continues the file, which ends within the section oidc.
func startShared(t *testing.T, more string, args ...string) sharedConsole {
	t.Helper()
	return newShared(t).start(t, more, args...)
}

// newShared starts only the provider.
func newShared(t *testing.T, providerArgs ...string) sharedConsole {
	t.Helper()
	ports, err := freeport.Find(1)
	must(t, err)
	s := sharedConsole{url: "http://" + strings.Replace(ports[0], "127.0.0.1", "localhost", 1) + "/kafka"}
	s.listen = ports[0]
	s.issuer = startProvider(t, s.url, providerArgs...)
	return s
}

func (s sharedConsole) start(t *testing.T, more string, args ...string) sharedConsole {
	t.Helper()
	file := configFile(t, fmt.Sprintf(`url: %s
roles: {viewer: {groups: [viewers]}, editor: {groups: [editors]}, administrator: {groups: [administrators]}}
oidc:
  issuer: %s
  client-id: troupe
  client-secret-file: %s
%s`, s.url, s.issuer, passwordFile(t, "console"), more))
	_, s.log = startAloneWithLog(t, append(args, "--listen", s.listen, "--config", file)...)
	return s
}

// entry returns a secured node as a line of the list of clusters.
func (n *node) entry(t *testing.T, name, more string) string {
	return fmt.Sprintf("  - {name: %s, bootstrap: %q, registry: %q, nats: %q, user: %s, password-file: %q, %s}\n",
		name, n.Addr, n.Registry, n.NATS, administrator, passwordFile(t, administrator), more)
}

// authorize logs in at the provider, and returns the callback without following it. tamper changes
// the address of the provider's page.
func (s sharedConsole) authorize(c *portClient, account string, tamper *strings.Replacer) string {
	c.t.Helper()
	provider := &portClient{c.t, s.issuer, c.http}
	next := tamper.Replace(c.begin("/oidc-login", "").Header.Get("Location"))
	for !strings.HasPrefix(next, s.url) {
		if next == "/form" {
			next += "?account=" + account
		}
		next = provider.begin(strings.TrimPrefix(next, s.issuer), "").Header.Get("Location")
		if next == "" {
			c.t.Fatal("the provider does not lead back to the console")
		}
	}
	return strings.TrimPrefix(next, s.url)
}

func (s sharedConsole) logIn(t *testing.T, account string) *portClient {
	t.Helper()
	c := newPortClient(t, s.url)
	c.send(s.authorize(c, account, strings.NewReplacer()), "")
	return c
}

func (s sharedConsole) expectLogged(t *testing.T, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(s.log()) {
			t.Errorf("the log lacks %s:\n%s", pattern, s.log())
		}
	}
}

func signIn(tab *browser.Tab, account string) int {
	tab.Follow("Log in with SSO")
	tab.Fill("account", account)
	return tab.Follow("Sign in")
}

func TestSingleSignOnInABrowser(t *testing.T) {
	prod, staging := startSecured(t, "log.retention.ms=-1"), startSecured(t)
	topicsFill(t, prod, "customers", 0)
	must(t, prod.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "customers", Value: []byte(`{"city":"Oslo","email":"private"}`),
		Timestamp: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}).FirstErr())
	s := startShared(t, "masks: [{topics: [customers], fields: [email]}]\nclusters:\n"+prod.entry(t, "production", "read-only: true")+
		staging.entry(t, "staging", "")+staging.entry(t, "payroll", "roles: {viewer: {groups: [accountants]}}"))
	tab := browser.Open(t, s.url)
	tab.Run(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"})
		return err
	}))
	tab.Visit("clusters/production/records?topic=customers")
	tab.Audit("sso-login")
	signIn(tab, "editor")
	tab.Expect("editor@example.com", "production", "Read-only", `"email": "[masked]"`, "2026-01-02 08:34:05.000 UTC+05:30")
	tab.ExpectNot("private", "./produce", "./users", "payroll")
	tab.Press("production")
	tab.Audit("sso-records")
	tab.Press("Local time")
	tab.Expect("2026-01-02 03:04:05.000 UTC")
	tab.Fill("from", "2026-01-02 03:05")
	tab.Navigate(chromedp.Evaluate[chromedp.Void](`document.querySelector("form.records-query").requestSubmit()`))
	tab.Expect("2026-01-02 03:04:05.000 UTC")

	tab.Visit("")
	tab.ExpectNot("payroll")
	tab.Audit("sso-clusters")
	tab.Follow("staging")
	tab.Visit("clusters/staging/create-topic")
	tab.Fill("name", "orders")
	tab.Follow("Continue")
	tab.Expect("Create topic on staging")
	tab.Audit("sso-confirmation")
	tab.Confirm()
	awaitTopic(t, staging.Kafka, "orders")
	tab.Press("staging")
	tab.Follow("production")
	tab.Follow("Topics")
	tab.ExpectNot("orders")

	tab.Press("Log out")
	tab.Expect("Sign out")
	tab.Follow("Sign out")
	if status := signIn(tab, "guest"); status != http.StatusForbidden {
		t.Errorf("a person without a role gets %d", status)
	}
	tab.Expect("guest@example.com has no role", "guests", "roles.editor.groups")
	tab.ExpectNot("accountants", "payroll")
	tab.Audit("sso-no-role")
	s.expectLogged(t, `client logged in" principal=OIDC:editor@example.com`, `user=guest@example.com err="no role`,
		`administration principal=OIDC:editor@example.com .*CLUSTER:staging change="Create topic orders.*role editor.*result=done`)
}

func TestLoginsThatDoNotFitAreRefusedAndLogoutEndsTheSession(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	n := startNode(t, nil, nil)
	s := startShared(t, "", "-b", n.Addr)
	c := newPortClient(t, s.url)
	for _, wrong := range [][3]string{{"state=", "state=x", "Wrong state"}, {"nonce=", "nonce=x", "Wrong nonce"}, {"challenge=", "challenge=x", "invalid_"}} {
		c.expect(http.StatusUnauthorized, wrong[2], s.authorize(c, "viewer", strings.NewReplacer(wrong[0], wrong[1])), "")
		c.expect(http.StatusUnauthorized, "Log in with SSO", "/topics", "")
	}
	callback := s.authorize(c, "viewer", strings.NewReplacer())
	newPortClient(t, s.url).expect(http.StatusUnauthorized, "Wrong state", callback, "")
	accepted := c.begin(callback, "").Cookies()
	session := accepted[len(accepted)-1]
	c.expect(http.StatusUnauthorized, "Wrong state", callback, "")

	topicsFill(t, n, "orders", 0)
	copied := newPortClient(t, s.url)
	tail := copied.begin("/records-tail?topic=orders&live=on", "", "Cookie", session.Name+"="+session.Value)
	c.expect(http.StatusForbidden, "other sites", "/logout", "a=b", "Sec-Fetch-Site", "cross-site")
	c.expect(http.StatusOK, "id_token_hint", "/logout", "a=b")
	if _, err := io.ReadAll(tail.Body); err != nil || tail.StatusCode != http.StatusOK || !session.HttpOnly {
		t.Errorf("the tail has status %d and ends with %v; the cookie is %v", tail.StatusCode, err, session)
	}
	copied.expect(http.StatusUnauthorized, "Log in with SSO", "/topics", "", "Cookie", session.Name+"="+session.Value)

	brief := startShared(t, "  session-lifetime: 1s", "-b", n.Addr)
	brief.logIn(t, "viewer").await(http.StatusUnauthorized)
	brief.expectLogged(t, "client logged in")
}

func TestBasePathAndHealthWithoutBrokers(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	address := startAlone(t, "-b", n.Addr, "--base-path", "tools/kafka/", "--name", "production", "--read-only")
	root := newPortClient(t, strings.TrimSuffix(address, "/tools/kafka"))
	root.expect(http.StatusOK, `<base href="/tools/kafka/">`, "/tools/kafka", "")
	root.expect(http.StatusOK, "Topics · production", "/tools/kafka/topics", "")
	root.expect(http.StatusOK, "", "/tools/kafka/static/page.js", "")
	root.expect(http.StatusForbidden, "read-only", "/tools/kafka/create-topic", "name=a")
	n.Kill()
	for _, path := range []string{"/healthz", "/tools/kafka/healthz"} {
		root.expect(http.StatusOK, "alive", path, "", "Host", "probe.test")
	}
}

func TestAPasswordOpensOnlyItsOwnCluster(t *testing.T) {
	t.Parallel()
	n := startSecuredWithoutBrowser(t)
	file := configFile(t, fmt.Sprintf("clusters: [{name: a, bootstrap: %q}, {name: b, bootstrap: %[1]q}]", n.Addr))
	c := newPortClient(t, startAlone(t, "--config", file))
	c.expect(http.StatusNotFound, "", "/clusters/", "")
	c.expect(http.StatusOK, "Choose a cluster", "/", "")
	c.expect(http.StatusForbidden, "--hosts", "/", "", "Host", "other.test")
	c.expect(http.StatusSeeOther, "", "/clusters/a/login", loginForm(administrator))
	c.expect(http.StatusOK, "Topics · a", "/clusters/a/topics", "")
	c.expect(http.StatusUnauthorized, "Log in · b", "/clusters/b/topics", "")

	withoutSignOn := configFile(t, "url: https://tools.test\nclusters:\n"+n.entry(t, "a", ""))
	for want, args := range map[string][]string{"serves this machine only": {withoutSignOn}, "--bootstrap belongs": {file, "-b", n.Addr}} {
		out, err := broker.Command(t, append([]string{"console", "--listen", "127.0.0.1:0", "--config"}, args...)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("want %q, got %v: %s", want, err, out)
		}
	}
}
