//go:build integration

package console

import (
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// portClient is a browser without a window. It keeps cookies, and follows no redirect.
type portClient struct {
	t    *testing.T
	base string
	http http.Client
}

func newPortClient(t *testing.T, base string) *portClient {
	jar, _ := cookiejar.New(nil)
	return &portClient{t, base, http.Client{Jar: jar, Timeout: time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

// begin sends a request, which is a POST if it has a form. headers are names and values in turn.
func (c *portClient) begin(address, form string, headers ...string) *http.Response {
	c.t.Helper()
	q, err := http.NewRequest(map[bool]string{true: "GET", false: "POST"}[form == ""], c.base+address, strings.NewReader(form))
	must(c.t, err)
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for pair := range slices.Chunk(headers, 2) {
		q.Header.Set(pair[0], pair[1])
	}
	q.Host = q.Header.Get("Host")
	r, err := c.http.Do(q)
	must(c.t, err)
	c.t.Cleanup(func() { r.Body.Close() })
	return r
}

func (c *portClient) send(address, form string, headers ...string) (status int, body string) {
	c.t.Helper()
	r := c.begin(address, form, headers...)
	all, _ := io.ReadAll(r.Body) // the server may close the connection of a large form
	return r.StatusCode, string(all)
}

func (c *portClient) expect(status int, text, address, form string, headers ...string) {
	c.t.Helper()
	got, body := c.send(address, form, headers...)
	if got != status || !strings.Contains(body, text) || strings.Contains(body, passwordOf("")) {
		c.t.Errorf("%s %.40q %q: want %d with %q and no password, got %d:\n%.3000s", address, form, headers, status, text, got, body)
	}
}

// await waits until the first page has a status.
func (c *portClient) await(status int) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		got, body := c.send("/", "")
		if got == status {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("want %d, got %d:\n%.3000s", status, got, body)
		}
	}
}

func loginForm(user string) string {
	return url.Values{"user": {user}, "password": {passwordOf(user)}}.Encode()
}

func (c *portClient) logIn(user string) *portClient {
	c.t.Helper()
	c.expect(http.StatusSeeOther, "", "/login", loginForm(user))
	return c
}

func startSecuredWithoutBrowser(t *testing.T, settings ...string) *node {
	return startNode(t, []kgo.Opt{loginOf(administrator)}, append(securedSettings(), settings...))
}

func TestEveryRouteRefusesStrangersOtherSitesAndLargeForms(t *testing.T) {
	t.Parallel()
	n := startSecuredWithoutBrowser(t)
	stranger, admin := newPortClient(t, n.Console), newPortClient(t, n.Console).logIn(administrator)
	for path, kind := range console.Routes() {
		admin.expect(http.StatusForbidden, "other sites", path, "a=b", "Sec-Fetch-Site", "same-site")
		admin.expect(http.StatusForbidden, "other sites", path, "a=b", "Origin", "http://localhost:1")
		admin.expect(http.StatusForbidden, "other sites", path, "a=b", "Origin", "http://other.test", "X-Forwarded-Host", "kafka.test")
		stranger.expect(http.StatusForbidden, "console.hosts", path, "", "Host", "rebound.test")
		stranger.expect(http.StatusForbidden, "console.hosts", path, "", "X-Forwarded-For", "192.0.2.1")
		if kind != console.Session {
			stranger.expect(http.StatusUnauthorized, "Log in", path, "")
			stranger.expect(http.StatusUnauthorized, "Log in", path, "a=b")
		}
		if kind == console.Action {
			admin.expect(http.StatusRequestEntityTooLarge, "", path, strings.Repeat("a", web.BodyMax+1))
		}
	}
	stranger.expect(http.StatusBadRequest, "too large", "/login", strings.Repeat("a", 20_000))
	admin.expect(http.StatusSeeOther, "", "/logout", "")
	admin.await(http.StatusOK) // a GET has changed nothing

	stranger.expect(http.StatusOK, "troupe_topics", "/metrics", "", "Host", "prometheus.test")
	stranger.expect(http.StatusOK, "alive", "/healthz", "", "Host", "probe.test")
	stranger.expect(http.StatusMethodNotAllowed, "", "/metrics", "a=b")
	stranger.expect(http.StatusNotFound, "", "/debug/pprof/", "")
}

func TestNoInputMakesTheConsoleConnect(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	var connected atomic.Bool
	go func() {
		if _, err := l.Accept(); err == nil {
			connected.Store(true)
		}
	}()
	c := newPortClient(t, startNode(t, nil, nil).Console)
	for _, address := range []string{l.Addr().String(), "http://" + l.Addr().String()} {
		values := url.Values{}
		for _, name := range strings.Fields("name topic id group subject stream node host url registry nats bootstrap next to") {
			values.Set(name, address)
		}
		for path, kind := range console.Routes() {
			c.begin(path+"?"+values.Encode(), "").Body.Close()
			if kind == console.Action {
				c.send(path, values.Encode())
			}
		}
	}
	if connected.Load() {
		t.Error("the console has connected to an address from its input")
	}
}

func TestSessionsEndWithTheirPasswordsAndFailuresAreAudited(t *testing.T) {
	n := startSecuredWithoutBrowser(t, "connection.failed.authentication.delay.ms=0", "console.hosts=kafka.test")
	n.addUser(t, "ann")
	n.addUser(t, "bob")
	ann, bob := newPortClient(t, n.Console).logIn("ann"), newPortClient(t, n.Console).logIn("bob")
	ann.await(http.StatusOK)
	n.setPassword(t, "ann", "another")
	ann.await(http.StatusUnauthorized)
	for range 5 {
		ann.expect(http.StatusUnauthorized, "is wrong", "/login", loginForm("ann"))
	}
	for i := 0; ; i++ { // a slow machine is allowed another attempt
		if status, _ := ann.send("/login", loginForm("ann")); status == http.StatusTooManyRequests {
			break
		} else if i == 5 {
			t.Fatal("failures are not throttled")
		}
	}
	bob.await(http.StatusOK)
	_, err := n.Admin.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "bob", Mechanism: kadm.ScramSha512}}, nil)
	must(t, err)
	bob.await(http.StatusUnauthorized)

	cookies := bob.begin("/login", loginForm(administrator), "Host", "kafka.test", "X-Forwarded-Proto", "https").Cookies()
	if len(cookies) != 2 || !cookies[0].HttpOnly || !cookies[0].Secure || cookies[0].SameSite != http.SameSiteLaxMode {
		t.Fatalf("the cookies are %v", cookies)
	}
	stolen := []string{"Host", "kafka.test", "Cookie", cookies[0].Name + "=" + cookies[0].Value, "X-Forwarded-Proto", "https"}
	ann.expect(http.StatusUnauthorized, "Log in", "/", "", stolen[:4]...)
	ann.expect(http.StatusOK, administrator, "/", "", stolen...)
	ann.expect(http.StatusSeeOther, "", "/logout", "a=b", stolen...)
	ann.expect(http.StatusUnauthorized, "Log in", "/", "", stolen...)

	n.AwaitLog("listener=CONSOLE", "wrong user or password")
	isFailure := func(line string) bool {
		return strings.Contains(line, "listener=CONSOLE") && strings.Contains(line, "wrong user or password")
	}
	if log := n.Log(); !slices.ContainsFunc(strings.Split(log, "\n"), isFailure) || strings.Contains(log, passwordOf("")) ||
		strings.Contains(log, cookies[0].Value) {
		t.Error("the log lacks the failure, or has a secret")
	}
}

