//go:build integration

package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// receiver is a server that notes requests, and what a sink has done besides.
type receiver struct {
	*httptest.Server
	recordHeaders  []connect.Header
	mu             sync.Mutex
	requests, keys []string
	rejected       []int64
	committed      connect.Checkpoints
}

// newReceiver answers with the status for a request's number and body. 0 never answers.
func newReceiver(t *testing.T, status func(n int, body string) int) *receiver {
	r := &receiver{committed: connect.Checkpoints{}}
	r.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		body, _ := io.ReadAll(in.Body)
		r.mu.Lock()
		code := status(len(r.requests), string(body))
		r.requests = append(r.requests, in.Method+" "+in.RequestURI+" "+string(body))
		r.keys = append(r.keys, in.Header.Get("Idempotency-Key"))
		r.mu.Unlock()
		if code == 0 {
			<-in.Context().Done()
			return
		}
		if code == http.StatusTooManyRequests {
			out.Header().Set("Retry-After", "1")
		}
		out.Header().Set("Location", "/elsewhere")
		http.Error(out, in.Header.Get("Authorization"), code)
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) received() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.requests)
}

// put sends records that are KEY=VALUE, or KEY for a tombstone, over TLS.
func (r *receiver) put(t *testing.T, path, records string, settings ...string) error {
	r.StartTLS()
	store := writeCertificate(t, r.Server)
	task := &connect.SinkTask{Task: newTask(t, Sink(), append(settings, "http.api.url="+r.URL+path, "retry.backoff.ms=1",
		"https.ssl.truststore.location="+store)...)}
	task.Directories = []string{filepath.Dir(store)}
	task.Reject = func(_ context.Context, record *connect.Record, _ error) error {
		r.rejected = append(r.rejected, record.Offset)
		return nil
	}
	task.Commit = func(_ context.Context, c connect.Checkpoints) error {
		maps.Copy(r.committed, c)
		return nil
	}
	s, err := openSink(t.Context(), task)
	must(t, err)
	defer s.Close()
	var all []connect.Record
	for i, record := range strings.Fields(records) {
		key, value, hasValue := strings.Cut(record, "=")
		all = append(all, connect.Record{Topic: "t", Offset: int64(i), Key: connect.String(key), Headers: r.recordHeaders})
		all[i].ReplacesDelete = key == "lone"
		if hasValue {
			all[i].Value = connect.String(value)
		}
	}
	return s.Put(t.Context(), all)
}

func (r *receiver) expect(t *testing.T, rejected []int64, requests ...string) {
	t.Helper()
	if got := r.received(); !slices.Equal(got, requests) || !slices.Equal(r.rejected, rejected) {
		t.Errorf("got %q, and %v rejected", got, r.rejected)
	}
}

func accept(int, string) int { return http.StatusOK }

func TestRequests(t *testing.T) {
	r := newReceiver(t, accept)
	must(t, r.put(t, "/${topic}/${key}?k=${key}", "a/b&?=1 c=2 c=3 ..=4 c c", "batch.max.size=9", "behavior.on.null.values=delete",
		"request.method=put", "batch.prefix=<", "batch.suffix=>"))
	r.expect(t, []int64{3}, "PUT /t/a%2Fb%26%3F?k=a%2Fb%26%3F <1>", "PUT /t/c?k=c <2,3>", "DELETE /t/c?k=c ", "DELETE /t/c?k=c ")

	r = newReceiver(t, accept)
	must(t, r.put(t, "/", `a={"n":1} b c=text d=more`, "batch.max.size=2", "request.body.format=json"))
	r.expect(t, nil, `POST / [{"n":1},"text"]`, `POST / ["more"]`)
}

func TestACapturedDeleteIsSentOnce(t *testing.T) {
	r := newReceiver(t, accept)
	r.recordHeaders = []connect.Header{{Key: "__debezium.context.taskId"}}
	must(t, r.put(t, "/${key}", "a a a=1 a a b", "behavior.on.null.values=delete"))
	r.expect(t, nil, "DELETE /a ", "POST /a 1", "DELETE /a ", "DELETE /b ")
}

func TestHalvingFindsBadRecord(t *testing.T) {
	r := newReceiver(t, func(_ int, body string) int {
		if strings.Contains(body, "x") {
			return http.StatusUnprocessableEntity
		}
		return http.StatusOK
	})
	must(t, r.put(t, "/", "=1 =2 =x =4", "batch.max.size=4"))
	r.expect(t, []int64{2}, "POST / 1,2,x,4", "POST / 1,2", "POST / x,4", "POST / x", "POST / 4")
}

