// Command catalog compares a node whose registry has many versions with one whose registry is
// empty: the time from the start to the first answer, the memory at rest, and the time to register
// a version. It needs Linux.
//
//	go build -o troupe ./cmd/troupe && go run ./tests/bench/schemas/catalog -troupe ./troupe
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

var (
	program  = flag.String("troupe", "troupe", "the `program` of the nodes")
	versions = flag.Int("versions", 100_000, "how many versions the full registry has")
	subjects = flag.Int("subjects", 10_000, "how many subjects they belong to")
	fields   = flag.Int("fields", 10, "how many fields a schema has")
)

const (
	registrations = 1000
	// restTime lets an idle node return its garbage.
	restTime = 22 * time.Second
	// clockTick is the unit of the times in /proc.
	clockTick = 10 * time.Millisecond
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	data, err := os.MkdirTemp("", "troupe-catalog")
	if err != nil {
		return err
	}
	defer os.RemoveAll(data)
	empty, full := &node{name: "empty", data: data + "/empty"}, &node{name: "full", data: data + "/full"}
	defer empty.stop()
	defer full.stop()
	if err := errors.Join(empty.start(), full.start()); err != nil {
		return err
	}
	textBytes, err := full.fill()
	if err != nil {
		return err
	}
	both := []*node{empty, full}
	for _, n := range both {
		n.stop()
		began := time.Now()
		if err := n.start(); err != nil {
			return err
		}
		fmt.Printf("%-5s  start to the first answer: %v, processor time %v\n", n.name, time.Since(began).Round(time.Millisecond), n.processorTime())
	}
	time.Sleep(restTime)
	added := full.residentBytes() - empty.residentBytes()
	fmt.Printf("memory at rest: %d MB more for %d MB of text, %.2fx\n", added/1e6, textBytes/1e6, float64(added)/float64(textBytes))
	for _, n := range both {
		if err := n.measureRegistrations(); err != nil {
			return err
		}
	}
	return nil
}

func schemaText(number int) string {
	var all []string
	for i := range *fields {
		all = append(all, fmt.Sprintf(`{"name":"field_%d","type":["null","string"],"default":null}`, i))
	}
	return fmt.Sprintf(`{"type":"record","name":"R","doc":"%d","fields":[%s]}`, number, strings.Join(all, ","))
}

func subjectName(number int) string { return fmt.Sprintf("topic-%d-value", number%*subjects) }

type node struct {
	name, data      string
	process         *exec.Cmd
	kafka, registry string
}

// start returns when the registry has answered a request that needs the whole catalog.
func (n *node) start() error {
	n.process = exec.Command(*program, "server", "--data", n.data, "--listeners", "PLAINTEXT://127.0.0.1:0", "--http", "127.0.0.1:0",
		"--registry", "127.0.0.1:0")
	out, err := n.process.StdoutPipe()
	if err == nil {
		err = n.process.Start()
	}
	if err != nil {
		n.process = nil
		return err
	}
	if _, err := fmt.Fscanf(out, "ready kafka=%s http=%s registry=%s", &n.kafka, new(string), &n.registry); err != nil {
		return fmt.Errorf("the node has not started: %w", err)
	}
	return discard(http.Get("http://" + n.registry + "/config"))
}

func (n *node) stop() {
	if n.process != nil {
		_ = n.process.Process.Signal(syscall.SIGTERM) // it may have ended
		_ = n.process.Wait()
	}
}

func discard(r *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if body, err := io.ReadAll(r.Body); err != nil || r.StatusCode != http.StatusOK {
		return fmt.Errorf("the node responds with %s: %s %v", r.Status, body, err)
	}
	return nil
}

// fill writes the versions to the topic, as a migration does. It returns the bytes of their texts.
func (n *node) fill() (textBytes int, err error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(n.kafka), kgo.DefaultProduceTopic(message.SchemasTopic),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	var records []*kgo.Record
	for i := range *versions {
		v := catalog.Version{Schema: catalog.NewSchema(format.Avro, schemaText(i), nil, nil, nil), Subject: subjectName(i),
			Number: int32(i / *subjects + 1), ID: int32(i + 1)}
		r := v.Record()
		records = append(records, kgo.KeySliceRecord(r.Key, r.Value))
		textBytes += len(v.Text)
	}
	return textBytes, client.ProduceSync(context.Background(), records...).FirstErr()
}

// measureRegistrations adds a version to each of many subjects. In an empty registry these get a
// first version before, so that both nodes check compatibility.
func (n *node) measureRegistrations() error {
	var times []time.Duration
	var before time.Duration
	for round := range 2 {
		times = nil
		before = n.processorTime()
		for i := range registrations {
			body := fmt.Sprintf(`{"schema":%q}`, schemaText(*versions+round*registrations+i))
			url, began := "http://"+n.registry+"/subjects/"+subjectName(i)+"/versions", time.Now()
			if err := discard(http.Post(url, "application/json", strings.NewReader(body))); err != nil {
				return err
			}
			times = append(times, time.Since(began))
		}
	}
	slices.Sort(times)
	fmt.Printf("%-5s  registration: median %v, processor time %v\n", n.name, times[len(times)/2].Round(time.Microsecond),
		(n.processorTime()-before)/registrations)
	return nil
}

// procFields returns the words after a text in one of the node's files in /proc.
func (n *node) procFields(file, after string) []string {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", n.process.Process.Pid, file))
	if err != nil {
		log.Panic(err)
	}
	_, rest, _ := strings.Cut(string(content), after)
	return strings.Fields(rest)
}

func (n *node) processorTime() (sum time.Duration) {
	for _, field := range n.procFields("stat", ") ")[11:13] {
		ticks, _ := strconv.Atoi(field)
		sum += time.Duration(ticks) * clockTick
	}
	return sum
}

func (n *node) residentBytes() int {
	kib, _ := strconv.Atoi(n.procFields("status", "RssAnon:")[0])
	return kib << 10
}