func TestTheConsoleWorksBehindAProxyBelowAPath(t *testing.T) {
	t.Parallel()
	n := startSecured(t, "console.hosts=kafka.test")
	target, err := url.Parse(n.Console)
	must(t, err)
	proxy := httptest.NewServer(http.StripPrefix("/tools/kafka", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.SetXForwarded()
	}}))
	defer proxy.Close()
	newPortClient(t, proxy.URL).expect(http.StatusForbidden, "console.hosts", "/tools/kafka/", "")
	n.Console = strings.Replace(proxy.URL, "127.0.0.1", "kafka.test", 1) + "/tools/kafka"
	tab := n.openAs(t, administrator)
	tab.Expect("Overview")
	tab.Follow("Log out")
	tab.Expect("Password")
}

func TestTheConsoleWorksAtAPrefixWithoutFinalSlash(t *testing.T) {
	t.Parallel()
	var target *url.URL
	// The proxy drops the port from Host, and reports no prefix.
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = "kafka.test"
		if rest, has := strings.CutPrefix(r.In.URL.Path, "/replaced"); has {
			r.Out.URL.Path = "/" + rest
		}
	}}
	mux := http.NewServeMux()
	for prefix, handler := range map[string]http.Handler{"/kept": forward, "/replaced": forward, "/removed": http.StripPrefix("/removed", forward)} {
		mux.Handle(prefix, handler)
		mux.Handle(prefix+"/", handler)
	}
	// A browser may ask for the style sheet ahead of the script that adds the slash. It asks again
	// afterwards, but logs a wrong type in the first answer as a breach of security.
	mux.HandleFunc("/static/console.css", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/css")
		w.WriteHeader(http.StatusNotFound)
	})
	proxy := httptest.NewUnstartedServer(mux)
	defer proxy.Close()
	site := "http://" + strings.Replace(proxy.Listener.Addr().String(), "127.0.0.1", "kafka.test", 1)
	n := startSecured(t, "console.hosts="+site+",other.test/kept")
	target, err := url.Parse(n.Console)
	must(t, err)
	proxy.Start()
	for _, prefix := range []string{"/kept", "/replaced", "/removed"} {
		tab := browser.Open(t, site)
		tab.Visit(prefix[1:])
		var rules int
		tab.Call(&rules, "() => document.styleSheets[0]?.cssRules.length ?? 0")
		if rules == 0 {
			t.Errorf("the first page at %s has no style", prefix)
		}
		tab.Fill("user", administrator, "password", passwordOf(administrator))
		tab.Follow("Log in")
		tab.Follow("Topics")
		tab.Expect("Create topic")
	}
}

