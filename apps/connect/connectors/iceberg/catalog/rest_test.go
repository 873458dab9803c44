package catalog

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/transport/testcert"
)

func serve(t *testing.T, handler http.HandlerFunc) *httptest.Server {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server
}

// tableJSON also passes for an empty configuration.
func tableJSON(t *testing.T) string {
	m, err := spec.NewMetadata(newUUID(), t.TempDir(), definition().Schema, nil, nil, 1)
	must(t, err)
	data, err := m.MarshalJSON()
	must(t, err)
	return `{"metadata":` + string(data) + `}`
}

func TestFailedCommitHasATypedOutcomeAndIsSentOnce(t *testing.T) {
	table := tableJSON(t)
	for _, c := range []struct {
		status   int
		message  string
		want     error
		isOutage bool
	}{
		{409, "stale", ErrConflict, false}, {404, "no table", ErrNotFound, false}, {404, "", nil, true},
		{400, "Cannot add snapshot with sequence number 1 older than last sequence number 1", ErrConflict, false},
		{500, "", ErrUnknown, true}, {502, "", ErrUnknown, true}, {503, "", ErrUnknown, true},
		{504, "", ErrUnknown, true}, {200, "", ErrUnknown, true}, {429, "", nil, true}, {400, "bad", nil, false},
		{401, "bad token hush", nil, false}, {403, "", nil, false}, {307, "", nil, false},
	} {
		var commits atomic.Int64
		server := serve(t, func(w http.ResponseWriter, q *http.Request) {
			if q.Method == http.MethodGet {
				fmt.Fprint(w, table)
				return
			}
			commits.Add(1)
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			fmt.Fprintf(w, `{"error":{"message":%q}}`, c.message)
		})
		catalog := open(t, "", "uri="+server.URL, "token=hush")
		_, err := catalog.Commit(t.Context(), orders, nil, nil)
		for _, outcome := range []error{ErrConflict, ErrNotFound, ErrUnknown} {
			if err == nil || errors.Is(err, outcome) != (outcome == c.want) || commits.Load() != 1 ||
				connect.IsUnavailable(err) != c.isOutage || strings.Contains(err.Error(), "hush") {
				t.Fatalf("%+v: %v after %d requests", c, err, commits.Load())
			}
		}
		server.Close()
		if _, err := catalog.Commit(t.Context(), orders, nil, nil); !connect.IsUnavailable(err) ||
			errors.Is(err, ErrUnknown) {
			t.Fatalf("without a connection: %v", err)
		}
	}
}

func TestPathsFollowTheServersConfiguration(t *testing.T) {
	table := tableJSON(t)
	for _, c := range []struct{ path, setting, config, want string }{
		{"/api/catalog/", "prefix=own", `"overrides":{"prefix":"lake"}`, "/api/catalog/v1/lake/namespaces/a%1Fb"},
		{"", "prefix=own", `"defaults":{"prefix":"lake"}`, "/v1/own/namespaces/a%1Fb"},
		{"", "", `"defaults":{"prefix":"arn%3Aaws%2Fb"}`, "/v1/arn%3Aaws%2Fb/namespaces/a%1Fb"},
		{"", "", `"overrides":{"prefix":"catalogs/1:c"}`, "/v1/catalogs/1:c/namespaces/a%1Fb"},
		{"", "", `"overrides":{"namespace-separator":"%2E"}`, "/v1/namespaces/a%2Eb"},
		{"/iceberg/dev", "", `"overrides":{"uri":"http://127.0.0.1:1/iceberg/","prefix":"dev|w"}`,
			"/iceberg/v1/dev%7Cw/namespaces/a%1Fb"},
	} {
		server := serve(t, func(w http.ResponseWriter, q *http.Request) {
			switch user, password, _ := q.BasicAuth(); {
			case user+password+q.Header.Get("Realm") != "mehushNORTH":
				w.WriteHeader(http.StatusUnauthorized)
			case q.FormValue("warehouse") == "s3://a b&c":
				fmt.Fprintf(w, "{%s}", c.config)
			case q.RequestURI == c.want+"/tables/t":
				fmt.Fprint(w, table)
			default:
				t.Errorf("got %s, want %s", q.RequestURI, c.want)
			}
		})
		load(t, open(t, "", append(strings.Fields(c.setting), "uri="+server.URL+c.path, "warehouse=s3://a b&c",
			"header.Realm=NORTH", "rest.auth.basic.username=me", "rest.auth.basic.password=hush")...),
			Name{[]string{"a", "b"}, "t"})
	}
}

