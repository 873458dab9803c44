//go:build integration

package upgrade

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// library is a program of tests/peers/clients: a producer and a consumer group whose settings are
// the defaults, apart from their login. Its topic has the same name.
type library struct {
	c    *cluster
	name string
	// numberOf returns the number in a record's value.
	numberOf func(value []byte) int
	// isIdempotent is set if the producer's defaults store no record twice.
	isIdempotent bool
	// stopSending returns after the last round.
	stopSending func()

	mu sync.Mutex
	// tally is the result of the last round.
	tally tally
	// err is set if a round has failed, and then no other follows.
	err error
}

// tally counts a library's records since its start.
type tally struct{ Sent, Acked, Received int }

func startLibraries(c *cluster) []*library {
	java := &library{c: c, name: "java", isIdempotent: true,
		numberOf: func(value []byte) int { return int(binary.BigEndian.Uint32(value[8:])) }}
	java.start("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required "+
		`username="anna" password="`+password+`";`)
	librdkafka := &library{c: c, name: "librdkafka",
		numberOf: func(value []byte) int { return int(binary.NativeEndian.Uint64(value[8:])) }}
	librdkafka.start("sasl.username", "anna", "sasl.password", password)
	return []*library{java, librdkafka}
}

// start has the program send rounds of 25 records. login has names and values of settings in turn.
func (lib *library) start(login ...string) {
	t := lib.c.t
	lib.c.succeeds(1, "topic create --partitions 3 "+lib.name)
	commands, answers := lib.launch()
	request := func(answer any, words ...string) error {
		_, err := fmt.Fprintln(commands, strings.Join(words, "\t"))
		return errors.Join(err, answers.Decode(answer))
	}
	open := append([]string{"open", lib.name, "100", "bootstrap.servers", strings.Join(lib.c.Addrs(), ","),
		"security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "SCRAM-SHA-512"}, login...)
	must(t, request(&struct{}{}, open...))

	sending, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for err := error(nil); err == nil && sending.Err() == nil; {
			var now tally
			// A round ends when its records are acknowledged and read, or after a minute.
			err = request(&now, "send", "100", "250")
			if err == nil && (now.Acked != now.Sent || now.Received != now.Sent) {
				err = fmt.Errorf("records are missing: %+v", now)
			}
			lib.mu.Lock()
			lib.tally = now
			lib.err = err
			lib.mu.Unlock()
		}
	})
	lib.stopSending = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(lib.stopSending)
}

// launch starts the program. It is killed when the test ends, and a failed test shows its log.
func (lib *library) launch() (commands io.Writer, answers *json.Decoder) {
	t := lib.c.t
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	process := exec.CommandContext(t.Context(), "../peers/clients/run", lib.name)
	process.Stderr = log
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, inErr := process.StdinPipe()
	out, outErr := process.StdoutPipe()
	must(t, errors.Join(inErr, outErr, process.Start()))
	t.Cleanup(func() {
		_ = process.Wait() // the error is the signal
		log.Close()
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("%s has logged:\n%s", lib.name, text[max(0, len(text)-4000):])
		}
	})
	return in, json.NewDecoder(out)
}

// received returns how many records are acknowledged and read. It fails after a failed round.
func (lib *library) received(step string) int {
	lib.c.t.Helper()
	lib.mu.Lock()
	defer lib.mu.Unlock()
	if lib.err != nil {
		lib.c.t.Fatalf("%s, %s: %v", step, lib.name, lib.err)
	}
	return lib.tally.Received
}

// await waits for the end of another round.
func (lib *library) await(step string) {
	lib.c.t.Helper()
	before := lib.received(step)
	wait.Until(lib.c.t, 2*patience, lib.name+" records are read "+step, func() bool {
		return lib.received(step) > before
	})
}

// finish stops the producer, and checks that the topic has each acknowledged record.
func (lib *library) finish() {
	t := lib.c.t
	t.Helper()
	lib.stopSending()
	acknowledged := lib.received("at the end")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	reader, stored := lib.c.client("anna", kgo.ConsumeTopics(lib.name)), map[int]bool{}
	for len(stored) < acknowledged && ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			number := lib.numberOf(r.Value)
			if stored[number] && lib.isIdempotent {
				t.Errorf("%s record %d is stored twice", lib.name, number)
			}
			stored[number] = true
		})
	}
	t.Logf("%s: %d of %d acknowledged records are stored", lib.name, len(stored), acknowledged)
	if len(stored) != acknowledged {
		t.Fail()
	}
}
