//go:build integration

package iceberg

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// controlEvent returns one of Apache's sink, without its schema and payload.
func controlEvent(kind int64, group string) *kgo.Record {
	value := []byte("\xc2\x01\x00\x02{}0123456789abcdef")
	for _, n := range []int64{kind, 1_700_000_000_000_000, int64(len(group))} {
		value = binary.AppendVarint(value, n)
	}
	return &kgo.Record{Value: append(value, group...)}
}

func testUnfinishedJavaCommit(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	admin := kadm.NewClient(icetest.Must(kgo.NewClient(kgo.SeedBrokers(c.Broker.Addrs()...))))
	defer admin.Close()
	commitFirst := func(group, topic string) {
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, 1, -1)
		f.must(admin.CommitAllOffsets(f.Context(), group, offsets))
	}
	c.Broker.CreateTopic("t", 1)
	c.Broker.CreateTopic("control", 1)
	produce(c, numbered(0, 1)...)
	f.ice.Create(f.T, f.table, oneColumn, "", nil)
	c.Broker.Write("control", controlEvent(1, "connect-sink"), controlEvent(2, "connect-sink"),
		controlEvent(1, "connect-sink2"))
	commitFirst("connect-sink", "t")
	f.start(c, "connector.class="+apacheClass, "iceberg.tables="+f.table, "iceberg.control.topic=control",
		"value.converter=JsonConverter", "value.converter.schemas.enable=false")
	c.AwaitError("sink", "stopped during a commit")
	f.want()

	f.ice.Append(f.T, f.table, numbered(0)...)
	commitFirst("connect-sink-coord", "control")
	f.await(c, numbered(0, 1)...)
}
