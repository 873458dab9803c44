//go:build integration

package worker_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// oneBatch is a source of given records.
type oneBatch []connect.Record

func (b oneBatch) Poll(context.Context) (connect.Batch, error) {
	return connect.Batch{Records: b}, io.EOF
}
func (oneBatch) Close() error { return nil }

func (b oneBatch) connector() *connect.Connector {
	return &connect.Connector{Class: "Once", OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) { return b, nil }}
}

func TestAKeyKeepsItsPartitionWhenItsSchemaChanges(t *testing.T) {
	t.Parallel()
	key := func(of connect.Type, id any) connect.Data {
		s := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "id", Schema: &connect.Schema{Type: of}}}}
		return connect.Data{Schema: s, Value: &connect.Struct{Schema: s, Values: []any{id}}}
	}
	var batch oneBatch
	for id := range int32(20) {
		batch = append(batch, connect.Record{Topic: "t", Key: key(connect.TypeInt32, id)},
			connect.Record{Topic: "t", Key: key(connect.TypeInt64, int64(id))})
	}
	c := connecttest.Start(t, batch.connector())
	c.Put("in", "connector.class=Once", "topic.creation.default.partitions=5")
	c.AwaitValues("t", len(batch))
	java := kgo.StickyKeyPartitioner(nil).ForTopic("t")
	for _, r := range c.Broker.ReadAll("t") {
		_, payload, _ := strings.Cut(strings.TrimSuffix(string(r.Key), "}"), `"payload":`)
		if want := java.Partition(&kgo.Record{Key: []byte(payload)}, 5); int(r.Partition) != want {
			t.Errorf("%s is in partition %d, want %d", r.Key, r.Partition, want)
		}
	}
}

func TestAWorkersDefaultsCanHaveReferences(t *testing.T) {
	t.Setenv("CONNECT_CONVERTER", "StringConverter")
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{oneBatch{{Topic: "t",
		Value: connect.String("a")}}.connector()},
		Defaults: map[string]string{"value.converter": "${env:CONNECT_CONVERTER}"}, SecretVariables: []string{"CONNECT_*"}})
	c.Put("in", "connector.class=Once")
	if values := c.AwaitValues("t", 1); values[0] != "a" {
		t.Errorf("the values are %q", values)
	}
}
