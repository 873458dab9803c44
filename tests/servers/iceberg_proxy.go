package servers

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// catalogProxy has the faults and logins that the catalog itself lacks.
type catalogProxy struct {
	isDown          atomic.Bool
	commits, losses atomic.Int64
	beforeCommit    atomic.Pointer[func()]
	intercept       atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
	tokens, keys    leases
	// gateway is the URL of the proxy that lets vended keys expire.
	gateway atomic.Value
}

// leases are tokens that expire.
type leases struct {
	// lifetime is 0 if none are issued.
	lifetime atomic.Int64
	expiry   sync.Map
}

func (l *leases) issue(token string) time.Time {
	end := time.Now().Add(time.Duration(l.lifetime.Load()))
	l.expiry.Store(token, end)
	return end
}

func (l *leases) isValid(token string) bool {
	end, has := l.expiry.Load(token)
	return has && time.Now().Before(end.(time.Time))
}

// SetDown makes the proxy answer every request with 503.
func (i *Iceberg) SetDown(isDown bool) { i.proxy.isDown.Store(isDown) }

// LoseCommitResponses closes the connection after each of the next n commits that are applied.
func (i *Iceberg) LoseCommitResponses(n int) { i.proxy.losses.Store(int64(n)) }

// BeforeCommit runs f once, before the next commit reaches the catalog. The commit then goes on,
// even if its client is gone.
func (i *Iceberg) BeforeCommit(f func()) { i.proxy.beforeCommit.Store(&f) }

// Commits counts those that were applied through the proxy.
func (i *Iceberg) Commits() int { return int(i.proxy.commits.Load()) }

// Intercept shows f every request first. nil ends that.
func (i *Iceberg) Intercept(f func(http.ResponseWriter, *http.Request) (isHandled bool)) {
	i.proxy.intercept.Store(&f)
}

// RequireOAuth demands tokens, and returns the settings for them. A lifetime of 0 ends that.
func (i *Iceberg) RequireOAuth(lifetime time.Duration) []string {
	i.proxy.tokens.lifetime.Store(int64(lifetime))
	return []string{"iceberg.catalog.credential=test-client:test-client-secret"}
}

// RevokeTokens ends all tokens and vended keys early.
func (i *Iceberg) RevokeTokens() {
	i.proxy.tokens.expiry.Clear()
	i.proxy.keys.expiry.Clear()
}

// VendKeys gives temporary keys of S3 with each table, and an endpoint that takes no others. A
// lifetime of 0 ends that. MinIO's own keys last at least 15 minutes.
func (i *Iceberg) VendKeys(lifetime time.Duration) {
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(i.s3.Client.EndpointURL())
		r.Out.Host = r.In.Host
	}}
	i.proxy.gateway.Store(i.listen(func(w http.ResponseWriter, q *http.Request) {
		if i.proxy.keys.isValid(q.Header.Get("X-Amz-Security-Token")) {
			forward.ServeHTTP(w, q)
			return
		}
		http.Error(w, "<Error><Code>ExpiredToken</Code></Error>", http.StatusBadRequest)
	}))
	i.proxy.keys.lifetime.Store(int64(lifetime))
}

// Signature returns the Authorization that Amazon's SDK computes for a request, over the headers
// that the request has signed. It leaves the body to be read again.
func (i *Iceberg) Signature(q *http.Request, key, secret, region, service string) (authorization string, err error) {
	body, err := io.ReadAll(q.Body)
	if err != nil {
		return "", err
	}
	q.Body = io.NopCloser(bytes.NewReader(body))
	_, names, _ := strings.Cut(q.Header.Get("Authorization"), "SignedHeaders=")
	names, _, _ = strings.Cut(names, ",")
	headers := map[string]string{}
	for name := range strings.SplitSeq(names, ";") {
		headers[name] = q.Header.Get(name)
	}
	rows, err := i.java.call("sign", i.URL+q.RequestURI, q.Method, headers, string(body), key, secret, region, service)
	if err == nil {
		err = json.Unmarshal(rows[0], &authorization)
	}
	return authorization, err
}

func (i *Iceberg) serve(w http.ResponseWriter, q *http.Request) {
	p := &i.proxy
	token := strings.TrimPrefix(q.Header.Get("Authorization"), "Bearer ")
	switch f := p.intercept.Load(); {
	case f != nil && *f != nil && (*f)(w, q):
	case p.isDown.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case strings.HasSuffix(q.URL.Path, "/oauth/tokens"):
		p.issueToken(w, q)
	case p.tokens.lifetime.Load() != 0 && !p.tokens.isValid(token):
		w.WriteHeader(http.StatusUnauthorized)
	default:
		if err := i.forward(w, q); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	}
}

func (p *catalogProxy) issueToken(w http.ResponseWriter, q *http.Request) {
	if p.tokens.lifetime.Load() != 0 && q.PostFormValue("client_secret") != "test-client-secret" {
		http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
		return
	}
	token := rand.Text()
	p.tokens.issue(token)
	fmt.Fprintf(w, `{"access_token":%q,"token_type":"bearer","expires_in":%d}`, token,
		p.tokens.lifetime.Load()/int64(time.Second))
}

func (i *Iceberg) forward(w http.ResponseWriter, q *http.Request) error {
	p := &i.proxy
	body, err := io.ReadAll(q.Body)
	if err != nil {
		return err
	}
	if err := i.awaitCatalog(); err != nil {
		return err
	}
	isCommit := q.Method == http.MethodPost && strings.Contains(q.URL.Path, "/tables/")
	if isCommit {
		if f := p.beforeCommit.Swap(nil); f != nil && *f != nil {
			(*f)()
		}
	}
	out, err := http.NewRequest(q.Method, "http://"+i.address+q.URL.RequestURI(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	out.Header.Set("Content-Type", q.Header.Get("Content-Type"))
	r, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(out)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	body, err = io.ReadAll(r.Body)
	switch {
	case err != nil || r.StatusCode != http.StatusOK:
	case isCommit:
		p.commits.Add(1)
		if p.losses.Add(-1) >= 0 {
			panic(http.ErrAbortHandler)
		}
	case p.keys.lifetime.Load() != 0 && strings.Contains(q.URL.Path, "/tables"):
		body, err = i.withKeys(body)
	}
	if err == nil {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(r.StatusCode)
		_, _ = w.Write(body) // the client may be gone
	}
	return err
}

// withKeys adds keys to a table, in the form of Polaris.
func (i *Iceberg) withKeys(body []byte) ([]byte, error) {
	var table map[string]json.RawMessage
	if err := json.Unmarshal(body, &table); err != nil {
		return nil, err
	}
	keys, err := i.s3.assumeRole()
	if err != nil {
		return nil, err
	}
	table["config"] = fmt.Appendf(nil, `{"s3.endpoint":%q,"s3.path-style-access":"true","client.region":"us-east-1"}`,
		i.proxy.gateway.Load())
	table["storage-credentials"] = fmt.Appendf(nil, `[{"prefix":%q,"config":{"s3.access-key-id":%q,
		"s3.secret-access-key":%q,"s3.session-token":%q,"s3.session-token-expires-at-ms":"%d"}}]`, i.Warehouse,
		keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, i.proxy.keys.issue(keys.SessionToken).UnixMilli())
	return json.Marshal(table)
}
