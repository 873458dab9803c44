//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

type handlerFunc = func(context.Context, sdk.Record[string]) error

// calls has the values that a handler has handled.
type calls struct {
	mu     sync.Mutex
	values []string
}

func (c *calls) handle(_ context.Context, r sdk.Record[string]) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values = append(c.values, r.Value)
	return nil
}

func (c *calls) all() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.values)
}

func (c *calls) await(t *testing.T, n int) {
	t.Helper()
	eventually(t, 3*time.Minute, fmt.Sprint(n, " records are handled"), func() bool { return len(c.all()) >= n })
}

func consume(t *testing.T, g *sdk.Group[string], handle handlerFunc) *task {
	return background(t, func(ctx context.Context) error { return g.Consume(ctx, handle) })
}

// eachMode runs a test with Consume and with Transact.
func eachMode(t *testing.T, test func(*testing.T, *chaos.Cluster, func(*sdk.Group[string], handlerFunc) *task)) {
	for name, run := range map[string]func(*sdk.Group[string], context.Context, handlerFunc) error{
		"Consume": (*sdk.Group[string]).Consume, "Transact": (*sdk.Group[string]).Transact,
	} {
		t.Run(name, func(t *testing.T) {
			oneNode(t, func(t *testing.T, c *chaos.Cluster) {
				c.CreateTopic("orders.dead-letters", 1)
				test(t, c, func(g *sdk.Group[string], handle handlerFunc) *task {
					return background(t, func(ctx context.Context) error { return run(g, ctx, handle) })
				})
			})
		})
	}
}

func TestGroupPausesWhileAllRecordsFail(t *testing.T) {
	eachMode(t, func(t *testing.T, c *chaos.Cluster, start func(*sdk.Group[string], handlerFunc) *task) {
		c.Write("orders", records(200, 50)...)
		g, handled, back := texts(connect(t, c), "orders").Group("billing"), &calls{}, time.Now().Add(10*time.Minute)
		var failures atomic.Int64
		start(g, func(ctx context.Context, r sdk.Record[string]) error {
			if time.Now().Before(back) {
				failures.Add(1)
				return errors.New("the database is down")
			}
			return handled.handle(ctx, r)
		})
		time.Sleep(9 * time.Minute)
		failsWith(t, g.Health(), "all records fail", "the database is down")
		handled.await(t, 200)
		succeeds(t, g.Health())
		topicHas(t, c, "orders.dead-letters")
		if n := failures.Load(); n > 50*9+600 {
			t.Errorf("%d calls have failed, which is more than one probe a second", n)
		}
	})
}

func TestQuietGroupOutlastsAnOutage(t *testing.T) {
	eachMode(t, func(t *testing.T, c *chaos.Cluster, start func(*sdk.Group[string], handlerFunc) *task) {
		c.Write("orders", records(4, 2)...)
		handled, back := &calls{}, time.Now().Add(4*time.Minute)
		start(texts(connect(t, c), "orders").Group("billing"), func(ctx context.Context, r sdk.Record[string]) error {
			if time.Now().Before(back) {
				return errors.New("the database is down")
			}
			return handled.handle(ctx, r)
		})
		time.Sleep(time.Until(back))
		handled.await(t, 4)
		topicHas(t, c, "orders.dead-letters")
	})
}

func TestLoneBadRecordIsDeadLetteredInBoundedTime(t *testing.T) {
	const retried = 22 * time.Second // the pauses of the default retries
	for name, test := range map[string]struct {
		change func(*sdk.Group[string])
		// goodAt is when another key gets a record, and letterAt the earliest time for the letter.
		goodAt, letterAt time.Duration
	}{
		"default":         {letterAt: 5 * time.Minute},
		"early success":   {goodAt: 5 * time.Second, letterAt: retried},
		"late success":    {goodAt: time.Minute, letterAt: time.Minute},
		"longer timeout":  {change: func(g *sdk.Group[string]) { g.OutageTimeout = time.Hour }, letterAt: time.Hour},
		"no timeout":      {change: func(g *sdk.Group[string]) { g.OutageTimeout = -1 }, letterAt: retried},
		"no pause":        {change: func(g *sdk.Group[string]) { g.PauseAfter = 0 }, letterAt: retried},
		"fewer retries":   {change: func(g *sdk.Group[string]) { g.Retries = 3 }},
		"shorter backoff": {change: func(g *sdk.Group[string]) { g.Backoff = time.Millisecond }},
	} {
		t.Run(name, func(t *testing.T) {
			oneNode(t, func(t *testing.T, c *chaos.Cluster) {
				c.CreateTopic("orders.dead-letters", 1)
				c.Write("orders", kgo.KeyStringRecord("a", "bad"))
				g, began := texts(connect(t, c), "orders").Group("billing"), time.Now()
				if test.change != nil {
					test.change(g)
				}
				consume(t, g, func(_ context.Context, r sdk.Record[string]) error {
					if r.Value == "bad" {
						return errors.New("no such customer")
					}
					return nil
				})
				if test.goodAt > 0 {
					time.Sleep(test.goodAt)
					c.Write("orders", kgo.KeyStringRecord("b", "good"))
				}
				time.Sleep(time.Until(began.Add(test.letterAt + 25*time.Second)))
				letters := c.ReadAll("orders.dead-letters")
				if len(letters) != 1 {
					t.Fatalf("the dead letters are %q", embed.Values(letters))
				}
				if at := letters[0].Timestamp.Sub(began); at < test.letterAt {
					t.Errorf("the letter was written after %v", at)
				}
			})
		})
	}
}

