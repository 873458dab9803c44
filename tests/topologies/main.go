//go:build integration

// Command topologies runs small topologies of sdk/streams on records from its standard input, and
// prints their results, so that they can be compared with those of Java's Kafka Streams.
//
//	go run -tags integration ./tests/topologies <in.jsonl
//
// Each line is JSON. One that names a topology begins a run with empty state, and is copied to the
// output. The records that follow go to the topics a and b. Keys are strings and values integers,
// and both can be null. A result has the index of the record that has caused it, and a window if
// its topology has some.
//
//	{"topology":"count"}
//	{"topic":"a","key":"k0","value":7,"timestamp":1000}
//
//	{"topology":"count"}
//	{"input":0,"key":"k0","value":1,"timestamp":1000}
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// inputLine names a topology or is a record.
type inputLine struct {
	Topology  string  `json:"topology"`
	Topic     string  `json:"topic"`
	Key       *string `json:"key"`
	Value     *int64  `json:"value"`
	Timestamp int64   `json:"timestamp"`
}

// resultKey is the key of a record of the output topic.
type resultKey struct {
	Key    *string `json:"key"`
	Window []int64 `json:"window,omitempty"`
}

type resultLine struct {
	Input int `json:"input"`
	resultKey
	Value     json.RawMessage `json:"value"`
	Timestamp int64           `json:"timestamp"`
}

// program ends the program when a driver fails.
type program struct{}

func (program) Helper()           {}
func (program) Fatal(args ...any) { log.Fatal(args...) }

func main() {
	log.SetFlags(0)
	out := bufio.NewWriter(os.Stdout)
	if err := errors.Join(run(program{}, os.Stdin, out, false), out.Flush()); err != nil {
		log.Fatal(err)
	}
}

// run copies the results of all runs of in to out. With restart, the tasks are built again before
// each record.
func run(tb streams.TB, in io.Reader, out io.Writer, restart bool) error {
	decoder, encoder := json.NewDecoder(in), json.NewEncoder(out)
	var driver *streams.Driver
	for number, index := 1, 0; ; number++ {
		var line inputLine
		err := decoder.Decode(&line)
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
		case line.Topology != "" && topologies[line.Topology] == nil:
			err = fmt.Errorf("there is no topology %q", line.Topology)
		case line.Topology != "":
			t := streams.NewTopology()
			topologies[line.Topology](t)
			driver = streams.NewDriver(tb, t, streams.Config{DeadLetters: deadLetters})
			index = 0
			err = encoder.Encode(map[string]string{"topology": line.Topology})
		case driver == nil:
			err = errors.New("a record comes before the first topology")
		default:
			if restart {
				driver.Restart()
			}
			err = process(driver, line, index, encoder)
			index++
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
}

// process writes a record, and prints its results.
func process(d *streams.Driver, line inputLine, index int, out *json.Encoder) error {
	r := streams.Record[string, int64]{NoKey: line.Key == nil, Tombstone: line.Value == nil, Time: time.UnixMilli(line.Timestamp)}
	if line.Key != nil {
		r.Key = *line.Key
	}
	if line.Value != nil {
		r.Value = *line.Value
	}
	streams.TopicOf(d, line.Topic, sdk.String(), streams.Int64()).WriteRecord(r)
	if letters := streams.TopicOf(d, deadLetters, sdk.Bytes(), sdk.Bytes()).Read(); len(letters) > 0 {
		return fmt.Errorf("a record has gone to the dead letters: %s", letters[0].Headers)
	}
	for _, result := range streams.TopicOf(d, output, sdk.JSON[resultKey](), sdk.JSON[json.RawMessage]()).Read() {
		if err := out.Encode(resultLine{index, result.Key, result.Value, result.Time.UnixMilli()}); err != nil {
			return err
		}
	}
	return nil
}
