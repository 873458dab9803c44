//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

// readAll returns the sorted values and the errors of a loop that runs for up to ten seconds.
func readAll(topic *sdk.Topic[string], options sdk.ReadOptions) (values string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	var all []string
	for r, failure := range topic.Read(ctx, options) {
		err = errors.Join(err, failure)
		all = append(all, r.Value)
	}
	slices.Sort(all)
	return strings.Join(all, ""), err
}

// follow begins a loop. Its result checks the loop's next element.
func follow(t *testing.T, topic *sdk.Topic[string], options sdk.ReadOptions) func(value string, offset int64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute)
	next, stop := iter.Pull2(topic.Read(ctx, options))
	t.Cleanup(cancel)
	t.Cleanup(stop)
	return func(value string, offset int64, want error) {
		t.Helper()
		if r, err, ok := next(); !ok || r.Value != value || r.Offset != offset || !errors.Is(err, want) {
			t.Fatalf("the element is %q at %d, %v, want %q at %d, %v", r.Value, r.Offset, err, value, offset, want)
		}
	}
}

func TestReadSelectsRecords(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 3)
		writeTo(t, c, 0, "", "a")
		writeTo(t, c, 1, "", "b")
		middle := time.Now()
		writeTo(t, c, 0, "", "c")
		writeTo(t, c, 0, "", "d")
		prices := texts(connect(t, c), "prices")
		type options = sdk.ReadOptions
		for _, test := range []struct {
			options     options
			values, err string
		}{
			{options: options{}, values: "abcd"},
			{options: options{UntilEnd: true}, values: "abcd"},
			{options: options{UntilEnd: true, FromEnd: true}},
			{options: options{UntilEnd: true, Since: middle}, values: "cd"},
			{options: options{Partitions: []int32{1}}, values: "b"},
			{options: options{UntilEnd: true, Offsets: map[int32]int64{0: 2}}, values: "bd"},
			{options: options{FromEnd: true, Offsets: map[int32]int64{0: 1}}, values: "cd"},
			{options: options{Partitions: []int32{3}}, err: "no partition 3"},
			{options: options{Offsets: map[int32]int64{0: 4}}, err: "no offset 4"},
			{options: options{Partitions: []int32{1}, Offsets: map[int32]int64{0: 0}}, err: "not among"},
			{options: options{FromEnd: true, Since: middle}, err: "choose one"},
		} {
			values, err := readAll(prices, test.options)
			if values != test.values || (err == nil) != (test.err == "") || !strings.Contains(fmt.Sprint(err), test.err) {
				t.Errorf("%+v: %q, %v, want %q, %q", test.options, values, err, test.values, test.err)
			}
		}
		if _, err := readAll(texts(connect(t, c), "none"), options{UntilEnd: true}); !strings.Contains(fmt.Sprint(err), "does not exist") {
			t.Errorf("the error for a missing topic is %v", err)
		}
	})
}

func TestReadBeginsLater(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "", "a")
		prices := texts(connect(t, c), "prices")
		read := func(options sdk.ReadOptions, want string) *task {
			return background(t, func(context.Context) error {
				if values, err := readAll(prices, options); values != want || err != nil {
					t.Errorf("%+v: %q, %v, want %q", options, values, err, want)
				}
				return nil
			})
		}
		read(sdk.ReadOptions{FromEnd: true}, "bcd")
		last := read(sdk.ReadOptions{Since: time.Now().Add(2 * time.Second)}, "d")
		time.Sleep(time.Second)
		writeTo(t, c, 0, "", "b")
		growPrices(t, c, 2)
		writeTo(t, c, 1, "", "c")
		time.Sleep(2 * time.Second)
		writeTo(t, c, 0, "", "d")
		last.result(time.Minute)
	})
}

func TestReadReportsWhatItCannotDeliverAndGoesOn(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "", "bad")
		writeTo(t, c, 0, "", "a")
		network, picky := &cable{cluster: c}, sdk.String()
		picky.Decode = func(b []byte) (string, error) {
			if string(b) == "bad" {
				panic("bad")
			}
			return string(b), nil
		}
		expect := follow(t, sdk.NewTopic(connect(t, c, kgo.Dialer(network.dial)), "prices", picky), sdk.ReadOptions{})
		expect("", 0, sdk.ErrUndecodable)
		expect("a", 1, nil)
		network.unplug()
		writeTo(t, c, 0, "", "b")
		writeTo(t, c, 0, "", "c")
		trimPrices(t, c, 3)
		time.AfterFunc(3*time.Minute, network.plug)
		expect("", 3, sdk.ErrRecordsLost)
		expect("c", 3, nil)
		deletePrices(t, c)
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "", "d")
		expect("", 0, sdk.ErrLogReplaced)
		expect("d", 0, nil)
	})
}

func TestReadGoesBackInATruncatedLog(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3}, func(t *testing.T, c *chaos.Cluster) {
		expect := follow(t, texts(connect(t, c), "prices"), sdk.ReadOptions{})
		loseTail(t, c, func() {
			expect("1", 0, nil)
			expect("2", 1, nil)
		})
		expect("", 1, sdk.ErrLogReplaced)
		expect("3", 1, nil)
	})
}

func TestLeavingTheLoopFreesItsConnections(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.Write("prices", records(10, 10)...)
		network := &cable{cluster: c}
		prices := texts(connect(t, c, kgo.Dialer(network.dial)), "prices")
		time.Sleep(time.Second)
		before := network.connections()
		for range prices.Read(context.Background(), sdk.ReadOptions{}) {
			break
		}
		if after := network.connections(); after != before {
			t.Errorf("%d connections are open, and %d were before", after, before)
		}
	})
}

func TestReadUntilEndReportsThatItIsIncomplete(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.Write("prices", records(1, 1)...)
		prices := texts(connect(t, c), "prices")
		c.Kill(1)
		if _, err := readAll(prices, sdk.ReadOptions{UntilEnd: true}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestReadObeysTheIsolationLevel(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		producer, ctx := c.NewClient(kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("prices")), context.Background()
		err := errors.Join(producer.BeginTransaction(), producer.ProduceSync(ctx, kgo.StringRecord("a")).FirstErr())
		if err := errors.Join(err, producer.EndTransaction(ctx, kgo.TryAbort)); err != nil {
			t.Fatal(err)
		}
		for want, level := range map[string]kgo.IsolationLevel{"": kgo.ReadCommitted(), "a": kgo.ReadUncommitted()} {
			got, err := readAll(texts(connect(t, c, kgo.FetchIsolationLevel(level)), "prices"), sdk.ReadOptions{UntilEnd: true})
			if got != want || err != nil {
				t.Errorf("the values are %q, %v, want %q", got, err, want)
			}
		}
	})
}
