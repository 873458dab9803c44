// Command drivers runs one role of a Go client for tests/bench/losses, as Driver.java, driver.py
// and driver.js do for the other clients. A driver sets nothing but what its role needs.
//
//	drivers CLIENT ROLE BOOTSTRAP NAME
//
// NAME is both the topic and the group. These are the roles:
//
//	consume  a member of the group
//	watch    a member that refreshes its metadata every five seconds
//	match    like watch, for all topics whose names begin with NAME
//	assign   a consumer of partition 0 that joins no group
//	work     a member of the share group that accepts each job
//	fail     a member of the share group that releases each job
//	produce  sends each line "KEY VALUE TIMESTAMP" of the input, and ends when all have a result
//	alter    raises the topic's max.message.bytes with the request AlterConfigs
//
// The value "-" is a tombstone, and the timestamp 0 leaves the time to the client.
//
// A driver prints "record VALUE" when the application gets a record, "ack KEY" when the client
// reports success, and "error TEXT" when it reports a failure. Handling the record "busy" lasts
// until the input is closed. SIGTERM closes a consumer.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// refresh is the interval at which the roles watch and match refresh their metadata.
const refresh = 5 * time.Second

// task has a driver's arguments.
type task struct {
	role, name string
	bootstrap  []string
}

var clients = map[string]func(context.Context, task) error{
	"sarama": runSarama, "franz-go": runFranz, "kafka-go": runKafkaGo,
}

func main() {
	if len(os.Args) != 5 || clients[os.Args[1]] == nil {
		log.Fatal("usage: drivers sarama|franz-go|kafka-go ROLE BOOTSTRAP NAME")
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	t := task{role: os.Args[2], bootstrap: strings.Split(os.Args[3], ","), name: os.Args[4]}
	if err := clients[os.Args[1]](ctx, t); err != nil {
		log.Fatal(err)
	}
}

// handle is the application's work on a record.
func handle(value []byte) {
	fmt.Printf("record %s\n", value)
	if string(value) == "busy" {
		io.Copy(io.Discard, os.Stdin)
	}
}

// report prints the result of a request.
func report(key string, err error) {
	if err != nil {
		fmt.Println("error", strings.ReplaceAll(err.Error(), "\n", " "))
	} else {
		fmt.Println("ack", key)
	}
}

// record is a line of a producer's input.
type record struct {
	key       string
	value     []byte    // nil in a tombstone
	timestamp time.Time // zero if the client chooses it
}

func input() iter.Seq[record] {
	return func(yield func(record) bool) {
		lines := bufio.NewScanner(os.Stdin)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			fields := strings.Fields(lines.Text())
			r := record{key: fields[0]}
			if fields[1] != "-" {
				r.value = []byte(fields[1])
			}
			if millis, _ := strconv.ParseInt(fields[2], 10, 64); millis != 0 {
				r.timestamp = time.UnixMilli(millis)
			}
			if !yield(r) {
				return
			}
		}
	}
}
