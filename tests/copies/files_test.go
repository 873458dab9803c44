//go:build integration

package copies

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

func (c cluster) runWithoutWarning(line string) {
	c.t.Helper()
	if out := c.run(line); strings.Contains(out, "warning") {
		c.t.Errorf("%s: %s", line, out)
	}
}

func TestAnImportRefusesAReorderedKey(t *testing.T) {
	c := withSource(t, "-p 2 -c retention.ms=-1", 0)
	older := " " + c.file("older", `{"partition":0,"timestamp":1,"key":"k","value":"old"}`)
	newer := " " + c.file("newer", `{"partition":1,"timestamp":2,"key":"k","value":"new"}`)
	c.refused("produce a --json"+newer+older, `the key "k" comes from partitions 1 and 0`, "Records sent before it: 1.")
	c.runWithoutWarning("produce a --json --any-order" + newer + older)
	c.runWithoutWarning("produce a --json --keep-partitions" + newer + older)
	c.runWithoutWarning("produce a --json" + older + older + newer)
}

func TestAnImportRefusesAnotherSchemaWithTheSameID(t *testing.T) {
	c, other := startWithSchemas(t), start(t)
	saved := c.run("consume a --from start --count 1 --json --registry "+c.registry,
		`"value_schema_hash":"7634d8ca3464e2ae"`)
	other.register("users", "s.avsc", strings.ReplaceAll(orderSchema, "Order", "User"))
	other.register("orders", "s.avsc", orderSchema)
	line := "produce a --json " + c.file("saved", saved) + " --registry "
	other.refused(line+other.registry, "schema 1 of this registry is not", "Records sent before it: 0.")
	other.run(line + other.registry + " --schema orders")
}

func TestAnExportReportsAnOpenTransaction(t *testing.T) {
	c := withSource(t, "-p 1", 3)
	const line = "consume a --from start --until-end --read-committed"
	c.runWithoutWarning(line)
	writer := c.client(kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("a"))
	c.must(writer.BeginTransaction())
	c.must(writer.ProduceSync(t.Context(), numbered(3, 5)...).FirstErr())
	for _, flags := range []string{"", " --group g"} {
		c.run(line+flags, "a/0 has an open transaction, so offsets 3 to 4 are not read")
	}
}

func TestRecordThatFitsOnlyCompressedIsCopiedAndImported(t *testing.T) {
	c := withSource(t, "-p 1", 0)
	records := numbered(0, 3000)
	for i, r := range records {
		r.Value = bytes.Repeat([]byte("article "), 100)
		if i%1000 == 500 {
			r.Value = bytes.Repeat([]byte("article "), 250_000)
		}
	}
	c.write("a", records, kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerBatchCompression(kgo.GzipCompression()))
	c.run("topic copy a copied", "copied 3,000 records")
	c.wantRecords("copied", records, byPartition)
	saved := c.file("saved", c.run("consume a --until-end --json"))
	c.run("produce imported --json --dry-run "+saved, "3,000 records would be written")
	c.refused("topic describe imported", "there is no topic")
	c.run("produce imported --json " + saved)
	c.wantRecords("imported", records, byPartition)
}

func TestAnImportStopsAtARecordThatIsTooLargeAndResumes(t *testing.T) {
	c := withSource(t, "-p 1 -c max.message.bytes=1000", 0)
	noise := make([]byte, 3000)
	rand.Read(noise)
	saved := c.file("saved", fmt.Sprintf("{\"value\":1}\n{\"value\":\"%x\"}\n{\"value\":3}", noise))
	c.refused("produce a --json --dry-run "+saved, "line 2 of", "max.message.bytes")
	c.refused("produce a --json "+saved, "line 2 of", "max.message.bytes")
	c.run("produce a --json --skip 2 " + saved)
	if got := c.run("consume a --until-end"); got != "1\n3\n" {
		t.Errorf("the topic has %q", got)
	}
}

func TestAnImportRefusesUndecodedSchemaIDsOfAnotherCluster(t *testing.T) {
	c, other := startWithSchemas(t), start(t)
	line := "produce b --json " + c.file("saved", c.run("consume a --from start --count 1 --json", `"cluster":"`))
	c.run(line)
	other.refused(line, "schema 1 of another cluster", "Records sent before it: 0.")
	other.run(line + " --raw")
	unnamed := "produce b --json " + c.file("unnamed", `{"value_base64":"AAAAAAEC"}`)
	other.refused(unnamed, "schema 1 of an unknown cluster", "--raw")
	other.run(unnamed + " --raw")
	other.run("produce b --json " + c.file("binary", `{"value_base64":"AH8AAAEC"}`))
}

