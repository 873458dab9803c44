//go:build integration

package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRecordsThatATopicRefusesAreBadRecords(t *testing.T) {
	t.Parallel()
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{counterSource}}, embed.Registry())
	registry, err := sr.NewClient(sr.URLs(c.Broker.RegistryURL()))
	must(t, err)
	_, err = registry.CreateSchema(t.Context(), "t-value", sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"string","pattern":"[^34]$"}`})
	must(t, err)
	c.Broker.CreateTopic("t", 3, "schema.value.validation=payload")
	settings := []string{"connector.class=CounterSource", "topic=t", "count=30", "value.converter=JsonConverter",
		"value.converter.schemas.enable=false", "key.converter=StringConverter"}
	c.Put("in", settings...)
	c.AwaitError("in", `the record for "t" with the key "0:3"`)

	c.Put("in", append(settings, "errors.tolerance=all")...)
	c.Await("six skipped records", func() bool { return c.Status("in").Tasks[0].Skipped == 6 })
	var want []string
	for n := range 30 {
		if n%10 != 3 && n%10 != 4 {
			want = append(want, fmt.Sprintf(`"0:%d"`, n))
		}
	}
	got := c.AwaitValues("t", len(want))
	if slices.Sort(want); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("the topic has %s", strings.Join(got, " "))
	}
}

// gated is a source of long records without keys. It has as many as the test allows.
type gated struct {
	allowed *atomic.Int64
	next    int64
}

func (g *gated) Poll(ctx context.Context) (connect.Batch, error) {
	for ; g.next >= g.allowed.Load(); time.Sleep(5 * time.Millisecond) {
		if ctx.Err() != nil {
			return connect.Batch{}, ctx.Err()
		}
	}
	g.next++
	return connect.Batch{Records: []connect.Record{{Topic: "t", Value: connect.String(fmt.Sprintf("%5000d", g.next))}},
		Offsets: []connect.Offset{{Partition: connect.Fields{"p": 0}, Position: connect.Fields{"next": g.next}}}}, nil
}

func (*gated) Close() error { return nil }

func TestARunningSourceFollowsTheSettingsOfItsTopic(t *testing.T) {
	t.Parallel()
	for _, change := range [][3]string{{"max.message.bytes", "1000", "9000"}, {"cleanup.policy", "compact", "delete"}} {
		var allowed atomic.Int64
		c := connecttest.Start(t, &connect.Connector{Class: "test.Gated",
			OpenSource: func(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
				return &gated{&allowed, t.Position(connect.Fields{"p": 0}).Int("next")}, nil
			}})
		c.Broker.CreateTopic("t", 1, change[0]+"="+change[1])
		c.Put("in", "connector.class=Gated", "errors.tolerance=all", "value.converter=StringConverter")
		allowed.Add(1)
		c.Await("a skipped record", func() bool { return c.Status("in").Tasks[0].Skipped == 1 })
		_, err := kadm.NewClient(c.Broker.NewClient()).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: change[0], Value: &change[2]}}, "t")
		must(t, err)
		allowed.Add(1)
		if got := c.AwaitValues("t", 1); len(got) != 1 || strings.TrimSpace(got[0]) != "2" {
			t.Errorf("after a change of %s the topic has %d records", change[0], len(got))
		}
	}
}

// handed is a source of the batches that a test hands to it.
type handed chan connect.Batch

func (h handed) Poll(ctx context.Context) (connect.Batch, error) {
	select {
	case batch := <-h:
		return batch, nil
	case <-ctx.Done():
		return connect.Batch{}, ctx.Err()
	}
}

func (handed) Close() error { return nil }

func TestASourceCanOmitItsBadRecords(t *testing.T) {
	t.Parallel()
	source, omitted := make(handed, 1), make(chan string, 2)
	c := connecttest.Start(t, &connect.Connector{Class: "Handed",
		OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) { return source, nil }})
	c.Broker.CreateTopic("t", 1, "max.message.bytes=1000", "message.timestamp.after.max.ms=60000")
	c.Put("in", "connector.class=Handed", "value.converter=StringConverter")
	record := func(value string, ahead time.Duration) connect.Record {
		return connect.Record{Topic: "t", Value: connect.String(value), Time: time.Now().Add(ahead),
			Headers: []connect.Header{{Key: value[:1]}}}
	}
	large := record(strings.Repeat("x", 1000), 0)
	source <- connect.Batch{Records: []connect.Record{record("a", 0), large, record("y", time.Hour), record("b", 0)},
		Omit: func(r *connect.Record, _ error) bool {
			omitted <- r.Headers[0].Key
			return true
		}}
	if got := fmt.Sprint(c.AwaitValues("t", 2), <-omitted, <-omitted); got != "[a b]xy" {
		t.Errorf("the written and the omitted records are %s", got)
	}
	source <- connect.Batch{Records: []connect.Record{large}, Omit: func(*connect.Record, error) bool { return false }}
	c.AwaitError("in", "raise the topic's max.message.bytes")
}
