//go:build integration

package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// TestStreamState continues a release's stream application, from its directory and from its
// changelogs alone. Given further input, it must have the results that the release itself had.
func TestStreamState(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"))
		for _, topic := range []string{"events", "results"} {
			clients(b.NewClient).createTopic(t, topic, 1)
		}
		for _, topic := range []string{"orders", "prices", "rates"} {
			clients(b.NewClient).createTopic(t, topic, 1, "cleanup.policy", "compact")
		}
		produce(t, b.NewClient(t), firstInput()...)
		runUntilQuiet(t, b, filepath.Join(dir, "state"))
		stop(t, b)

		later := t.TempDir()
		must(t, os.CopyFS(later, os.DirFS(dir)))
		b = startBroker(t, *recordProgram, filepath.Join(later, "data"))
		produce(t, b.NewClient(t), secondInput()...)
		app := runUntilQuiet(t, b, filepath.Join(later, "state"))
		saveExpected(t, dir, map[string][]string{"results": results(t, b), "restored": {fmt.Sprint("restored=", restored(t, app.output()))}})
	}
	withFixture(t, "streams", 3, write, func(t *testing.T, _ release, dir string) {
		for name, state := range map[string]string{"directory": filepath.Join(dir, "state"), "changelogs": t.TempDir()} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				data, expected := t.TempDir(), loadExpected(t, dir)
				must(t, os.CopyFS(data, os.DirFS(filepath.Join(dir, "data"))))
				b := startBroker(t, thisProgram, data)
				produce(t, b.NewClient(t), secondInput()...)
				app := startApplication(t, os.Args[0], b, state)
				await(t, "the results", func() string { return difference(results(t, b), expected["results"]) })
				app.stop(t)
				equal(t, "the results after the stop", results(t, b), expected["results"])
				// Stores that cannot be read are restored, which the results do not show.
				got, withDirectory := restored(t, app.output()), restored(t, expected["restored"][0])
				if (got <= withDirectory) != (name == "directory") {
					t.Errorf("%d offsets of changelogs were read; the release has read %d with its directory", got, withDirectory)
				}
			})
		}
	})
}

func startApplication(t *testing.T, program string, b *broker.Broker, dir string) *process {
	command := exec.Command(program, "-test.run=TestApplicationProcess")
	command.Env = append(os.Environ(), "APPLICATION_BROKER="+b.Addr, "APPLICATION_DIR="+dir)
	return startProcess(t, command)
}

// runUntilQuiet runs the release's application until it has new results, and then no more for 10 s.
func runUntilQuiet(t *testing.T, b *broker.Broker, dir string) *process {
	before := len(results(t, b))
	app := startApplication(t, *recordApplication, b, dir)
	last := before
	await(t, "the application", func() string {
		time.Sleep(10 * time.Second)
		if now := len(results(t, b)); now != last || now == before {
			last = now
			return fmt.Sprint("it has ", now, " results")
		}
		return ""
	})
	app.stop(t)
	return app
}

// restored returns how many offsets of its changelogs the application has read, from its output.
func restored(t *testing.T, output string) (offsets int) {
	_, rest, _ := strings.Cut(output, "restored=")
	_, err := fmt.Sscan(rest, &offsets)
	must(t, err)
	return offsets
}

// results are sorted, since tasks write them at the same time.
func results(t *testing.T, b *broker.Broker) []string {
	return slices.Sorted(slices.Values(clients(b.NewClient).values(t, "results")))
}

func input(topic, key string, value, second int) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(key), Value: fmt.Append(nil, value), Timestamp: epoch.Add(time.Duration(second) * time.Second)}
}

// events returns about one record a second, with some out of order.
func events(from, to int) (records []*kgo.Record) {
	for n := from; n < to; n++ {
		records = append(records, input("events", fmt.Sprint("key-", n*n/3%4), n, n+3-n%3*n%4))
	}
	return records
}

// firstInput ends while windows, sessions, joins and timers are open.
func firstInput() []*kgo.Record {
	records := events(0, 33)
	for n := range 3 {
		group := fmt.Sprint("group-", n)
		records = append(records, input("rates", group, 100+n, 0), input("prices", group, 200+n, 0))
	}
	for n := range 6 {
		records = append(records, input("orders", fmt.Sprint("order-", n), n, 0))
	}
	return records
}

// secondInput begins with a record that is late only if stream time was kept, and ends with one
// that closes all windows. Its order and its price are of different groups, so they do not race.
func secondInput() []*kgo.Record {
	return slices.Concat([]*kgo.Record{input("events", "key-0", 1000, 1)}, events(33, 50),
		[]*kgo.Record{input("events", "last", 1002, 500), input("prices", "group-0", 300, 1), input("orders", "order-7", 7, 1)})
}
