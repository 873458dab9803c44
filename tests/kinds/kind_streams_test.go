//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/streams"
)

const countingName, countingInput, countingOutput = "counting", "sales", "sales-by-shop"

func init() {
	register(kind{name: "streams", title: "Stream application", topics: []string{countingInput},
		promise: "Its counts, after a repartition and a store on disk, have each input record exactly once.",
		build:   func(s *site) workload { return &countingApp{site: s, ledger: s.newLedger()} }})
}

type countingApp struct {
	site     *site
	ledger   *ledger
	dir      string
	producer *kgo.Client
	client   *sdk.Client
	app      *streams.App
	// end stops the application, and abandon its requests.
	end, abandon context.CancelFunc
	// running ends with the result of Run.
	running context.Context
}

// shopOf has two shops, so that the steps after an operation use each row of the store.
func shopOf(_, sale string) string {
	id, _ := strconv.Atoi(sale)
	return strconv.Itoa(id % 2)
}

func (c *countingApp) create(ctx context.Context) error {
	c.dir = c.site.t.TempDir()
	return cmp.Or(c.site.createTopic(ctx, countingInput, 1), c.site.createTopic(ctx, countingOutput, 1))
}

func (c *countingApp) start(ctx context.Context) (err error) {
	var life, work context.Context
	life, c.abandon = context.WithCancel(context.Background())
	work, c.end = context.WithCancel(life)
	c.running = work
	c.producer, err = c.site.client()
	if err != nil {
		return err
	}
	options := append(c.site.options(adminUser, adminPassword), kgo.WithContext(life))
	c.client, err = sdk.Connect(ctx, strings.Join(c.site.kafka, ","), options...)
	if err != nil {
		return err
	}
	topology := streams.NewTopology()
	sales := streams.From(topology, countingInput, sdk.String(), sdk.String())
	streams.Count(streams.GroupBy(sales, "by-shop", shopOf, sdk.String()), "counts").Stream().To(countingOutput)
	c.app, err = streams.NewApp(c.client, countingName, topology,
		streams.Config{Dir: c.dir, Memory: 16 << 20, CommitInterval: 2 * pace})
	if err != nil {
		return err
	}
	running, ended := context.WithCancelCause(context.Background())
	c.running = running
	go func() { ended(c.app.Run(work)) }()
	return nil
}

func (c *countingApp) stop() {
	if c.producer == nil {
		return
	}
	c.producer.Close()
	c.producer = nil
	c.end()
	time.AfterFunc(5*time.Second, c.abandon)
	<-c.running.Done()
	if c.client != nil {
		c.client.Close()
	}
}

func (c *countingApp) step(ctx context.Context) error {
	return c.ledger.record(func(id int) error { return sendRecord(ctx, c.producer, numbered(countingInput, id)) })
}

func (c *countingApp) check(ctx context.Context) error {
	if err := context.Cause(c.running); err != nil {
		return final{fmt.Errorf("the application has ended: %w", err)}
	}
	results, resultsErr := c.site.read(ctx, countingOutput)
	sales, err := c.site.read(ctx, countingInput)
	if err := cmp.Or(resultsErr, err, c.ledger.exactlyOnce(idsOf(sales))); err != nil {
		return err
	}
	got, want := map[string]int64{}, map[string]int64{}
	for _, sale := range sales {
		want[shopOf("", string(sale.Value))]++
	}
	for _, r := range results {
		shop := string(r.Key)
		count, err := streams.Int64().Decode(r.Value)
		if err != nil || count <= got[shop] || count > want[shop] {
			return fmt.Errorf("shop %s has the count %q after %d, with %d sales", shop, r.Value, got[shop], want[shop])
		}
		got[shop] = count
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("sales are missing: the counts are %v, not %v (health: %v)", got, want, c.app.Health())
	}
	return c.app.Health()
}

func (c *countingApp) remove(ctx context.Context) error {
	return cmp.Or(insist(ctx, func() error {
		_, err := admin.NewClient(c.site.admin).ResetStreams(ctx, countingName)
		return err
	}), c.site.deleteTopics(ctx, countingInput, countingOutput))
}

// plantLoss deletes the results.
func (c *countingApp) plantLoss(ctx context.Context) error {
	return c.site.dropRecords(ctx, countingOutput)
}