func TestBadRecordsAmongGoodOnesAreNoOutage(t *testing.T) {
	eachMode(t, func(t *testing.T, c *chaos.Cluster, start func(*sdk.Group[string], handlerFunc) *task) {
		c.Write("orders", records(100, 100)...)
		start(texts(connect(t, c), "orders").Group("billing"), func(_ context.Context, r sdk.Record[string]) error {
			if r.Offset >= 20 && r.Offset < 30 {
				return errors.New("no such customer")
			}
			return nil
		})
		c.AwaitGroup("billing")
		if letters := c.ReadAll("orders.dead-letters"); len(letters) != 10 {
			t.Errorf("the dead letters are %q", embed.Values(letters))
		}
	})
}

// A key that fails for ever leaves more gaps than a commit has room for.
func TestCleanStopRepeatsNothingBesideAFailingKey(t *testing.T) {
	eachMode(t, func(t *testing.T, c *chaos.Cluster, start func(*sdk.Group[string], handlerFunc) *task) {
		const count = 40_000
		c.Write("orders", records(count, 7)...)
		g, handled := texts(connect(t, c), "orders").Group("billing"), &calls{}
		g.Retries = sdk.Forever
		first := start(g, func(ctx context.Context, r sdk.Record[string]) error {
			if r.Key == "key 3" {
				return errors.New("the account is locked")
			}
			return handled.handle(ctx, r)
		})
		time.Sleep(time.Minute)
		succeeds(t, first.stop())
		if n := len(handled.all()); n < 10_000 || n >= count*6/7 {
			t.Errorf("%d records were handled ahead of the failing key", n)
		}
		start(g, handled.handle)
		handled.await(t, count)
		c.AwaitGroup("billing")
		chaos.NothingTwice(t, handled.all())
	})
}

func TestGroupFromTheEndReadsNewPartitionsAndTopicsWhole(t *testing.T) {
	eachMode(t, func(t *testing.T, c *chaos.Cluster, start func(*sdk.Group[string], handlerFunc) *task) {
		c.Write("orders", kgo.StringRecord("history"))
		g, handled := texts(connect(t, c), "orders").Group("billing"), &calls{}
		g.Options = []kgo.Opt{kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())}
		first := start(g, handled.handle)
		time.Sleep(5 * time.Second)
		succeeds(t, first.stop())
		c.AddPartitions("orders", 2)
		c.Write("orders", records(20, 20)...)
		start(g, handled.handle)
		handled.await(t, 20)
		c.RecreateTopic("orders")
		c.Write("orders", kgo.StringRecord("new"))
		handled.await(t, 21)
		if all := handled.all(); slices.Contains(all, "history") || all[20] != "new" {
			t.Errorf("handled are %q", all)
		}
	})
}

func TestGroupFitsASmallLimitForMetadata(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 1, Settings: map[string]string{"offset.metadata.max.bytes": "20"}}, func(t *testing.T, c *chaos.Cluster) {
		c.Write("orders", records(50, 5)...)
		client := connect(t, c)
		background(t, func(ctx context.Context) error {
			return texts(client, "orders").Group("billing").Transact(ctx, func(tx context.Context, r sdk.Record[string]) error {
				time.Sleep(time.Duration(r.Offset%3) * time.Second)
				return texts(client, "bills").Produce(tx, "", r.Value)
			})
		})
		c.AwaitGroup("billing")
		if bills := c.ReadAll("bills"); len(bills) != 50 {
			t.Errorf("the bills are %q", embed.Values(bills))
		}
	})
}

