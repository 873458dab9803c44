package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/login"
)

// testPort is a port with access rules, at which every user name logs in. admin is a super user.
type testPort struct {
	*Port
	t      *testing.T
	store  *lockedStore
	image  atomic.Pointer[image.Image]
	quotas testQuotas
	log    bytes.Buffer
}

// lockedStore lets requests run at the same time. before is called in each read.
type lockedStore struct {
	listStore
	mu     sync.Mutex
	before func(context.Context)
}

func (s *lockedStore) Current(ctx context.Context) (*catalog.Catalog, error) {
	s.before(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listStore.Current(ctx)
}

// testQuotas limits the user anna.
type testQuotas struct {
	wait time.Duration
	used Usage
}

func (q *testQuotas) Limits(principal string) bool { return principal == "User:anna" }

func (q *testQuotas) Charge(_ string, used Usage, _ bool) time.Duration {
	q.used = used
	return q.wait
}

func newTestPort(t *testing.T, change func(*PortOptions)) *testPort {
	rules := subjects.Rules{Parser: parse.NewCache(1 << 20)}
	p := &testPort{t: t, store: &lockedStore{listStore: listStore{rules: rules, editor: catalog.Empty().Edit()}}}
	p.store.before = func(context.Context) {}
	p.image.Store(image.Empty())
	log := slog.New(slog.NewTextHandler(&p.log, nil))
	settings := setting.NewValues(map[string]string{"authorizer.class.name": "acl", "super.users": "User:admin"})
	o := PortOptions{Routes: Options{Store: p.store, Rules: rules, ClusterID: func() string { return "c" }},
		Login: func(r *http.Request, _ func() error) (*login.Login, error) {
			return &login.Login{Principal: "User:" + r.Header.Get("User")}, nil
		},
		Policy: access.NewPolicy(setting.Layers{Static: settings}), Image: p.image.Load, Audit: audit.New(log), Quotas: &p.quotas,
		Hold: func(*http.Request) func() { return func() {} }, RequestsMax: 8, Log: log}
	if change != nil {
		change(&o)
	}
	t.Cleanup(o.Audit.Flush)
	p.Port = NewPort(o)
	return p
}

// setRights replaces all rules by ones for a user, such as "write orders", "alter cluster" or
// "read common-*" for a prefix.
func (p *testPort) setRights(user string, rights ...string) {
	var records []message.MetadataRecord
	for _, right := range rights {
		word, name, _ := strings.Cut(right, " ")
		rule := message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: name,
			Principal: "User:" + user, Host: "*", Permission: kmsg.ACLPermissionTypeAllow}
		rule.Operation, _ = kmsg.ParseACLOperation(word)
		if prefix, ok := strings.CutSuffix(name, "*"); ok {
			rule.Pattern = kmsg.ACLResourcePatternTypePrefixed
			rule.Name = prefix
		}
		if name == "cluster" {
			rule.ResourceType = kmsg.ACLResourceTypeCluster
			rule.Name = message.ClusterResource
		}
		records = append(records, &message.ACLRecord{ACL: rule})
	}
	img, _, err := image.Empty().Apply(p.image.Load().Index+1, records...)
	if err != nil {
		p.t.Fatal(err)
	}
	p.image.Store(img)
}

// newRequest returns the request of a line "METHOD PATH [BODY]".
func newRequest(user, line string) *http.Request {
	fields := strings.SplitN(line+" ", " ", 3)
	r := httptest.NewRequest(fields[0], "http://localhost"+fields[1], strings.NewReader(fields[2]))
	r.Header.Set("User", user)
	r.Header.Set("Content-Type", mediaType)
	return r
}

func (p *testPort) record(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w
}

// expect sends a request, and returns the body of the response.
func (p *testPort) expect(status int, user, line string) string {
	p.t.Helper()
	w := p.record(newRequest(user, line))
	if w.Code != status {
		p.t.Errorf("%s: %.200s: want %d, got %d %.200s", user, line, status, w.Code, w.Body)
	}
	return w.Body.String()
}

// enum returns the body for an Avro enum. Those with a higher count are compatible.
func enum(name string, count int) string {
	symbols := strings.Join([]string{`\"A\"`, `\"B\"`, `\"C\"`}[:count], ",")
	return fmt.Sprintf(`{"schema":"{\"type\":\"enum\",\"name\":\"%s\",\"symbols\":[%s]}"}`, name, symbols)
}

