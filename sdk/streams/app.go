package streams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/tracing"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/disk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/query"
	"github.com/troupe-broker/troupe/sdk/streams/internal/runner"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// Config has the settings of an application. The zero value has the defaults.
type Config struct {
	// Dir is the directory for this copy's stores. No other copy can use it at the same time. By
	// default it is troupe-streams/APP in the working directory.
	Dir string
	// InMemory keeps the stores in memory, without a limit. Each start restores them.
	InMemory bool
	// Memory is the number of bytes for all stores, uncommitted results and fetched records, by
	// default 256 MiB, or half of the process's memory limit if that is less.
	Memory int64
	// CommitInterval is how long results wait for their transaction, by default 100 ms.
	CommitInterval time.Duration
	// IdleTimeout lets event time follow the wall clock once a task's inputs have had no records for
	// this long. Records with earlier times can then be late. With 0, only records move time.
	IdleTimeout time.Duration
	// Ordered has records wait for their turn after each repartition, also before counts and joins
	// whose final results do not need that. It is for an application whose updates another one reads
	// with timers, Expire, windows or JoinTable.
	Ordered bool
	// Standbys is the number of further copies that keep each task's stores up to date.
	Standbys int
	// SessionTimeout is how long the others wait for a copy that has died, by default 6 s.
	SessionTimeout time.Duration
	// Retries is how many times a step is repeated after an ordinary error of a processor. Then its
	// record goes to the dead letters. With 0 the task keeps trying.
	Retries int
	// DeadLetters is the topic for records that fail, by default APP.dead-letters.
	DeadLetters string
	// LateRecords is the topic for records whose windows are closed, by default APP.late-records.
	// If the user may not create that default, they go to the dead letters.
	LateRecords string
	// Replicas is the replication factor of the topics that the application creates. With 0 the
	// brokers choose it.
	Replicas int16
	// Address is the URL at which other copies reach this one's Handler, such as
	// http://shop-1:8080/stores.
	Address string
	// QueryClient sends queries to other copies, by default http.DefaultClient. Its transport can add
	// credentials, and gets the context of the query. No redirect is followed.
	QueryClient *http.Client
	// TracerProvider, unless it is nil, gets a span for each input record that it samples. The span
	// continues the trace in the record's headers, and is the parent of the record's results.
	TracerProvider trace.TracerProvider
}

const memoryMin = 8 << 20

// complete returns the settings with their defaults, or the reason why they cannot work.
func (c Config) complete(plan *graph.Plan) (Config, error) {
	c.Dir = cmp.Or(c.Dir, filepath.Join("troupe-streams", plan.App))
	c.Memory = cmp.Or(c.Memory, shares.StreamApp.Of(memory.Limit()))
	c.CommitInterval = cmp.Or(c.CommitInterval, 100*time.Millisecond)
	c.SessionTimeout = cmp.Or(c.SessionTimeout, 6*time.Second)
	c.DeadLetters = cmp.Or(c.DeadLetters, plan.App+".dead-letters")
	if plan.CanHaveLateRecords() {
		c.LateRecords = cmp.Or(c.LateRecords, plan.App+".late-records")
	}
	c.LateRecords = cmp.Or(c.LateRecords, c.DeadLetters)
	switch {
	case c.Memory < memoryMin:
		return c, fmt.Errorf("Config.Memory is %d bytes: give it %d at least", c.Memory, memoryMin)
	case min(c.CommitInterval, c.SessionTimeout) < time.Millisecond || c.IdleTimeout != 0 && c.IdleTimeout < time.Millisecond:
		return c, errors.New("a duration of Config is below a millisecond: write it with its unit, as in 5*time.Second")
	case c.Standbys < 0 || c.Retries < 0 || c.Replicas < 0:
		return c, errors.New("Config.Standbys, Retries and Replicas cannot be negative")
	}
	if _, err := query.ParseAddress(c.Address); err != nil && c.Address != "" {
		return c, fmt.Errorf("Config.Address cannot be used: %w", err)
	}
	for _, topic := range []string{c.DeadLetters, c.LateRecords} {
		if err := graph.CheckName("a topic", topic); err != nil {
			return c, err
		}
		if slices.ContainsFunc(plan.Nodes, func(n *graph.Node) bool { return n.Source != nil && n.Topic.Name == topic }) {
			return c, fmt.Errorf("the application would read its own failed or late records in %s: choose another topic for them", topic)
		}
	}
	return c, nil
}

// App is one instance of an application, called a copy. Copies with the same name share its tasks.
type App struct {
	client  link.Client
	plan    *graph.Plan
	config  Config
	runner  *runner.Runner
	running atomic.Bool
	// result is nil unless Run has returned.
	result atomic.Pointer[error]
	// files is the file system of Config.Dir. It is nil except in tests.
	files vfs.FS
}

// NewApp returns a copy of an application, or the mistakes in the topology and the settings. The
// name is also the ID of its consumer group, and the prefix of its internal topics and
// transactional IDs.
func NewApp(client *sdk.Client, name string, t *Topology, config Config) (*App, error) {
	plan, err := t.graph.PlanOrdered(name, config.Ordered)
	if err != nil {
		return nil, err
	}
	c, err := config.complete(plan)
	if err != nil {
		return nil, err
	}
	a := &App{client: link.ClientOf(client), plan: plan, config: c}
	// Transactions and fetches gain little from more than 8 MiB. With copies and garbage, each takes
	// about three times its share.
	share := int(max(c.Memory/16, min(c.Memory/11, 8<<20)))
	a.runner = runner.New(a.client, plan, runner.Config{BufferBytes: share, FetchBytes: share,
		CommitInterval: c.CommitInterval, IdleTimeout: c.IdleTimeout, SessionTimeout: c.SessionTimeout, Standbys: c.Standbys,
		Retries: c.Retries, Replicas: c.Replicas, DeadLetters: c.DeadLetters, LateRecords: c.LateRecords, Address: c.Address,
		LateRecordsByDefault: config.LateRecords == "",
		Tracer:               tracing.NewTracer(c.TracerProvider, "messaging.consumer.group.name", name)})
	return a, nil
}

func (a *App) openEngine() (state.Engine, error) {
	if a.config.InMemory {
		return state.NewMemory(), nil
	}
	// Uncommitted results and fetched records take another quarter, and as much again in garbage.
	return disk.Open(disk.Config{FS: a.files, Dir: a.config.Dir, App: a.plan.App, Memory: a.config.Memory / 8 * 7})
}

// Run processes records until ctx ends. Then it commits, leaves the group and returns nil. It
// outlasts outages. Before ctx ends it returns only an error that no wait can cure, such as a
// missing topic or right, or an error marked with sdk.Stop.
func (a *App) Run(ctx context.Context) (err error) {
	if a.running.Swap(true) {
		return errors.New("the App is running already: call NewApp for each copy")
	}
	defer a.running.Store(false)
	a.result.Store(nil)
	defer a.client.AddMetrics(a.collectMetrics())()
	defer func() { a.result.Store(new(err)) }()
	engine, err := a.openEngine()
	if err != nil {
		return err
	}
	return errors.Join(a.runner.Run(ctx, engine), engine.Close())
}