func TestPatternFindsNewTopicsAndNoDeadLetters(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.Write("orders-north", kgo.StringRecord("bad"), kgo.StringRecord("north"))
		c.Write("old-orders-west", kgo.StringRecord("west"))
		handled := &calls{}
		consume(t, sdk.NewPatternGroup(connect(t, c), "billing", sdk.String(), "orders-.*"), func(ctx context.Context, r sdk.Record[string]) error {
			if r.Value == "bad" {
				return sdk.Final(errors.New("bad"))
			}
			return handled.handle(ctx, r)
		})
		handled.await(t, 1)
		c.Write("orders-south", kgo.StringRecord("south"))
		time.Sleep(15 * time.Second)
		if all := handled.all(); !slices.Equal(all, []string{"north", "south"}) {
			t.Errorf("handled are %q", all)
		}
		topicHas(t, c, "orders-north.dead-letters", "bad")
	})
}

func TestHooksPauseAndHealthThroughAnOutage(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 2)
		g, handled := texts(connect(t, c), "orders").Group("billing"), &calls{}
		var owned atomic.Int64
		count := func(sign int64) func(context.Context, []sdk.TopicPartition) error {
			return func(_ context.Context, partitions []sdk.TopicPartition) error {
				owned.Add(sign * int64(len(partitions)))
				return nil
			}
		}
		g.OnAssigned = count(1)
		g.OnRevoked = count(-1)
		g.Pause()
		member := consume(t, g, handled.handle)
		c.Write("orders", records(10, 10)...)
		time.Sleep(5 * time.Minute)
		if succeeds(t, g.Health()); owned.Load() != 2 || len(handled.all()) > 0 {
			t.Errorf("a paused member has %d partitions, and has handled %q", owned.Load(), handled.all())
		}
		c.Kill(1)
		g.Resume()
		time.Sleep(5 * time.Minute)
		failsWith(t, g.Health(), "billing")
		c.Heal()
		c.AwaitGroup("billing")
		eventually(t, time.Minute, "the group is healthy", func() bool { return g.Health() == nil })
		chaos.NothingTwice(t, handled.all())
		c.Pause(1)
		takesAtMost(t, 45*time.Second, func() { succeeds(t, member.stop()) })
		c.Heal()
		if owned.Load() != 0 {
			t.Errorf("%d partitions were not revoked", owned.Load())
		}
	})
}

func TestRebalanceOutlastsAHandlerThatIgnoresItsContext(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 4)
		c.Write("orders", records(20, 20)...)
		g := texts(connect(t, c), "orders").Group("billing")
		slow := func(context.Context, sdk.Record[string]) error {
			time.Sleep(50 * time.Second)
			return nil
		}
		first := consume(t, g, slow)
		time.Sleep(2 * time.Second)
		consume(t, g, slow)
		c.AwaitGroup("billing")
		succeeds(t, first.stop())
	})
}

func TestShortenedLetterIsReturnedWhole(t *testing.T) {
	eachMode(t, func(t *testing.T, c *chaos.Cluster, start func(*sdk.Group[string], handlerFunc) *task) {
		c.CreateTopic("small", 1, "max.message.bytes=2000")
		large := strings.Repeat("x", 100_000)
		c.Write("orders", kgo.StringRecord(large))
		client := connect(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
		g, handled := texts(client, "orders").Group("billing"), &calls{}
		g.DeadLetters = "small"
		start(g, func(ctx context.Context, r sdk.Record[string]) error {
			if r.Offset == 0 {
				return sdk.Final(errors.New("too early"))
			}
			return handled.handle(ctx, r)
		})
		c.AwaitGroup("billing")
		_, err := client.Redrive(context.Background(), "billing", sdk.RedriveOptions{DeadLetters: []string{"small"}})
		succeeds(t, err)
		if handled.await(t, 1); handled.all()[0] != large {
			t.Errorf("the record has %d bytes", len(handled.all()[0]))
		}
	})
}

func TestGroupRefusesOptionsThatBreakAGuarantee(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		orders := texts(connect(t, c), "orders")
		for word, option := range map[string]kgo.Opt{
			"NewGroup": kgo.ConsumeTopics("returns"), "another group": kgo.ConsumerGroup("other"), "AutoCommitMarks": kgo.AutoCommitMarks(),
			"KeepControlRecords": kgo.KeepControlRecords(), "read_uncommitted": kgo.FetchIsolationLevel(kgo.ReadUncommitted()),
		} {
			g := orders.Group("billing")
			g.Options = []kgo.Opt{option}
			failsWith(t, g.Transact(context.Background(), (&calls{}).handle), word)
		}
		g := orders.Group("billing")
		g.DeadLetters = "orders"
		failsWith(t, g.Consume(context.Background(), (&calls{}).handle), "own dead letters")
	})
}