// portWithSecret has the subject cards-value with settings. Its schema has id 1, and its GUID is
// returned.
func portWithSecret(t *testing.T) (p *testPort, guid string) {
	p = newTestPort(t, nil)
	p.expect(200, "admin", "POST /subjects/cards-value/versions "+enum("Secret", 1))
	p.expect(200, "admin", `PUT /config/cards-value {"compatibility":"BACKWARD"}`)
	p.expect(200, "admin", `PUT /mode/cards-value {"mode":"READWRITE"}`)
	return p, p.store.editor.Catalog().Latest("cards-value").GUID.String()
}

// TestRightsOfEveryRoute sends each request with all rights, with just those that it needs, and
// with all others.
func TestRightsOfEveryRoute(t *testing.T) {
	const read = "describe cards"
	needs := map[string][]string{
		"GET /schemas/ids/1": {read}, "GET /schemas/ids/1/schema": {read}, "GET /schemas/ids/1/subjects": {read},
		"GET /schemas/ids/1/versions": {read}, "GET /schemas/guids/GUID": {read}, "GET /schemas/guids/GUID/ids": {read},
		"GET /subjects/cards-value/metadata": {read}, "GET /subjects/cards-value/versions": {read},
		"GET /subjects/cards-value/versions/1": {read}, "GET /subjects/cards-value/versions/latest/schema": {read},
		"GET /subjects/cards-value/versions/1/referencedby": {read}, "GET /config/cards-value": {read}, "GET /mode/cards-value": {read},
		"POST /subjects/cards-value " + enum("Secret", 1):                          {read},
		"POST /subjects/cards-value/versions " + enum("Secret", 1):                 {read},
		"POST /compatibility/subjects/cards-value/versions " + enum("Secret", 2):   {read},
		"POST /compatibility/subjects/cards-value/versions/1 " + enum("Secret", 2): {read},
		"POST /subjects/cards-value/versions " + enum("Secret", 2):                 {"write cards"},
		"POST /subjects/:.test:cards-key/versions " + enum("Key", 1):               {"write cards"},
		"POST /contexts/.test/subjects/cards-Key/versions " + enum("Key", 1):       {"write cards"},
		`POST /subjects/a-value/versions {"schema":"[\"Secret\"]","references":[{"name":"Secret","subject":"cards-value","version":1}]}`: {
			"write a", read},
		"DELETE /subjects/cards-value": {"delete cards"}, "DELETE /subjects/cards-value/versions/1": {"delete cards"},
		`PUT /config/cards-value {"compatibility":"NONE"}`: {"alterconfigs cards"}, "DELETE /config/cards-value": {"alterconfigs cards"},
		`PUT /mode/cards-value {"mode":"READONLY"}`: {"alterconfigs cards"}, "DELETE /mode/cards-value": {"alterconfigs cards"},
		`PUT /config/a-value {"alias":"cards-value"}`: {"alterconfigs a", read},
		`PUT /config {"compatibility":"NONE"}`:        {"alterconfigs cluster"}, "DELETE /config": {"alterconfigs cluster"},
		`PUT /mode {"mode":"READONLY"}`: {"alterconfigs cluster"}, "DELETE /mode": {"alterconfigs cluster"},
		`PUT /config/:.test: {"compatibility":"NONE"}`:     {"alterconfigs cluster"},
		`PUT /config/:.__GLOBAL: {"compatibility":"NONE"}`: {"alterconfigs cluster"},
		`PUT /mode/a-value {"mode":"import"}`:              {"alter cluster"},
		"DELETE /contexts/.empty":                          {"alterconfigs cluster"},
		// These show only what the user may read.
		"GET /schemas": nil, "GET /subjects": nil, "GET /contexts": nil, "GET /config": nil, "GET /mode": nil, "GET /schemas/types": nil,
		"GET /associations/resources/a": nil, "GET /associations/resources/a/b": nil, "GET /v1/metadata/id": nil,
		"GET /v1/metadata/version": nil, "GET /": nil, "POST /": nil,
	}
	untested := routeTable()
	for line, rights := range needs {
		try := func(status int, user string, rights ...string) {
			p, guid := portWithSecret(t)
			p.setRights(user, rights...)
			before := len(p.store.records)
			body := p.expect(status, user, strings.Replace(line, "GUID", guid, 1))
			isRefused := len(p.store.records) == before && strings.Contains(body, `"error_code":40301`)
			reveals := strings.Contains(body, "Secret") || strings.Contains(body, "cards") && !strings.Contains(line, "cards")
			if status == 403 && (!isRefused || reveals) || user == "nobody" && reveals {
				t.Errorf("%s with %q: %s", line, rights, body)
			}
		}
		success := 200
		if strings.HasPrefix(line, "DELETE /contexts") {
			success = 204
		}
		try(success, "admin")
		try(success, "bob", rights...)
		if rights == nil {
			try(200, "nobody")
		}
		for _, lacking := range rights {
			try(403, "bob", otherRights(lacking)...)
			try(403, "nobody")
		}
		r := newRequest("", line)
		path := strings.FieldsFunc(r.URL.Path, func(r rune) bool { return r == '/' })
		untested = slices.DeleteFunc(untested, func(one route) bool {
			return one.method == r.Method && slices.EqualFunc(one.path, path, func(want, got string) bool { return want == got || want == "{}" })
		})
	}
	for _, r := range untested {
		t.Errorf("add the route %s %s", r.method, r.path)
	}
}

