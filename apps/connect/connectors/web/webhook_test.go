//go:build integration

package web

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newTask(t *testing.T, c *connect.Connector, settings ...string) connect.Task {
	t.Helper()
	values := connecttest.Settings(settings...)
	var java *connect.JavaClass
	if i := slices.IndexFunc(c.Java, func(j connect.JavaClass) bool { return j.Name == values["connector.class"] }); i >= 0 {
		java = &c.Java[i]
	}
	delete(values, "connector.class")
	config, err := java.NewConfig(c.Settings, values)
	must(t, err)
	return connect.Task{Config: config, Log: slog.New(slog.DiscardHandler), Report: func(string, string) {}}
}

// sender posts to the webhook that was opened last.
type sender struct {
	url    atomic.Pointer[string]
	client http.Client
}

func (s *sender) connector() *connect.Connector {
	c := Source()
	c.OpenSource = func(ctx context.Context, t *connect.SourceTask) (connect.Source, error) {
		var own *string
		t.Report = func(_, url string) {
			if url == "" {
				s.url.CompareAndSwap(own, nil)
				return
			}
			own = &url
			s.url.Store(own)
		}
		return openWebhook(ctx, t)
	}
	return c
}

// post returns the status, or 0 without a response. Headers are NAME:VALUE.
func (s *sender) post(body string, headers ...string) int {
	url := s.url.Load()
	if url == nil {
		return 0
	}
	r, _ := http.NewRequest(http.MethodPost, *url, io.MultiReader(strings.NewReader(body)))
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ":")
		r.Header.Set(name, value)
	}
	response, err := s.client.Do(r)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusServiceUnavailable && response.Header.Get("Retry-After") == "" {
		return -1
	}
	return response.StatusCode
}

// openByHand returns a webhook whose batches the test completes.
func openByHand(t *testing.T, dir string, settings ...string) (*sender, connect.Source) {
	s := &sender{}
	task := &connect.SourceTask{Task: newTask(t, Source(), append(settings, "listen=0", "topic=t")...)}
	task.Directories = []string{dir}
	source, err := s.connector().OpenSource(t.Context(), task)
	must(t, err)
	t.Cleanup(func() { source.Close() })
	return s, source
}

func commitAll(ctx context.Context, source connect.Source, count *atomic.Int32) {
	for batch, err := source.Poll(ctx); err == nil; batch, err = source.Poll(ctx) {
		count.Add(1)
		batch.Done(0, nil)
	}
}

func TestWebhookToTopic(t *testing.T) {
	t.Parallel()
	s := &sender{}
	c := connecttest.Start(t, s.connector())
	c.Put("hook", "connector.class=WebhookSource", "listen=0", "path=/in", "topic=t", "key.field=user.id", "headers=X-Event",
		"request.max.bytes=9000", "request.timeout.ms=1m", "topic.creation.default.max.message.bytes=3000", "value.converter=JsonConverter",
		"value.converter.schemas.enable=false", "key.converter=StringConverter")
	c.Await("the webhook", func() bool { return s.url.Load() != nil })
	url := s.url.Load()
	const event = `{"user":{"id":7}}`
	padded := func(n int) string { return `{"user":{"id":7},"pad":"` + strings.Repeat("x", n) + `"}` }
	got := []int{s.post(padded(5000), "Idempotency-Key:a"), s.post(padded(9000)), s.post("{"), s.post("{}"),
		s.post(event, "Origin:http://localhost"), s.post(event, "Idempotency-Key:a", "X-Event:push", "Authorization:x"),
		s.post(event, "Idempotency-Key:a"), s.post(padded(1), "Idempotency-Key:a")}
	if want := []int{422, 413, 400, 400, 403, 200, 200, 422}; !slices.Equal(got, want) || s.url.Load() != url {
		t.Fatalf("got %v, want %v from one task", got, want)
	}
	records := c.Broker.ReadAll("t")
	if r := records[0]; len(records) != 1 || string(r.Key) != "7" || string(r.Value) != event || len(r.Headers) != 1 ||
		string(r.Headers[0].Value) != "push" {
		t.Errorf("%d records, the first %+v", len(records), r)
	}
}

func TestARequestThatTheTopicRefusesHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	s := &sender{}
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{s.connector()}}, embed.Registry())
	registry, err := sr.NewClient(sr.URLs(c.Broker.RegistryURL()))
	must(t, err)
	_, err = registry.CreateSchema(t.Context(), "t-value", sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"integer","multipleOf":2}`})
	must(t, err)
	c.Broker.CreateTopic("t", 1, "schema.value.validation=payload")
	c.Put("hook", "connector.class=WebhookSource", "listen=0", "topic=t", "request.timeout.ms=1m")
	c.Await("the webhook", func() bool { return s.url.Load() != nil })
	url := s.url.Load()
	var senders sync.WaitGroup
	for n := range 20 {
		senders.Go(func() {
			for range 2 {
				if got, want := s.post(fmt.Sprint(n), fmt.Sprint("Idempotency-Key:", n)), []int{200, 422}[n%2]; got != want {
					t.Errorf("%d gets %d, want %d", n, got, want)
				}
			}
		})
	}
	senders.Wait()
	if values := c.AwaitValues("t", 10); len(values) != 10 || s.url.Load() != url {
		t.Errorf("the topic has %v, want the even numbers from one task", values)
	}
}

func TestWebhookConforms(t *testing.T) {
	t.Parallel()
	s := &sender{}
	var senders sync.WaitGroup
	t.Cleanup(senders.Wait)
	connecttest.TestSource(t, connecttest.Source{Connector: s.connector(), Topic: "t",
		Settings: func(string) []string { return []string{"listen=0", "topic=t", "request.timeout.ms=500"} },
		Add: func(_ string, items []string) {
			for _, item := range items {
				senders.Go(func() {
					for t.Context().Err() == nil && s.post(`"`+item+`"`, "Idempotency-Key:"+item) != http.StatusOK {
						time.Sleep(200 * time.Millisecond)
					}
				})
			}
		}})
}

func TestAnswerWaitsForCommit(t *testing.T) {
	s, source := openByHand(t, "", "requests.max=1", "body.format=raw", "request.timeout.ms=1m")
	status := make(chan int)
	go func() { status <- s.post("\xff") }()
	batch, err := source.Poll(t.Context())
	must(t, err)
	beside := s.post("b")
	batch.Done(0, errors.New("fenced"))
	if got := <-status; got != 503 || beside != 503 || string(batch.Records[0].Value.Value.([]byte)) != "\xff" {
		t.Errorf("got %d, %d beside it, and %+v", got, beside, batch.Records)
	}
}

func TestWindowIsBounded(t *testing.T) {
	s, source := openByHand(t, "", "idempotency.window=2")
	var count atomic.Int32
	go commitAll(t.Context(), source, &count)
	for _, id := range "abacba" {
		s.post("1", "X-GitHub-Delivery:"+string(id))
	}
	if count.Load() != 4 {
		t.Errorf("got %d records", count.Load())
	}
}

// writeCertificate returns a file with the certificate and key of a server.
func writeCertificate(t *testing.T, server *httptest.Server) string {
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	must(t, err)
	path := filepath.Join(t.TempDir(), "server.pem")
	must(t, os.WriteFile(path, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600))
	return path
}

func TestLoginsOverTLS(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	path := writeCertificate(t, server)
	for header, settings := range map[string][]string{
		"Authorization:Bearer abc": {"auth.token=abc"},
		"Authorization:Basic dTpw": {"auth.user=u", "auth.password=p"},
		// The second case of RFC 4231.
		"X-Hub-Signature-256:sha256=5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843": {"hmac.secret=Jefe"},
	} {
		s, source := openByHand(t, filepath.Dir(path), append(settings, "body.format=raw", "ssl.certificate.location="+path)...)
		s.client = *server.Client()
		var count atomic.Int32
		go commitAll(t.Context(), source, &count)
		const body = "what do ya want for nothing?"
		got := []int{s.post(body), s.post(body, header[:len(header)-1]+"0"), s.post(body, header)}
		if !slices.Equal(got, []int{401, 401, 200}) || count.Load() != 1 || !strings.HasPrefix(*s.url.Load(), "https://127.0.0.1:") {
			t.Errorf("%v gives %v", settings, got)
		}
	}
}

func TestWrongSettings(t *testing.T) {
	for _, setting := range []string{"listen=0.0.0.0:80", "listen=http://a", "path=a", "headers=Cookie", "key.header=Authorization",
		"auth.token=", "auth.user=u", "ssl.certificate.location=/outside"} {
		task := newTask(t, Source(), "listen=0", "topic=t", setting)
		expectInvalid(t, setting, Source().Check(t.Context(), &task))
	}
	for _, setting := range []string{"http.api.url=localhost", "http.api.url=http://${key}/", "http.api.url=http://u:hidden@localhost",
		"headers=hidden", "bearer.token=hidden", "connection.user=u"} {
		task := newTask(t, Sink(), "http.api.url=http://localhost", setting)
		_, err := newEndpoint(&task)
		expectInvalid(t, setting, err)
	}
}

func expectInvalid(t *testing.T, setting string, err error) {
	name, _, _ := strings.Cut(setting, "=")
	if err == nil || !strings.HasPrefix(err.Error(), name+": ") || strings.Contains(err.Error(), "hidden") {
		t.Errorf("%s gives %v", setting, err)
	}
}
