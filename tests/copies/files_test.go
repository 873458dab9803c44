//go:build integration

package copies

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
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
