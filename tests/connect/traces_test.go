//go:build integration

package connect

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// collector receives spans over OTLP, and keeps each by its trace and its parent.
type collector struct{ children sync.Map }

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var traces otlp.TracesData
	if body, err := io.ReadAll(r.Body); err != nil || proto.Unmarshal(body, &traces) != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	for _, resource := range traces.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				c.children.Store(spanKey(span.TraceId, span.ParentSpanId), span)
			}
		}
	}
}

func spanKey(trace, span []byte) string {
	if len(span) == 0 {
		return "root"
	}
	return hex.EncodeToString(trace) + hex.EncodeToString(span)
}

// chain returns the names of the spans from the root down.
func (c *collector) chain() (names []string) {
	for found, ok := c.children.Load("root"); ok; {
		span := found.(*otlp.Span)
		names = append(names, span.Name)
		found, ok = c.children.Load(spanKey(span.TraceId, span.SpanId))
	}
	return names
}

func TestOneTraceFromSourceThroughTopologyToSink(t *testing.T) {
	t.Parallel()
	b, dir, address, spans := startBroker(t, 1), t.TempDir(), freeAddress(t), &collector{}
	server := httptest.NewServer(spans)
	t.Cleanup(server.Close)
	b.CreateTopic(t, "words", 1, nil)
	startProcess(t, func() *exec.Cmd {
		command := broker.Command(t, "connect", "worker", "--listen", address, "-b", b.Addr, "--allow-dir", dir, "--otel-endpoint", server.URL,
			"--otel-sample-ratio", "1", "--set", "key.converter=StringConverter", "--set", "value.converter=StringConverter")
		command.Env = append(command.Env, "OTEL_BSP_SCHEDULE_DELAY=50")
		return command
	})
	countWords(t, b.Addr, server.URL)
	rest := awaitREST(t, address)
	appendText(t, filepath.Join(dir, "in"), "tea\n")
	put(t, rest, "in", []string{"connector.class=FileStreamSource", "topic=words", "file=" + filepath.Join(dir, "in")})
	put(t, rest, "out", []string{"connector.class=FileStreamSink", "topics=counts", "file=" + filepath.Join(dir, "out")})
	wait.Equal(t, 2*time.Minute, "", func() string {
		const want = "send words, process words, process app-by-word-repartition, process counts"
		if got := strings.Join(spans.chain(), ", "); got != want {
			return fmt.Sprintf("the trace has %q, want %q", got, want)
		}
		return ""
	})
}

func countWords(t *testing.T, brokers, endpoint string) {
	exporter, err := otlptracehttp.New(t.Context(), otlptracehttp.WithEndpointURL(endpoint+"/v1/traces"))
	must(t, err)
	client, err := sdk.Connect(t.Context(), brokers)
	must(t, err)
	topology := streams.NewTopology()
	words := streams.From(topology, "words", sdk.String(), sdk.String())
	streams.Count(streams.GroupBy(words, "by-word", func(_, word string) string { return word }, sdk.String()), "sums").Stream().To("counts")
	provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter))
	app, err := streams.NewApp(client, "app", topology, streams.Config{InMemory: true, TracerProvider: provider})
	must(t, err)
	ended := make(chan error)
	go func() { ended <- app.Run(t.Context()) }()
	t.Cleanup(func() {
		defer client.Close()
		must(t, <-ended)
	})
}
