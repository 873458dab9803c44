// Command validation measures what the validation of records costs a node. It starts the node,
// writes records of 1 KiB to topics with each kind of check in turn, and prints the medians of the
// node's processor time. It needs Linux. With TMPDIR on a tmpfs, the disk does not count.
//
//	go build -o troupe ./cmd/troupe && go run ./tests/bench/schemas/validation -troupe ./troupe
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

var (
	program    = flag.String("troupe", "troupe", "the `program` of the node")
	host       = flag.String("listen", "127.0.0.1:0", "the `address` of its listener for Kafka clients")
	megabytes  = flag.Int("megabytes", 100, "how much one measurement writes")
	batchBytes = flag.Int("batch", 1_000_000, "the largest batch in `bytes`")
	compress   = flag.Bool("lz4", false, "the producer compresses")
	rounds     = flag.Int("rounds", 5, "how often each topic is measured")
)

// topic is one kind of check.
type topic struct {
	typ    format.Type
	depth  string
	values [][]byte
	// costs are the node's seconds for a gigabyte.
	costs []float64
}

func (t *topic) name() string { return strings.ToLower(string(t.typ)) + "-" + t.depth }

func main() {
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	data, err := os.MkdirTemp("", "troupe-validation")
	if err != nil {
		return err
	}
	defer os.RemoveAll(data)
	node := exec.Command(*program, "server", "--data", data, "--listeners", "PLAINTEXT://"+*host, "--http", "127.0.0.1:0",
		"--registry", "127.0.0.1:0")
	out, err := node.StdoutPipe()
	if err == nil {
		err = node.Start()
	}
	if err != nil {
		return err
	}
	defer node.Wait()
	defer node.Process.Kill()
	ready, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return fmt.Errorf("the node has not started: %w", err)
	}
	addresses := map[string]string{}
	for word := range strings.FieldsSeq(ready) {
		name, address, _ := strings.Cut(word, "=")
		addresses[name] = address
	}
	return compare(node.Process.Pid, addresses["kafka"], addresses["registry"])
}

func compare(pid int, broker, registry string) error {
	codec := kgo.NoCompression()
	if *compress {
		codec = kgo.Lz4Compression()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(int32(*batchBytes)))
	if err != nil {
		return err
	}
	defer client.Close()
	topics := []*topic{{typ: format.Avro, depth: "none"}, {typ: format.Avro, depth: "id"}, {typ: format.Avro, depth: "payload"},
		{typ: format.Protobuf, depth: "payload"}, {typ: format.JSON, depth: "payload"}}
	for _, t := range topics {
		if err := t.create(client, registry); err != nil {
			return err
		}
	}
	for range *rounds {
		for _, i := range rand.Perm(len(topics)) { // a measurement leaves work to the next
			if err := topics[i].measure(client, pid); err != nil {
				return err
			}
		}
	}
	fmt.Println("topic             CPU s/GB  ratio  MB/s a core")
	for _, t := range topics {
		cost := median(t.costs)
		fmt.Printf("%-17s %8.3f %6.2f %12.0f\n", t.name(), cost, cost/median(topics[0].costs), 1000/cost)
	}
	return nil
}

// create creates the topic, its schema and its records.
func (t *topic) create(client *kgo.Client, registry string) error {
	ctx := context.Background()
	settings := map[string]*string{"schema.value.validation": &t.depth}
	if _, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, settings, t.name()); err != nil {
		return err
	}
	schema := sr.Schema{Schema: schemas[t.typ]}
	registrar, err := sr.NewClient(sr.URLs("http://" + registry))
	if err := errors.Join(err, schema.Type.UnmarshalText([]byte(t.typ))); err != nil {
		return err
	}
	version, err := registrar.CreateSchema(ctx, t.name()+"-value", schema)
	prefix := wire.SchemaID{ID: int32(version.ID)}.Append(nil)
	if t.typ == format.Protobuf {
		prefix = wire.AppendIndexes(prefix, nil)
	}
	for i := 0; i < 1000 && err == nil; i++ {
		var payload []byte
		payload, err = payloadOf(t.typ, i)
		t.values = append(t.values, slices.Concat(prefix, payload))
	}
	return err
}

func (t *topic) measure(client *kgo.Client, pid int) error {
	ctx, before, bytes := context.Background(), processorTime(pid), 0
	var failure kgo.FirstErrPromise
	for i := 0; bytes < *megabytes*1e6; i++ {
		value := t.values[i%len(t.values)]
		client.Produce(ctx, &kgo.Record{Topic: t.name(), Value: value}, failure.Promise())
		bytes += len(value)
	}
	err := failure.Err()
	t.costs = append(t.costs, (processorTime(pid)-before).Seconds()/float64(bytes)*1e9)
	return err
}

// processorTime returns how long the threads of a process have run. The clock ticks of its file
// stat would be too coarse.
func processorTime(pid int) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, file := range threads {
		var ran time.Duration
		if text, err := os.ReadFile(file); err == nil {
			fmt.Sscan(string(text), &ran)
		}
		sum += ran
	}
	return sum
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