// otherRights returns the rights that do not imply one.
func otherRights(lacking string) (all []string) {
	for _, name := range []string{"a", "cards", "card", "cards-value", "cluster"} {
		for _, op := range []string{"describe", "read", "write", "delete", "alter", "alterconfigs", "describeconfigs"} {
			implies := lacking == "describe "+name && !strings.HasSuffix(op, "configs")
			if right := op + " " + name; right != lacking && !implies {
				all = append(all, right)
			}
		}
	}
	return all
}

func TestRefusalsRevealNothing(t *testing.T) {
	p, _ := portWithSecret(t)
	p.expect(200, "admin", `PUT /config/cards-key {"alias":"hidden-value"}`)
	for _, line := range []string{"GET /subjects/S/versions", "GET /subjects/S/versions/1", "GET /config/S", "DELETE /subjects/S",
		"POST /subjects/S " + enum("Secret", 1), "POST /subjects/S/versions " + enum("Secret", 1)} {
		want := p.expect(403, "bob", strings.Replace(line, "/S", "/cards-Absent", 1))
		for _, subject := range []string{"/cards-value", "/cards-key"} {
			got := p.expect(403, "bob", strings.Replace(line, "/S", subject, 1))
			if strings.Replace(got, subject[1:], "cards-Absent", 1) != want {
				t.Errorf("%s, %s: %s differs from %s", line, subject, got, want)
			}
		}
	}
	p.expect(200, "admin",
		`POST /subjects/hidden-value/versions {"schema":"[\"Secret\"]","references":[{"name":"Secret","subject":"cards-value","version":1}]}`)
	p.setRights("bob", "write cards")
	if ids := p.expect(200, "bob", "GET /subjects/cards-value/versions/1/referencedby"); ids != "[]" {
		t.Errorf("the referrers are %s", ids)
	}
	p.expect(200, "admin", `PUT /mode/cards-Imported {"mode":"IMPORT"}`)
	for _, id := range []string{"2", "9"} {
		p.expect(403, "bob", `POST /subjects/cards-Imported/versions {"id":`+id+`,"version":1,"schema":"\"int\""}`)
	}
	p.expect(403, "ANONYMOUS", "GET /config")
}

func TestTopicOfSubject(t *testing.T) {
	for subject, want := range map[string]string{"orders-value": "orders", "a-b-key": "a-b", "a-value-value": "a-value",
		"orders-com.shop.Order": "orders", "orders-Größe$1": "orders", "orders-eu": "orders", "orders": "", "com.shop.Order": "",
		"orders-2024": "", "-value": "", "orders-": "", "common-types/money.proto": "", "my-file.proto": "", "a-b c": "", "a-b\n": ""} {
		if got := access.TopicOfSubject(subject); got != want && (want != "" || got != subject) {
			t.Errorf("%q belongs to %q", subject, got)
		}
	}
	p := newTestPort(t, nil)
	p.setRights("bob", "write common-*")
	p.expect(200, "bob", "POST /subjects/common-types%2Fmoney.avsc/versions "+enum("Money", 1))
}

