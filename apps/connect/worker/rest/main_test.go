//go:build integration

package rest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// greeter is a source that writes one record to the topic "greetings", unless it has an offset.
type greeter struct{ isDone bool }

func (g *greeter) Poll(ctx context.Context) (connect.Batch, error) {
	if g.isDone {
		<-ctx.Done()
		return connect.Batch{}, ctx.Err()
	}
	g.isDone = true
	return connect.Batch{Records: []connect.Record{{Topic: "greetings", Value: connect.String("hello")}},
		Offsets: []connect.Offset{{Partition: connect.Fields{"file": "a"}, Position: connect.Fields{"line": 1}}}}, nil
}

func (*greeter) Close() error { return nil }

type drain struct{}

func (drain) Put(context.Context, []connect.Record) error      { return nil }
func (drain) Flush(context.Context, connect.Checkpoints) error { return nil }
func (drain) Close() error                                     { return nil }

func connectors() []*connect.Connector {
	source := &connect.Connector{Class: "test.GreeterConnector", Aliases: []string{"org.example.OldConnector"},
		Settings: []connect.Setting{{Name: "key", Kind: connect.Password}, {Name: "fail", Kind: connect.Boolean, Default: "false"}},
		OpenSource: func(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
			if t.Config.Bool("fail") {
				return nil, errors.New("the other side is down")
			}
			if t.Name == "lossy" {
				t.Report("lost", "a file")
			}
			return &greeter{isDone: len(t.Offsets) > 0}, nil
		}}
	sink := &connect.Connector{Class: "test.DrainConnector",
		OpenSink: func(context.Context, *connect.SinkTask) (connect.Sink, error) { return drain{}, nil }}
	return []*connect.Connector{source, sink}
}

// fixture is a server with its log.
type fixture struct {
	*Server
	mu    sync.Mutex
	lines bytes.Buffer
}

func (f *fixture) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lines.Write(p)
}

func (f *fixture) logged() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lines.String()
}

func serve(t *testing.T, w *worker.Worker, o Options) *fixture {
	t.Helper()
	f := &fixture{}
	o.Listen = "127.0.0.1:0"
	o.Version = "1.2.3"
	o.Level = cmp.Or(o.Level, &slog.LevelVar{})
	o.Log = slog.New(slog.NewTextHandler(f, &slog.HandlerOptions{Level: o.Level}))
	f.Server = must(Listen(t.Context(), o))
	f.Serve(w)
	t.Cleanup(f.Close)
	return f
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (f *fixture) client(t *testing.T, o client.Options) *client.Client {
	o.URLs = append(o.URLs, f.URL())
	c := must(client.New(o))
	t.Cleanup(c.Close)
	return c
}

// send returns the response to "METHOD PATH BODY". headers are names and values in turn.
func (f *fixture) send(line string, headers ...string) (*http.Response, string) {
	parts := append(strings.SplitN(line, " ", 3), "")
	r := must(http.NewRequest(parts[0], f.URL()+parts[1], strings.NewReader(parts[2])))
	if parts[2] != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	response := must(http.DefaultTransport.RoundTrip(r))
	defer response.Body.Close()
	return response, string(must(io.ReadAll(response.Body)))
}

// expect checks the status of a response, and that its body has a text.
func (f *fixture) expect(t *testing.T, line string, status int, text string, headers ...string) http.Header {
	t.Helper()
	response, body := f.send(line, headers...)
	isJSON := strings.HasPrefix(body, `{"error_code":`) && response.Header.Get("Content-Type") == "application/json"
	if response.StatusCode != status || !strings.Contains(body, text) || status >= 400 && !isJSON || strings.Contains(body, "sesame") {
		t.Errorf("%.200s %q: got %d %.1500s, want %d with %s", line, headers, response.StatusCode, body, status, text)
	}
	return response.Header
}

// await repeats a request until its body has a text.
func (f *fixture) await(t *testing.T, line, text string) {
	t.Helper()
	wait.Until(t, time.Minute, line+" with "+text, func() bool {
		_, body := f.send(line)
		return strings.Contains(body, text)
	})
}

func write(t *testing.T, path, content string) string {
	t.Helper()
	if !filepath.IsAbs(path) {
		path = filepath.Join(t.TempDir(), path)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