func TestRetriesKeepOrderAndKey(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, func(n int, _ string) int { return []int{503, 408, 429, 200, 200}[n] })
	start := time.Now()
	must(t, r.put(t, "/", "=1 =1"))
	if keys := slices.Compact(slices.Clone(r.keys)); len(r.keys) != 5 || len(keys) != 2 || r.keys[3] != keys[0] ||
		time.Since(start) < time.Second {
		t.Errorf("got %q in %v", r.keys, time.Since(start))
	}
}

func TestOutagesSkipNothing(t *testing.T) {
	for status, want := range map[int]string{307: "redirects are not followed", 401: "auth.type", 403: "auth.type",
		404: "http.api.url", 500: "500"} {
		r := newReceiver(t, func(n int, _ string) int { return []int{200, status}[min(n, 1)] })
		err := r.put(t, "/", "=1 =2 =3", "max.retries=0", "auth.type=BEARER", "bearer.token=hidden")
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), `"Bearer *"`) ||
			r.committed[connect.Partition{}].Next != 1 {
			t.Errorf("%d gives %v, at %v", status, err, r.committed)
		}
		r.expect(t, nil, "POST / 1", "POST / 2")
	}
	err := newReceiver(t, func(int, string) int { return 0 }).put(t, "/", "=1", "max.retries=0", "http.request.timeout.ms=50")
	if err == nil || !strings.Contains(err.Error(), "http.request.timeout.ms") {
		t.Errorf("a frozen server gives %v", err)
	}
}

func TestEchoOfURLIsHidden(t *testing.T) {
	for _, isMalformed := range []bool{false, true} {
		r := newReceiver(t, accept)
		r.Config.Handler = http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
			if isMalformed {
				conn, _, _ := http.NewResponseController(out).Hijack()
				io.WriteString(conn, in.RequestURI+"\r\n")
				conn.Close()
				return
			}
			http.Error(out, "no "+in.RequestURI+url.QueryEscape(in.RequestURI)+in.FormValue("sig"), http.StatusNotFound)
		})
		err := r.put(t, "/hooks/${topic}/SECRET1?sig=SECRET2%2FSECRET3", "=1", "max.retries=0")
		if err == nil || !strings.Contains(err.Error(), "*") || strings.Contains(err.Error(), "SECRET") || strings.Contains(err.Error(), "hooks") {
			t.Errorf("got %v", err)
		}
	}
}

func TestEscapedEchoOfATokenIsHidden(t *testing.T) {
	r := newReceiver(t, accept)
	r.Config.Handler = http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		echo := in.Header.Get("Authorization")
		http.Error(out, fmt.Sprintf("%+q %s", echo, url.QueryEscape(echo)), http.StatusUnauthorized)
	})
	err := r.put(t, "/", "=1", "max.retries=0", "auth.type=BEARER", `bearer.token=Sup3r"Secretпароль`)
	for _, part := range []string{"Sup3r", "Secret", "u043f", "%D0"} {
		if err == nil || strings.Contains(err.Error(), part) {
			t.Errorf("got %v", err)
		}
	}
}

func TestSinkConforms(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, accept)
	r.Start()
	connecttest.TestSink(t, connecttest.Sink{Connector: Sink(), Read: func(string) []string { return r.received() },
		Settings: func(string) []string { return []string{"http.api.url=" + r.URL, "batch.max.size=20"} }})
}

func TestNoRequestLacksAnExactValue(t *testing.T) {
	r := newReceiver(t, accept)
	r.recordHeaders = []connect.Header{{Key: "__troupe.value.n", Value: []byte("NaN")}}
	if err := r.put(t, "/", "a=1"); !strings.Contains(fmt.Sprint(err), connect.AcceptLossSetting) {
		t.Errorf("got %v", err)
	}
	r.expect(t, nil)
}

func TestOnlyAWrittenSettingDropsALoneTombstone(t *testing.T) {
	for value, requests := range map[string]int{" ": 1, "ignore": 2} {
		r := newReceiver(t, accept)
		err := r.put(t, "/${key}", "a=1 lone b=2", "behavior.on.null.values="+value)
		_, isStop := errors.AsType[*connect.StopError](err)
		if isStop != (value == " ") || len(r.received()) != requests {
			t.Errorf("%q: got %q, and the error %v", value, r.received(), err)
		}
	}
}