func TestOutputsThatFitOneByOneAreWritten(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("pages", 1, "max.message.bytes=3000")
		c.Write("orders", kgo.StringRecord("book"))
		client := connect(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
		background(t, func(ctx context.Context) error {
			return texts(client, "orders").Group("billing").Transact(ctx, func(tx context.Context, _ sdk.Record[string]) error {
				page := sdk.Record[string]{Value: strings.Repeat("x", 1000)}
				return texts(client, "pages").ProduceBatch(tx, slices.Repeat([]sdk.Record[string]{page}, 20))
			})
		})
		c.AwaitGroup("billing")
		if n := len(c.ReadAll("pages")); n != 20 {
			t.Errorf("%d pages are written", n)
		}
	})
}

func TestMemberKeepsItsPlaceWhenItsOffsetsExpire(t *testing.T) {
	settings := map[string]string{"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "10000"}
	chaos.Run(t, chaos.Plan{Nodes: 1, Limit: time.Hour, Settings: settings}, func(t *testing.T, c *chaos.Cluster) {
		c.Write("orders", records(5, 5)...)
		client := connect(t, c)
		background(t, func(ctx context.Context) error {
			return texts(client, "orders").Group("billing").Transact(ctx, func(tx context.Context, r sdk.Record[string]) error {
				return texts(client, "bills").Produce(tx, "", r.Value)
			})
		})
		c.AwaitGroup("billing")
		c.CutOffClients()
		time.Sleep(5 * time.Minute)
		c.Heal()
		c.Write("orders", kgo.StringRecord("last"))
		time.Sleep(2 * time.Minute)
		if bills := embed.Values(c.ReadAll("bills")); len(bills) != 6 {
			t.Errorf("the bills are %q", bills)
		}
	})
}

func TestRefusedLetterHoldsUpNoOther(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1, "cleanup.policy=compact")
		letters := []*kgo.Record{letterOf("billing", "late", "a", 0), letterOf("billing", "late", "b", 1), letterOf("billing", "late", "c", 2)}
		for _, l := range letters {
			l.Key = l.Value
		}
		letters[1].Key = nil
		c.Write("orders.dead-letters", letters...)
		var refused []int64
		options := sdk.RedriveOptions{DeadLetters: orderLetters, ReplaceNewer: true, Report: func(l sdk.Letter) {
			if l.Err != nil {
				refused = append(refused, l.Offset)
			}
		}}
		n, err := connect(t, c).Redrive(context.Background(), "billing", options)
		if succeeds(t, err); n != 2 || !slices.Equal(refused, []int64{1}) {
			t.Errorf("%d letters are returned, and those of the offsets %v refused", n, refused)
		}
		topicHas(t, c, "orders", "a", "c")
	})
}

func TestGroupRebalancesAfterTheBrokersClockHasJumped(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		line, handled := &cable{cluster: c}, &calls{}
		consume(t, texts(connect(t, c, kgo.Dialer(line.dial)), "orders").Group("billing"), handled.handle)
		time.Sleep(10 * time.Second)
		c.SkewClock(1, -time.Hour)
		time.Sleep(time.Minute)
		c.SkewClock(1, 0)
		time.Sleep(10 * time.Second)
		line.unplug()
		consume(t, texts(connect(t, c), "orders").Group("billing"), handled.handle)
		c.Write("orders", kgo.StringRecord("order"))
		handled.await(t, 1)
	})
}

func TestStaticMemberOfTheConsumerProtocolIsReplacedAtOnce(t *testing.T) {
	eachMode(t, func(t *testing.T, c *chaos.Cluster, start func(*sdk.Group[string], handlerFunc) *task) {
		c.Write("orders", kgo.StringRecord("first"))
		g, handled := texts(connect(t, c), "orders").Group("billing"), &calls{}
		g.Options = []kgo.Opt{kgo.InstanceID("one"), kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())}
		first := start(g, handled.handle)
		handled.await(t, 1)
		succeeds(t, first.stop())
		c.Write("orders", kgo.StringRecord("second"))
		start(g, handled.handle)
		takesAtMost(t, 10*time.Second, func() { handled.await(t, 2) })
	})
}
