// Connector is a source of one's own: it watches a URL, and writes each new version of the page to
// a topic. Its offset is the hash of the last version, so a restart repeats none.
//
//	go run ./examples/connector run examples/connector/watch.yaml
package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/program"
)

func main() { program.Main(watchConnector()) }

func watchConnector() *connect.Connector {
	return &connect.Connector{
		Class: "Watch",
		Settings: []connect.Setting{
			{Name: "url", IsRequired: true, Doc: "The page to watch."},
			{Name: "topic", IsRequired: true, Doc: "The topic for its versions."},
			{Name: "poll.interval.ms", Kind: connect.Integer, Default: "60000", Min: 1, Doc: "The time between two requests."},
		},
		OpenSource: func(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
			partition := connect.Fields{"url": t.Config.Text("url")}
			return &watcher{config: t.Config, partition: partition, hash: t.Position(partition).Text("sha256")}, nil
		},
	}
}

type watcher struct {
	config    connect.Config
	partition connect.Fields
	hash      string
	due       time.Time
}

// Poll needs no retries: after an error the task is opened again, at its committed offset.
func (w *watcher) Poll(ctx context.Context) (connect.Batch, error) {
	select {
	case <-ctx.Done():
		return connect.Batch{}, ctx.Err()
	case <-time.After(time.Until(w.due)):
	}
	w.due = time.Now().Add(w.config.Duration("poll.interval.ms"))
	page, err := get(ctx, w.config.Text("url"))
	hash := fmt.Sprintf("%x", sha256.Sum256(page))
	if err != nil || hash == w.hash {
		return connect.Batch{}, err
	}
	w.hash = hash
	return connect.Batch{
		Records: []connect.Record{{Topic: w.config.Text("topic"), Value: connect.Data{Value: string(page)}}},
		Offsets: []connect.Offset{{Partition: w.partition, Position: connect.Fields{"sha256": hash}}},
	}, nil
}

func (w *watcher) Close() error { return nil }

func get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Client{Timeout: 30 * time.Second}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the page answers %s", response.Status)
	}
	return io.ReadAll(http.MaxBytesReader(nil, response.Body, 512<<10))
}
