package http

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
)

func traceOptions(endpoint string, ratio float64) TraceOptions {
	return TraceOptions{Endpoint: endpoint, Ratio: ratio, Node: 1, Version: "v1", Log: slog.New(slog.DiscardHandler), Env: func(string) string { return "" }}
}

// collector starts an OTLP collector and returns its requests and its URL.
func collector(t *testing.T) (requests <-chan string, url string) {
	bodies := make(chan string, 10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- r.URL.Path + " " + string(body)
	}))
	t.Cleanup(s.Close)
	return bodies, s.URL
}

func TestNothingIsTracedWithoutAnEndpoint(t *testing.T) {
	if traces, err := NewTraces(traceOptions("", 1)); traces != nil || err != nil {
		t.Errorf("%v, %v", traces, err)
	}
	if _, err := NewTraces(traceOptions("localhost:4318", 1)); err == nil || !strings.Contains(err.Error(), "http://localhost:4318") {
		t.Errorf("an endpoint that is no URL: %v", err)
	}
}

func TestSpansReachTheCollector(t *testing.T) {
	requests, url := collector(t)
	traces, err := NewTraces(traceOptions(url, 1))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	traced, end := traces.Begin("Produce", now)
	traces.Within(traced, "commit", now, now.Add(time.Millisecond))
	end(now.Add(2 * time.Millisecond))
	traces.Close(slog.New(slog.DiscardHandler))
	body := <-requests
	for _, want := range []string{"/v1/traces ", "Produce", "commit", string(traced.ID[:]), "troupe.node"} {
		if !strings.Contains(body, want) {
			t.Errorf("what was sent lacks %q", want)
		}
	}
}

// OpenTelemetry's variables set the endpoint and the attributes of the service. /v1/traces is
// appended to the base endpoint, while the one for traces is used as it is.
func TestOpenTelemetrysVariablesHold(t *testing.T) {
	for name, c := range map[string]struct {
		env      map[string]string // URL stands for the collector
		endpoint string
		path     string // empty: nothing is traced
	}{
		"base endpoint":                {env: map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "URL"}, path: "/v1/traces"},
		"base endpoint with a path":    {env: map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "URL/otlp/"}, path: "/otlp/v1/traces"},
		"endpoint for traces":          {env: map[string]string{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "URL/here", "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1"}, path: "/here"},
		"the setting goes first":       {env: map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1"}, endpoint: "URL", path: "/v1/traces"},
		"the setting has a path":       {endpoint: "URL/otlp", path: "/otlp/v1/traces"},
		"the setting names the traces": {endpoint: "URL/v1/traces", path: "/v1/traces"},
		"disabled":                     {env: map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "URL", "OTEL_SDK_DISABLED": "true"}},
		"no exporter":                  {env: map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "URL", "OTEL_TRACES_EXPORTER": "none"}},
		"no exporter in capitals":      {env: map[string]string{"OTEL_TRACES_EXPORTER": " NONE"}, endpoint: "URL"},
		"another exporter":             {env: map[string]string{"OTEL_TRACES_EXPORTER": "console"}, endpoint: "URL"},
		"several exporters": {env: map[string]string{"OTEL_TRACES_EXPORTER": "console, OTLP"},
			endpoint: "URL", path: "/v1/traces"},
	} {
		t.Run(name, func(t *testing.T) {
			requests, url := collector(t)
			t.Setenv("OTEL_SERVICE_NAME", "orders")
			t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=staging")
			env := map[string]string{}
			for variable, value := range c.env {
				env[variable] = strings.Replace(value, "URL", url, 1)
				t.Setenv(variable, env[variable]) // the library reads it too
			}
			o := traceOptions(strings.Replace(c.endpoint, "URL", url, 1), 1)
			o.Env = func(name string) string { return env[name] }
			traces, err := NewTraces(o)
			if err != nil || (traces == nil) != (c.path == "") {
				t.Fatalf("%v, %v", traces, err)
			}
			if traces == nil {
				return
			}
			_, end := traces.Begin("Produce", time.Now())
			end(time.Now())
			traces.Close(slog.New(slog.DiscardHandler))
			body := <-requests
			for _, want := range []string{c.path + " ", "orders", "staging"} {
				if !strings.Contains(body, want) {
					t.Errorf("what was sent lacks %q: %.40q", want, body)
				}
			}
		})
	}
}

// The trace of a producer is continued, however small the sampled share of other requests.
func TestATraceIsContinued(t *testing.T) {
	requests, url := collector(t)
	traces, err := NewTraces(traceOptions(url, 0))
	if err != nil {
		t.Fatal(err)
	}
	for _, parent := range []string{"", "rubbish", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"} {
		if traced, end := traces.Continue("Produce", parent, time.Now()); end != nil || traced.ID != [16]byte{} {
			t.Errorf("%q is traced", parent)
		}
	}
	traced, end := traces.Continue("Produce", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", time.Now())
	if end == nil || traced.ID[0] != 0x0a || traced.ID[15] != 0x9c {
		t.Fatalf("the trace is %x", traced.ID)
	}
	end(time.Now())
	traces.Close(slog.New(slog.DiscardHandler))
	if body := <-requests; !strings.Contains(body, "\xb7\xad\x6b\x71\x69\x20\x33\x31") {
		t.Error("the span does not name its parent")
	}
}

// OpenTelemetry's libraries report through the node's logger.
func TestTraceErrorsAreLogged(t *testing.T) {
	var lines bytes.Buffer
	o := traceOptions("http://127.0.0.1:1", 0)
	o.Log = slog.New(slog.NewTextHandler(&lines, nil))
	traces, err := NewTraces(o)
	if err != nil {
		t.Fatal(err)
	}
	otel.Handle(io.ErrUnexpectedEOF)
	traces.Close(o.Log)
	if !strings.Contains(lines.String(), "level=WARN") || !strings.Contains(lines.String(), "unexpected EOF") {
		t.Errorf("the log has %q", lines.String())
	}
}

func TestAHangingCollectorBlocksNoSpan(t *testing.T) {
	resume := make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-resume }))
	defer s.Close()
	traces, err := NewTraces(traceOptions(s.URL, 1))
	if err != nil {
		t.Fatal(err)
	}
	defer traces.Close(slog.New(slog.DiscardHandler))
	defer close(resume)
	began := time.Now()
	for i := range 10_000 { // several times the exporter's queue
		_, end := traces.Begin("Produce", began)
		end(began)
		if time.Since(began) > 20*time.Second {
			t.Fatalf("span %d has waited for the collector", i)
		}
	}
}
