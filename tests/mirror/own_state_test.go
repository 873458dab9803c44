//go:build integration

package mirror

import (
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func keyedRecord(topic, key, value string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
}

func TestAnEmptyRegistryIsAGapForAValidatedTopic(t *testing.T) {
	t.Parallel()
	east, west := newRESTRegistry(t), newRESTRegistry(t)
	west.wantPrinted(west.troupe("schema", "copy", "--from", east.url, "--registry", west.url), "user's rights", true)
	east.register("orders-value", `"long"`, "")
	east.troupe("topic", "create", "orders", "--config", "schema.value.validation=payload")
	const gap = "this cluster has no schemas"
	west.wantPrinted(strings.Join(west.mirror(east.region, "--exclude-topics", "_schemas").LeftBehind, " "), gap, true)
	west.refused(gap, "mirror", "verify", "m")
	west.refused("records are equal, but this cluster is not ready", "mirror", "verify", "m")
	west.refused("exit status 1", "mirror", "verify", "m")
	west.refused("exit status 4", "mirror", "verify", "m", "--exit-code")
	west.call("PUT", "/config", `{"compatibility":"NONE"}`)
	west.refused(gap, "mirror", "verify", "m")
	west.copyFrom(east.url)
	west.troupe("mirror", "verify", "m")
}

func segmentOfOneRecord() []byte {
	const lengthEnd, checksumEnd = 12, 21
	r := kmsg.Record{Key: []byte(`{"keytype":"NOOP"}`), Value: []byte("{}")}
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	b := kmsg.RecordBatch{Magic: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1,
		Records: r.AppendTo(nil)}
	b.Length = int32(len(b.AppendTo(nil)) - lengthEnd)
	b.CRC = int32(crc32.Checksum(b.AppendTo(nil)[checksumEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return b.AppendTo(nil)
}

func TestSalvageRefusesTopicsWithState(t *testing.T) {
	t.Parallel()
	r := newRegion(t, 1)
	for _, topic := range []string{"_schemas", "w-configs", "w-offsets", "w-status", "my-app-topology",
		"my-app-sums-changelog", "order-status", "net-topology"} {
		r.create(topic, 1, "cleanup.policy=compact")
	}
	file := filepath.Join(t.TempDir(), "0.log")
	r.must(os.WriteFile(file, segmentOfOneRecord(), 0o600))
	r.troupe("salvage", "produce", "_schemas", file)
	r.produce(keyedRecord("my-app-topology", "changelog sums",
		`{"application":"my-app","type":"changelog","name":"sums","topic":"my-app-sums-changelog"}`))
	for _, topic := range []string{"_schemas", "w-offsets", "my-app-sums-changelog"} {
		r.produce(keyedRecord(topic, `{"keytype":"NOOP"}`, "{}"))
	}
	for _, topic := range []string{"order-status", "net-topology"} {
		r.produce(keyedRecord(topic, "another key", "{}"))
	}
	for topic, remedy := range map[string]string{"_schemas/0": "schema register", "w-offsets": "troupe connect",
		"my-app-topology": "input topics", "my-app-sums-changelog": "input topics"} {
		r.refused(remedy, "salvage", "produce", topic, file)
	}
	r.troupe("salvage", "produce", "w-offsets", file, "--force")
	r.troupe("salvage", "produce", "order-status", file)
	r.troupe("salvage", "produce", "net-topology", file)
}

func TestAFailoverAfterARestartNamesItsGroups(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 5)
	east.commit("billing", "orders", 2)
	east.troupe("queue", "reset", "workers", "--topic", "orders", "--to", "start")
	west.mirror(east)
	west.awaitOffset("billing", "orders", 2)
	west.troupe("mirror", "verify", "m")
	west.commit("own", "orders", 1)
	east.kill()
	west.restart()
	west.eventually(func() error {
		groups := strings.Join(west.preview().Groups, " ")
		return unless(groups == "billing workers", "the groups are %q", groups)
	})
	west.wantPrinted(strings.Join(west.failover().Groups, " "), "billing workers", true)
}