func TestANodeThatStartsSaysSo(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Find(2)
	must(t, err)
	b := broker.New(t, t.TempDir(), "--http", ports[0], "--cluster", ports[1], "--node-id", "1", "--bootstrap-expect", "2",
		"--set", "cluster.secret="+broker.Secret)
	b.Begin()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if r, err := http.Get("http://" + ports[0]); err == nil {
			r.Body.Close()
			break
		}
	}
	c := newPortClient(t, "http://"+ports[0])
	c.await(http.StatusServiceUnavailable)
	c.expect(http.StatusServiceUnavailable, "the node is not ready", "/", "")
}

func TestTheConsoleCanBeSwitchedOff(t *testing.T) {
	t.Parallel()
	newPortClient(t, startNode(t, nil, []string{"console.enabled=false"}).Console).expect(http.StatusNotFound, "", "/", "")
}

func TestAConsoleAloneLetsInTheUsersOfItsCluster(t *testing.T) {
	t.Parallel()
	n := startSecuredWithoutBrowser(t)
	n.addUser(t, "ann")
	n.Kill()
	c := newPortClient(t, startAlone(t, "-b", n.Addr))
	c.expect(http.StatusServiceUnavailable, "no broker answers at "+n.Addr, "/", "")
	n.Start()
	c.await(http.StatusUnauthorized)
	c.expect(http.StatusUnauthorized, "is wrong", "/login", loginForm("nobody"))
	c.logIn("ann").expect(http.StatusOK, `title="ann"`, "/", "")
	n.setPassword(t, "ann", "another")
	c.await(http.StatusUnauthorized)

	own := []string{"-b", n.Addr, "--user", administrator, "--password-file", passwordFile(t, administrator)}
	c = newPortClient(t, startAlone(t, own...))
	c.expect(http.StatusOK, `title="admin"`, "/", "")
	c.expect(http.StatusForbidden, "own login", "/", "", "X-Forwarded-For", "192.0.2.1")
	for _, flags := range [][]string{own, {"-b", n.Addr, "--registry", "http://ann:secret@" + n.HTTP},
		{"-b", n.Addr, "--nats", "token@" + n.NATS}} {
		args := append([]string{"console", "--listen", "127.0.0.1:0", "--hosts", "kafka.test"}, flags...)
		out, err := broker.Command(t, args...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "this machine only") {
			t.Errorf("%q with --hosts: %v: %s", flags, err, out)
		}
	}
}

func TestAConsoleAloneNeedsNoLoginIfItsClusterHasNone(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	c := newPortClient(t, startAlone(t, "-b", n.Addr, "--registry", n.Registry, "--nats", n.NATS, "--hosts", "kafka.test"))
	c.expect(http.StatusOK, "Overview", "/", "")
	c.expect(http.StatusOK, "Overview", "/", "", "Host", "kafka.test")
	c.expect(http.StatusForbidden, "--hosts", "/", "", "Host", "rebound.test")
}
