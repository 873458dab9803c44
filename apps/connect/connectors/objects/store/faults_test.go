//go:build integration

package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/objstore/s3"
	"github.com/troupe-broker/troupe/persistence/objstore/storeurl"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

// content is a page itself, and as long as the proxy's page.
const content, outagePage = "<html>An object</html>", "<html>Back soon</html>"

func respond(status int, contentType, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// proxyFaults are the responses of a proxy that does not pass a request on.
var proxyFaults = map[string]http.HandlerFunc{
	"page": respond(200, "text/html", outagePage), "json": respond(200, "application/json", "{}"),
	"xml": respond(200, "application/xml", "<Status>Maintenance</Status>"), "empty": respond(200, "", ""),
	"404": respond(404, "text/plain", "no backend"), "503": respond(503, "text/html", outagePage),
	"reset": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"file": func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("ETag", `"65e0a1b2-16"`)
		q.Header = http.Header{"Range": q.Header["Range"]}
		http.ServeContent(w, q, "outage.html", time.Unix(1e9, 0), strings.NewReader(outagePage))
	},
}

// calls are the requests of a store for one object. The last call deletes it.
type calls struct {
	all         []func() error
	isTransient func(error) bool
}

// service is a server, with the broker's and the connectors' ways to it.
type service struct {
	origin, url string
	variables   []string
	defined     []connect.Setting
	settings    string
	open        func(*connect.Task) (Store, error)
}

// TestEveryStoreBehindAFaultyProxy expects that no request passes for done, and that no object
// passes for missing. Afterwards the same client must work.
func TestEveryStoreBehindAFaultyProxy(t *testing.T) {
	ofS3 := func(s *servers.S3) service {
		return service{s.Endpoint, "s3://" + s.Bucket, s.Variables(), Settings(), strings.Join(s.Settings(), " "), Open}
	}
	azure, google := servers.StartAzure(t), servers.StartGCS(t)
	var running sync.WaitGroup
	defer running.Wait()
	for name, s := range map[string]service{
		"minio": ofS3(servers.StartS3(t)), "garage": ofS3(servers.StartGarage(t)),
		"azure": {azure.Origin, azure.URL(""), azure.Variables(), AzureSettings(),
			"store.url=" + azure.URL("") + " azblob.connection.string=" + azure.ConnectionString(), OpenAzure},
		"google": {google.Origin, google.URL(""), google.Variables(), GoogleSettings(),
			fmt.Sprintf("store.url=%s %s=%s %s=%s", google.URL(""), googleEndpoint, google.Endpoint,
				googleJSON, strings.ReplaceAll(google.Key, " ", `\u0020`)), OpenGoogle},
	} {
		for fault := range proxyFaults {
			for user, open := range map[string]func(*testing.T, string, string) calls{
				"broker": s.brokerCalls, "connector": s.connectorCalls,
			} {
				folder := name + "-" + user + "-" + fault + "/"
				proxy, isFaulty := startProxy(t, s.origin, proxyFaults[fault])
				c := open(t, proxy, folder)
				running.Go(func() { c.check(t, folder, isFaulty, fault != "404") })
			}
		}
	}
}

func startProxy(t *testing.T, origin string, fault http.HandlerFunc) (string, *atomic.Bool) {
	target, _ := url.Parse(origin)
	forward, isFaulty := httputil.NewSingleHostReverseProxy(target), &atomic.Bool{}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if isFaulty.Load() && !strings.HasSuffix(q.URL.Path, "/token") {
			fault(w, q)
		} else {
			forward.ServeHTTP(w, q)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL, isFaulty
}

// check has two outages: before the client knows the bucket's region, and afterwards.
func (c calls) check(t *testing.T, name string, isFaulty *atomic.Bool, isWaitedOut bool) {
	last := len(c.all) - 1
	for round, healthy := range [][]func() error{c.all[:last], c.all[1:]} {
		isFaulty.Store(true)
		for i, call := range c.all {
			err := call()
			isVerdict := !objstore.IsFailure(err) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrChanged) ||
				errors.Is(err, errWrong)
			if isVerdict || (isWaitedOut && !c.isTransient(err)) {
				t.Errorf("%s: call %d in outage %d gives %v", name, i, round, err)
			}
		}
		isFaulty.Store(false)
		for _, call := range healthy {
			if err := call(); err != nil {
				t.Errorf("%s: after outage %d: %v", name, round, err)
			}
		}
	}
}

var errWrong = errors.New("the result is wrong")

func compare(err error, got, want any) error {
	if err == nil && got != want {
		return fmt.Errorf("%w: %v", errWrong, got)
	}
	return err
}

func (s service) brokerCalls(t *testing.T, proxy, folder string) calls {
	getenv := func(name string) string {
		return strings.ReplaceAll(servers.Getenv(s.variables...)(name), s.origin, proxy)
	}
	store, err := storeurl.Open(s.url, storeurl.Options{S3: s3.Options{Getenv: getenv}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	key := folder + "a"
	return calls{isTransient: func(err error) bool { return !objstore.IsPermanent(err) }, all: []func() error{
		func() error { return store.Put(key, []byte(content)) },
		func() error {
			o, err := store.Stat(key)
			return compare(err, int(o.Size), len(content))
		},
		func() error {
			got := make([]byte, len(content))
			err := store.ReadAt(key, got, 0)
			return compare(err, string(got), content)
		},
		func() error {
			listed := ""
			err := store.List(folder, func(o logview.Object) error {
				listed += o.Name
				return nil
			})
			return compare(err, listed, key)
		},
		func() error { return store.Delete(key) },
	}}
}

func (s service) connectorCalls(t *testing.T, proxy, folder string) calls {
	store, err := s.open(taskOf(t, s.defined, strings.ReplaceAll(s.settings, s.origin, proxy)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	ctx, known := t.Context(), Object{Key: folder + "a", Version: "1"}
	return calls{isTransient: IsTransient, all: []func() error{
		func() error { return store.Create(ctx, known.Key, "writer", []byte(content), nil) },
		func() error { return store.Replace(ctx, known.Key, []byte(content)) },
		func() error {
			o, err := store.Stat(ctx, known.Key)
			if err == nil {
				known = o
			}
			return compare(err, int(o.Size), len(content))
		},
		func() error {
			got := make([]byte, len(content))
			err := store.ReadAt(ctx, known, got, 0)
			return compare(err, string(got), content)
		},
		func() error {
			listed := ""
			err := store.List(ctx, folder, 0, func(o Object, _ bool) error {
				listed += o.Key
				return nil
			})
			return compare(err, listed, known.Key)
		},
		func() error { return store.Delete(ctx, known.Key) },
	}}
}
