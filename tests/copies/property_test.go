//go:build integration

package copies

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

var seed = flag.Uint64("copies.seed", 1, "the seed of the records and of the pauses before kills")

var awkward = []string{"null", `"`, `\`, `\u0041`, "\r\n", "\x00", "\x7f", "é😀", "\ufeff", "\ufffd", "\u202e", "<&>",
	"{", "}", "[", ",", ":", " ", "\xed\xa0\x80", "\u2028", `{"a": 1}`, "1.10"}

func arbitraryBytes(random *rand.Rand, size int) []byte {
	content := []byte{}
	switch random.IntN(8) {
	case 0:
		return nil
	case 1:
	case 2, 3, 4:
		for range random.IntN(6) {
			content = append(content, awkward[random.IntN(len(awkward))]...)
		}
	default:
		for range random.IntN(size) {
			content = append(content, byte(random.Uint32()))
		}
	}
	return content
}

// fill creates a topic with arbitrary records, of which some are aborted. It returns the others.
func (c cluster) fill(topic string, random *rand.Rand, options ...kgo.Opt) (committed []*kgo.Record) {
	c.run("topic create -p 3 -c retention.ms=-1 " + topic)
	keys := make([][]byte, 200)
	for i := range keys {
		keys[i] = arbitraryBytes(random, 20)
	}
	client := c.client(append(options, kgo.TransactionalID(topic))...)
	for round := range 20 {
		records := make([]*kgo.Record, 400)
		for i := range records {
			r := &kgo.Record{Topic: topic, Key: keys[random.IntN(len(keys))], Value: arbitraryBytes(random, 3000),
				Timestamp: time.UnixMilli(1 + random.Int64N(1.7e12))}
			for range random.IntN(4) { // kcat ends a name at a zero byte
				name := strings.ReplaceAll(string(keys[random.IntN(12)]), "\x00", "")
				r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: arbitraryBytes(random, 10)})
			}
			records[i] = r
		}
		commits := round%4 != 3
		c.must(client.BeginTransaction())
		c.must(client.ProduceSync(c.t.Context(), records...).FirstErr())
		c.must(client.EndTransaction(c.t.Context(), kgo.TransactionEndTry(commits)))
		if commits {
			committed = append(committed, records...)
		}
	}
	return committed
}

// rawFlag returns --raw for the import of kcat's dump. That names no cluster, and arbitrary bytes
// can look like a schema ID.
func rawFlag(topic string) string {
	if strings.Contains(topic, "-kcat") {
		return " --raw"
	}
	return ""
}

func TestArbitraryRecordsSurviveAFile(t *testing.T) {
	t.Parallel()
	c, source := startOrKafka(t)
	want := c.fill(source, rand.New(rand.NewPCG(*seed, 0)))
	for topic, saved := range map[string]string{
		source + "-ours": c.run("consume --from start --until-end --read-committed --json " + source),
		source + "-kcat": c.dump(source),
	} {
		c.run("topic create -p 5 -c retention.ms=-1 " + topic + " " + topic + "-hashed")
		c.run("produce --json --keep-partitions " + topic + " " + c.file("saved", saved) + rawFlag(topic))
		c.wantRecords(topic, want, byPartition)
		c.run("produce --json " + topic + "-hashed " + c.file("saved", saved) + rawFlag(topic))
		c.wantRecords(topic+"-hashed", want, byKey)
	}
}

func TestArbitraryRecordsSurviveKills(t *testing.T) {
	t.Parallel()
	for partitions, order := range map[int]func(*kgo.Record) string{3: byPartition, 7: byKey} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(*seed, uint64(partitions)))
			target, topic := startOrKafka(t)
			source := target
			line := fmt.Sprintf("topic copy %s %[1]s-copy --json -p %d", topic, partitions)
			if partitions == 3 {
				source = start(t)
				line += " --raw --target-cluster " + target.addr
			}
			want := source.fill(topic, random)
			// The kills go on until a third is committed, however slow the machine is.
			for kills := 0; kills < 12 || len(target.read(topic+"-copy")) < len(want)/3; kills++ {
				if kills == 60 {
					t.Fatal("the killed runs make no progress")
				}
				process := source.command(line + " --rate 300KiB")
				source.must(process.Start())
				// The pauses aim at the start, at the first commit of records, and anywhere.
				pauses := []int{random.IntN(150), 530 + random.IntN(120), random.IntN(1000 + 50*kills)}
				time.Sleep(time.Duration(pauses[kills%3]) * time.Millisecond)
				source.must(process.Process.Kill())
				if err := process.Wait(); process.ProcessState.Exited() {
					t.Fatalf("run %d has ended before its kill: %v", kills, err)
				}
			}
			out, err := source.command(line).Output()
			source.must(err)
			var result struct {
				Records int
				Total   int `json:"total_records"`
			}
			source.must(json.Unmarshal(out, &result))
			isResumed := result.Records > 0 && result.Records < len(want) && result.Total == len(want)
			if !isResumed || !strings.Contains(string(out), "read_committed") {
				t.Fatalf("want the rest of %d records, and a warning: %s", len(want), out)
			}
			source.run(line, `"records": 0`)
			target.wantRecords(topic+"-copy", want, order)
		})
	}
}

// consoleExport starts a console, and downloads a topic from it.
func (c cluster) consoleExport(topic, flags string) string {
	console := c.command("console --listen 127.0.0.1:0" + flags)
	out, err := console.StdoutPipe()
	c.must(err)
	c.must(console.Start())
	defer console.Wait()
	defer console.Process.Kill()
	line, err := bufio.NewReader(out).ReadString('\n')
	c.must(err)
	address := strings.TrimSuffix(strings.Fields(line[strings.Index(line, "http://"):])[0], "/")
	response, err := http.Get(address + "/records-export?topic=" + topic)
	c.must(err)
	defer response.Body.Close()
	file, err := io.ReadAll(response.Body)
	c.must(err)
	return string(file)
}

// Each way out and back in ends in a topic of the source's size, without a flag for partitions.
func TestArbitraryRecordsKeepTheirPartitionsOnEachWay(t *testing.T) {
	t.Parallel()
	for name := range partitioner.ByName {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, source := startOrKafka(t)
			want := c.fill(source, rand.New(rand.NewPCG(*seed, 1)), kgo.RecordPartitioner(partitioner.Named(&name)))
			c.run("topic copy " + source + " " + source + "-copy")
			c.wantRecords(source+"-copy", want, byPartition)
			for way, saved := range map[string]string{
				"consume": c.run("consume --until-end --read-committed --json " + source),
				"kcat":    c.dump(source),
				"console": c.consoleExport(source, ""),
			} {
				for i, flags := range []string{"", " --order-by-time"} {
					topic := fmt.Sprint(source, "-", way, i)
					c.run("topic create -p 3 -c retention.ms=-1 " + topic)
					c.run("produce --json " + topic + " " + c.file("saved", saved) + flags + rawFlag(topic))
					c.wantRecords(topic, want, byPartition)
				}
			}
		})
	}
}