func TestCredentialsAreAskedForOnlyWithoutOwnOnes(t *testing.T) {
	table := tableJSON(t)
	var asked atomic.Int64
	server := serve(t, func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get(delegationHeader) != "" {
			asked.Add(1)
			w.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprint(w, table)
	})
	for setting, want := range map[string]int64{"type=rest": 1, "gcs.oauth2.token=a": 0,
		"header." + delegationHeader: 0} {
		loaded := load(t, open(t, t.TempDir(), "uri="+server.URL, setting), orders)
		if got := asked.Swap(0); got != want {
			t.Errorf("%s: asked %d times", setting, got)
		}
		wantRefusal(t, loaded.IO.Write(t.Context(), loaded.Metadata.Location+"/a", nil), "--allow-dir")
	}
}

func TestTokenIsRenewedEarlyAndOutlastsTheIssuersOutage(t *testing.T) {
	var issued atomic.Int64
	issuer := serve(t, func(w http.ResponseWriter, q *http.Request) {
		const want = "audience=b&client_id=me&client_secret=hu%3Ash&grant_type=client_credentials&scope=a"
		if form, _ := io.ReadAll(q.Body); string(form) != want || q.Header.Get("Key") != "" {
			t.Errorf("%s %v", form, q.Header)
		}
		fmt.Fprintf(w, `{"access_token":"hush%d","expires_in":"3600"}`, issued.Add(1))
	})
	var seen atomic.Value
	server := serve(t, func(w http.ResponseWriter, q *http.Request) {
		seen.Store(q.Header.Get("Authorization"))
		fmt.Fprint(w, "{}")
	})
	c := open(t, "", "uri="+server.URL, "oauth2-server-uri="+issuer.URL, "credential=me:hu:sh", "scope=a", "audience=b",
		"header.Key=hush")
	checkAfter := func(age time.Duration, want string) error {
		current := c.(*rest).login.current
		old := <-current
		current <- token{old.authorization, old.due.Add(-age), old.expiry.Add(-age)}
		err := c.Check(t.Context())
		if seen.Load() != "Bearer "+want {
			t.Fatalf("after %v: %v, %v", age, seen.Load(), err)
		}
		return err
	}
	must(t, checkAfter(0, "hush1"))
	must(t, checkAfter(20*time.Minute, "hush1"))
	must(t, checkAfter(20*time.Minute, "hush2"))
	issuer.Close()
	must(t, checkAfter(40*time.Minute, "hush2"))
	if err := checkAfter(time.Hour, "hush2"); !connect.IsUnavailable(err) {
		t.Fatal(err)
	}
}

func TestWrongResponsesAreBoundedAndExplained(t *testing.T) {
	server := serve(t, func(w http.ResponseWriter, q *http.Request) {
		switch strings.Split(q.URL.Path, "/")[1] {
		case "large":
			fmt.Fprint(w, strings.Repeat(" ", smallBytesMax), "{}")
		case "silent":
			<-q.Context().Done()
		case "other":
			http.Error(w, `{"error":{"message":"Unable to find warehouse"}}`, http.StatusNotFound)
		default:
			http.NotFound(w, q)
		}
	})
	for path, want := range map[string]string{"/large": "exceeds 1 MiB", "/other": ".warehouse:", "/v1": "before /v1"} {
		wantRefusal(t, open(t, "", "uri="+server.URL+path).Check(t.Context()), want)
	}
	wantRefusal(t, open(t, "", "uri=https://"+server.Listener.Addr().String()).Check(t.Context()), "has no TLS")
	silent := open(t, "", "uri="+server.URL+"/silent", "rest.client.socket-timeout-ms=50")
	if err := silent.Check(t.Context()); !connect.IsUnavailable(err) {
		t.Fatal(err)
	}
}

func TestCatalogWithMutualTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if len(q.TLS.PeerCertificates) == 1 {
			fmt.Fprint(w, "{}")
		}
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()
	dir := t.TempDir()
	authority, _ := testcert.PEM(t, server.TLS.Certificates[0])
	certificate, key := testcert.PEM(t, testcert.New(t).Certificates[0])
	must(t, os.WriteFile(filepath.Join(dir, "ca"), authority, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "own"), append(certificate, key...), 0o600))
	all := []string{"uri=" + server.URL, "ssl.truststore.location=" + dir + "/ca",
		"ssl.keystore.location=" + dir + "/own"}
	must(t, open(t, dir, all...).Check(t.Context()))
	wantRefusal(t, open(t, dir, all[0]).Check(t.Context()), "is not trusted")
	wantRefusal(t, errorOf(tryOpen(t.TempDir(), all...)), "--allow-dir")
}
