//go:build integration

// Command tutorials runs one of five applications that follow Kafka Streams' public tutorials. Each
// has a second version, which adds a step to the state of the first. Three have a third, whose new
// step needs all earlier rows, so that it starts only after a reset.
//
//	go run -tags integration ./tests/tutorials -b 127.0.0.1:9092 \
//		-registry http://127.0.0.1:8081 -dir /tmp/state words
//
// Its tests feed it from Python, kill it, upgrade it, and compare its results with those of a batch
// computation. A fixture has the state of the first versions, so those must stay as they are.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// service is a stream application of a tutorial. Its name is that of its group.
type service struct {
	name  string
	build func(t *streams.Topology, registry *schema.Registry, version int)
}

var services = map[string][]service{
	"words":    {{"word-count", countWords}},
	"distinct": {{"distinct-clicks", findDistinctClicks}},
	"ratings":  {{"movie-ratings", rateMovies}},
	"music":    {{"music-interest", joinAlbums}},
	"orders": {{"details-service", checkDetails}, {"fraud-service", checkFraud}, {"inventory-service", checkInventory},
		{"verdict-service", collectVerdicts}},
}

func main() {
	brokers := flag.String("b", "", "the address of a broker")
	registry := flag.String("registry", "", "the URL of the schema registry")
	dir := flag.String("dir", "", "the directory for the stores")
	version := flag.Int("version", 1, "the version of the application: 1, 2 or 3")
	flag.Parse()
	if *brokers == "" || *registry == "" || *dir == "" || services[flag.Arg(0)] == nil {
		log.Fatal("usage: tutorials -b BROKER -registry URL -dir DIRECTORY [-version N] words|distinct|ratings|music|orders")
	}
	if err := runServices(services[flag.Arg(0)], *brokers, *registry, *dir, *version); err != nil {
		log.Fatal(err)
	}
}

// runServices runs services until SIGTERM, or until one of them fails.
func runServices(all []service, brokers, registryURL, dir string, version int) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	client, err := sdk.Connect(ctx, brokers)
	if err != nil {
		return err
	}
	defer client.Close()
	registry, err := schema.Connect(ctx, registryURL)
	if err != nil {
		return err
	}
	ended := make(chan error)
	for _, s := range all {
		topology := streams.NewTopology()
		s.build(topology, registry, version)
		app, err := streams.NewApp(client, s.name, topology, streams.Config{Dir: filepath.Join(dir, s.name), Memory: 32 << 20})
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		go func() { ended <- app.Run(ctx) }()
		// A service must find those that write its inputs. Run reports the cause of a failure.
		_ = app.AwaitRunning(ctx)
	}
	for range all {
		err = errors.Join(err, <-ended)
		stop()
	}
	return err
}
