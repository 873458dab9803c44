package worker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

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