func TestChangesAndRefusalsAreAudited(t *testing.T) {
	p, _ := portWithSecret(t)
	p.expect(200, "admin", `PUT /config {"compatibility":"NONE","defaultMetadata":{"properties":{"key":"hush"}}}`)
	p.expect(403, "bob", "DELETE /subjects/cards-value")
	p.expect(404, "admin", "DELETE /subjects/absent")
	log := p.log.String()
	for text, want := range map[string]bool{`resource=TOPIC:cards change="register cards-value" rule=super.users result=done`: true,
		`change="set-config of the registry compatibility=NONE defaultMetadata=[hidden]"`: true, "hush": false, "absent": false,
		`"access denied" principal=User:bob remote=192.0.2.1:1234 listener=REGISTRY`: true} {
		if strings.Contains(log, text) != want {
			t.Errorf("%s should be logged: %v\n%s", text, want, log)
		}
	}
}

// TestChangeIsDecidedByNewestLogin revokes while a request is in progress.
func TestChangeIsDecidedByNewestLogin(t *testing.T) {
	isDeleted := false
	p := newTestPort(t, func(o *PortOptions) {
		o.Challenges = []string{"Basic"}
		o.Login = func(*http.Request, func() error) (*login.Login, error) {
			if isDeleted {
				return nil, login.ErrEnded
			}
			return &login.Login{Principal: "User:bob"}, nil
		}
	})
	p.setRights("bob", "write a")
	p.store.before = func(context.Context) { p.setRights("bob") }
	p.expect(403, "bob", "POST /subjects/a/versions "+enum("A", 1))
	p.setRights("bob", "write a")
	p.store.before = func(context.Context) {
		isDeleted = true
		p.setRights("bob", "write a")
	}
	if w := p.record(newRequest("bob", "POST /subjects/a/versions "+enum("A", 1))); w.Code != 401 || w.Header().Get("WWW-Authenticate") == "" {
		t.Errorf("%d %v", w.Code, w.Header())
	}
}

func TestNodeWithoutLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := portWithSecret(t)
		p.setRights("bob", "read cards")
		stale := *p.image.Load()
		stale.Stale = true
		p.image.Store(&stale)
		began := time.Now()
		p.expect(503, "bob", "GET /schemas/ids/1")
		p.expect(200, "admin", `PUT /config {"compatibility":"NONE"}`)
		if took := time.Since(began); took != 2*access.LeaseWait {
			t.Errorf("two requests have waited for %v", took)
		}
		time.AfterFunc(time.Second, func() { p.setRights("bob") })
		p.expect(403, "bob", "GET /schemas/ids/1")
	})
}

func TestQuotasDelayRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPort(t, nil)
		p.setRights("anna", "write a")
		p.store.before = func(context.Context) { time.Sleep(time.Second) }
		p.quotas.wait = throttleMax
		began := time.Now()
		body := p.expect(200, "anna", "POST /subjects/a/versions "+enum("A", 1))
		if want := (Usage{BytesIn: len(enum("A", 1)) + 1, BytesOut: len(body)}); p.quotas.used != want || time.Since(began) <= throttleMax {
			t.Errorf("%+v after %v", p.quotas.used, time.Since(began))
		}
		p.quotas.wait = time.Minute
		if w := p.record(newRequest("anna", "GET /subjects")); w.Code != 429 || w.Header().Get("Retry-After") != "61" {
			t.Errorf("%d %v", w.Code, w.Header())
		}
	})
}

func TestRequestsAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPort(t, nil)
		p.store.before = func(ctx context.Context) { <-ctx.Done() }
		for _, user := range []string{"bob", "carl"} {
			p.expect(200, "dora", "GET /")
			for range p.opts.RequestsMax / 2 {
				go p.record(newRequest(user, "GET /subjects"))
			}
			synctest.Wait()
			p.expect(429, user, "GET /")
		}
		p.expect(503, "dora", "GET /")
		time.Sleep(requestTimeout)
		synctest.Wait()
		p.expect(200, "bob", "GET /")
		if len(p.requests.clients) != 0 || p.Responses()[429] != 2 {
			t.Errorf("shares %v, responses %v", p.requests.clients, p.Responses())
		}
	})
}

func TestSlowLoginsLockNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPort(t, func(o *PortOptions) {
			o.Login = func(r *http.Request, admit func() error) (*login.Login, error) {
				if r.Header.Get("User") == "known" {
					return &login.Login{Principal: "User:known"}, nil
				}
				if err := admit(); err != nil {
					return nil, err
				}
				time.Sleep(time.Second)
				return nil, login.ErrPassword
			}
		})
		var strangers sync.WaitGroup
		for range p.opts.RequestsMax / 2 {
			strangers.Go(func() { p.expect(401, "stranger", "GET /") })
		}
		synctest.Wait()
		p.expect(429, "stranger", "GET /")
		p.expect(200, "known", "GET /")
		strangers.Wait()
		p.expect(401, "stranger", "GET /")
	})
}

func TestLargeBodiesWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPort(t, nil)
		p.setRights("bob", "write a")
		large := "POST /subjects/a " + strings.Repeat(" ", 4*smallBytes) + enum("A", 1)
		body, sender := io.Pipe()
		stalled := newRequest("bob", large)
		stalled.Body = body
		stalled.ContentLength = BodyBytesMax
		go p.record(stalled)
		sender.Write(make([]byte, 2*smallBytes))
		p.expect(404, "bob", "POST /subjects/a "+enum("A", 1))
		p.expect(404, "admin", large)
		p.expect(429, "bob", large) // after requestTimeout
		time.AfterFunc(time.Second, func() { sender.CloseWithError(errors.New("timeout")) })
		p.expect(404, "bob", large)
		synctest.Wait()
		if len(p.bodies.clients) != 0 {
			t.Errorf("shares %v", p.bodies.clients)
		}
	})
}

// stalledWriter is a client that does not read until it is closed.
type stalledWriter struct {
	http.ResponseWriter
	closed chan struct{}
}

func (w stalledWriter) Write([]byte) (int, error) {
	<-w.closed
	return 0, io.ErrClosedPipe
}

func TestSlowReadersHoldBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPort(t, nil)
		p.expect(200, "admin", `POST /subjects/a/versions {"schemaType":"JSON","schema":"{\"title\":\"`+strings.Repeat("A", 2*smallBytes)+`\"}"}`)
		p.responses = newShares(6 * smallBytes)
		p.setRights("bob", "read a")
		w := stalledWriter{httptest.NewRecorder(), make(chan struct{})}
		go p.ServeHTTP(w, newRequest("bob", "GET /schemas/ids/1"))
		synctest.Wait()
		p.expect(429, "bob", "GET /schemas/ids/1")
		p.expect(200, "bob", "GET /subjects")
		p.expect(200, "admin", "GET /schemas/ids/1")
		func() {
			defer func() {
				if cause := recover(); cause != http.ErrAbortHandler {
					t.Errorf("a list that has begun ends with %v", cause)
				}
			}()
			p.record(newRequest("bob", "GET /schemas"))
		}()
		close(w.closed)
		synctest.Wait()
		p.expect(200, "bob", "GET /schemas/ids/1")
	})
}

func TestPanicEndsOneRequest(t *testing.T) {
	p := newTestPort(t, nil)
	p.store.before = func(context.Context) { panic("a bug") }
	for range p.opts.RequestsMax {
		if body := p.expect(500, "admin", "GET /subjects"); !strings.Contains(body, `"error_code":500`) {
			t.Error(body)
		}
	}
	if !strings.Contains(p.log.String(), `err="a bug"`) {
		t.Error(p.log.String())
	}
}

func TestOtherSitesAreRefused(t *testing.T) {
	p := newTestPort(t, func(o *PortOptions) { o.LocalNames = true })
	for host, want := range map[string]int{"localhost:8081": 200, "127.0.0.1": 200, "[::1]:8081": 200, "schema-registry:8081": 200,
		"host.docker.internal": 200, "LOCALHOST.": 200, "shop.example:8081": 403, "localhost.example": 403, "127.0.0.1.example.": 403} {
		r := newRequest("admin", "GET /subjects")
		r.Host = host
		if w := p.record(r); w.Code != want {
			t.Errorf("%s: %d", host, w.Code)
		}
	}
	r := newRequest("admin", `PUT /config {"compatibility":"NONE"}`)
	r.Header.Set("Origin", "https://shop.example")
	if w := p.record(r); w.Code != 403 {
		t.Errorf("another origin gets %d", w.Code)
	}
}