func TestConsumeFindsRecords(t *testing.T) {
	c := withSource(t, "-p 1", 0)
	c.run("produce a --json " + c.file("saved", `{"key":"anna","value":{"total":7},"headers":{"via":"app"}}
		{"key":"annabel","value":{"total":700,"city":"München"},"headers":{"via":"web"}}
		{"key_base64":"AP8=","value":"text"} {"key":"anna","value":null}`))
	for flags, want := range map[string]string{"--record-key anna": "03", "--record-key anna -n 1": "0",
		"--record-key 0x00ff": "2", "-H via=web": "1", "-H via": "01", "--contains MÜNCHEN": "1",
		"--filter value.total>100 -H via": "1", "--record-key anna --filter value==null": "3"} {
		if got := c.run("consume a --until-end -f %o " + flags); got != want {
			t.Errorf("%s finds %s, want %s", flags, got, want)
		}
	}
	c.refused("consume a --filter valeu", "undeclared reference")
	c.refused("consume a --group g --record-key anna", "would lose the other records")
}

func TestARefusedImportHasWrittenExactlyTheEarlierRecords(t *testing.T) {
	c := startWithSchemas(t)
	c.register("ids-value", "s.avsc", orderSchema)
	c.register("plain-value", "s.json", `{"$schema":"http://json-schema.org/draft-07/schema#","type":"number"}`)
	const fitting = `"value":"\u0000\u0000\u0000\u0000\u0001\u0000"`
	ahead := fmt.Sprint(`"value":1,"timestamp":`, time.Now().Add(2*time.Hour).UnixMilli())
	for _, test := range []struct {
		topic, good, bad string
		isForeseen       bool
	}{
		{"future", `"value":1`, ahead, true},
		{"past -c message.timestamp.before.max.ms=60000", `"value":1`, `"value":1,"timestamp":5`, true},
		{"ids -c schema.value.validation=id", fitting, `"value":1`, true},
		{"plain -c schema.value.validation=payload", `"value":1`, `"value":true`, false},
	} {
		c.run("topic create -p 3 " + test.topic)
		topic, _, _ := strings.Cut(test.topic, " ")
		var lines []string
		for i := range 300 {
			lines = append(lines, fmt.Sprintf(`{"key":"%03d",%s}`, i, test.good))
		}
		mended := "produce --json --raw " + topic + " " + c.file("mended", strings.Join(lines, "\n"))
		lines[100] = `{"key":"100",` + test.bad + "}"
		line := "produce --json --raw " + topic + " " + c.file("saved", strings.Join(lines, "\n"))
		if test.isForeseen {
			c.refused(line+" --dry-run", "line 101 of")
		}
		wantKeys := func(count int) {
			keys := slices.Sorted(strings.FieldsSeq(c.run("consume --raw --until-end -f %k\\n " + topic)))
			isWhole := len(keys) == count && len(slices.Compact(keys)) == count
			if !isWhole || keys[count-1] != fmt.Sprintf("%03d", count-1) {
				t.Fatalf("%s has %q, want the first %d keys", topic, keys, count)
			}
		}
		c.refused(line, "1 records were not written, the first from line 101 of", "Records sent: 100.", "--skip 100")
		wantKeys(100)
		c.run(mended + " --skip 100")
		wantKeys(300)
	}
}

func TestNewRecordsFollowTheKeysOfTheirTarget(t *testing.T) {
	c := withSource(t, "-p 6", 50)
	c.run("topic create b -p 6 -c cleanup.policy=compact")
	c.write("b", numbered(0, 50), kgo.RecordPartitioner(partitioner.Named(new("crc32"))))
	c.run("produce b --json "+c.file("saved", `{"key":"k1","value":null} {"key":"k2","value":null}`), "crc32, as in b")
	c.run("topic copy a b --append", "crc32, as in b")
	c.write("a", numbered(50, 60))
	c.run("topic copy a b", "60 in total")
	if fitting := partitioner.Fitting(c.read("b"), 6); !slices.Equal(fitting, []string{"crc32"}) {
		t.Errorf("the keys follow %q", fitting)
	}
	c.write("b", numbered(0, 50))
	c.refused("topic copy a b --append --name mixed", "no single known partitioner")
}

func TestRefusedInputRegistersNoSchema(t *testing.T) {
	c := withSource(t, "-p 1", 0)
	line := "produce a --registry " + c.registry + " --schema "
	saved := " " + c.file("saved", `{"city":"Oslo"}`)
	c.refused(line+c.file("s.avsc", strings.ReplaceAll(orderSchema, "string", "int"))+saved, "line 1 of")
	c.run(line + c.file("s.avsc", orderSchema) + saved)
	c.run("consume a --until-end --json --registry "+c.registry, `"value":{"city":"Oslo"},"value_schema_id":1`)
	c.run("produce a --key-separator="+saved, "--key-separator is empty")
}
