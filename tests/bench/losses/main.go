// Command losses runs each way to lose or skip a record with default clients against Apache Kafka
// and against Troupe, and writes the table of docs/measurements/losses.md. That page has the method
// and the requirements. The command runs in the root of the repository.
package main

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
)

const (
	kafka, troupe = "kafka", "troupe"
	kafkaVersion  = "4.4.0"
)

const usage = `usage: go run ./tests/bench/losses [flags]

Runs each way to lose or skip a record with default clients against Kafka and against Troupe.
New results replace their cells in docs/measurements/losses.json and losses.md; the others stay.
The exit code is 1 if a way could not be run. A lost record is a result, not an error.

Examples:
  go run ./tests/bench/losses
  go run ./tests/bench/losses --broker troupe --troupe ./troupe
  go run ./tests/bench/losses --way failover --client sarama --dry-run --json

Flags:
`

// bench has the flags, and what all trials share.
type bench struct {
	ways, clients, brokers []string
	troupe, docs           string
	json, dryRun, keep     bool

	work       string              // the directory for data and logs
	commands   map[client][]string // the command of each client's driver
	clockAhead []string            // the variables that move a broker's clock
	began      time.Time

	mu       sync.Mutex
	measured report
}

func main() {
	log.SetFlags(0)
	b := &bench{commands: map[client][]string{}, measured: newReport(), began: time.Now()}
	b.parseFlags()
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if err := b.run(ctx); err != nil {
		log.Fatal("losses: ", err)
	}
}

func (b *bench) parseFlags() {
	var wayNames, clientNames []string
	for _, w := range ways {
		wayNames = append(wayNames, w.name)
	}
	for _, c := range allClients {
		clientNames = append(clientNames, c.name)
	}
	choose(&b.ways, "way", wayNames, "only these ways, which are listed below")
	choose(&b.clients, "client", clientNames, "only these of "+strings.Join(clientNames, ", "))
	choose(&b.brokers, "broker", []string{kafka, troupe}, "only kafka or only troupe")
	flag.StringVar(&b.troupe, "troupe", "", "Troupe's `binary` (default: built from this checkout)")
	flag.StringVar(&b.docs, "docs", "docs/measurements", "the `directory` of losses.md and losses.json")
	flag.BoolVar(&b.json, "json", false, "print this run's results as JSON")
	flag.BoolVar(&b.dryRun, "dry-run", false, "run the ways, but do not change the page")
	flag.BoolVar(&b.keep, "keep", false, "keep the data and the logs of brokers and clients, as after an error")
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
		fmt.Fprintln(os.Stderr, "\nWays:")
		for _, w := range ways {
			fmt.Fprintf(os.Stderr, "  %-19s %s\n", w.name, w.title)
		}
	}
	flag.Parse()
	if flag.NArg() > 0 {
		log.Fatalf("losses: unexpected argument %q; see --help", flag.Arg(0))
	}
}

// choose defines a flag that selects some of all names, separated by commas.
func choose(chosen *[]string, name string, all []string, help string) {
	*chosen = all
	flag.Func(name, help, func(list string) error {
		*chosen = slices.Compact(slices.Sorted(strings.SplitSeq(list, ",")))
		if unknown := missing(*chosen, all); len(unknown) > 0 {
			return fmt.Errorf("there is no %s %q", name, unknown[0])
		}
		return nil
	})
}

func (b *bench) pairings() (all []pairing) {
	for _, w := range ways {
		for _, c := range w.clients {
			if slices.Contains(b.ways, w.name) && slices.Contains(b.clients, c.name) {
				all = append(all, pairing{w, c})
			}
		}
	}
	return all
}

func (b *bench) run(ctx context.Context) (err error) {
	pairings := b.pairings()
	if len(pairings) == 0 {
		return errors.New("none of these ways applies to these clients")
	}
	if _, err := os.Stat("tests/bench/losses"); err != nil {
		return errors.New("run this command in the root of the repository")
	}
	b.work, err = os.MkdirTemp("", "troupe-losses-")
	if err != nil {
		return err
	}
	defer func() {
		if b.keep || b.measured.failures() > 0 {
			log.Print("The data and the logs are in ", b.work)
		} else {
			os.RemoveAll(b.work)
		}
	}()
	if err := b.prepare(ctx, pairings); err != nil {
		return err
	}
	for _, name := range b.brokers {
		b.measure(ctx, name, pairings)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return b.publish()
}

// prepare installs and builds what the pairings need, and notes the versions.
func (b *bench) prepare(ctx context.Context, pairings []pairing) (err error) {
	if slices.ContainsFunc(pairings, func(p pairing) bool { return p.way.ages }) {
		b.clockAhead, err = clockAhead()
		if err != nil {
			return err
		}
	}
	for _, p := range pairings {
		if b.commands[p.client] != nil {
			continue
		}
		install := exec.CommandContext(ctx, "tests/bench/losses/drivers/install", p.client.name, b.work)
		install.Env = environment("KAFKA_VERSION=" + kafkaVersion)
		out, err := output(install)
		if err != nil {
			return err
		}
		version, command, _ := strings.Cut(out, "\n")
		b.measured.Versions[p.client.name] = version
		b.commands[p.client] = strings.Split(command, "\n")
	}
	if slices.Contains(b.brokers, kafka) {
		b.measured.Versions[kafka] = kafkaVersion
	}
	if slices.Contains(b.brokers, troupe) {
		return b.prepareTroupe(ctx)
	}
	return nil
}

func (b *bench) prepareTroupe(ctx context.Context) (err error) {
	if b.troupe == "" {
		b.troupe, err = broker.Executable()
	} else {
		b.troupe, err = filepath.Abs(b.troupe)
	}
	if err != nil {
		return err
	}
	out, err := output(exec.CommandContext(ctx, b.troupe, "version"))
	if err != nil {
		return err
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(out, "troupe "), " ")
	b.measured.Versions[troupe] = version
	return nil
}

// record stores a trial's result, and shows it as progress.
func (b *bench) record(broker string, p pairing, r result) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.measured.Results[cellName(p.way, p.client, broker)] = r
	text := r.text(p.way)
	if r.Error != "" {
		text += ": " + r.Error
	}
	log.Printf("%4.0fs  %-6s  %-18s  %-10s  %s", time.Since(b.began).Seconds(), broker, p.way.name, p.client.name, text)
}

// publish updates the page, and prints this run's results or the page's counts.
func (b *bench) publish() error {
	if b.json {
		err := json.MarshalWrite(os.Stdout, b.measured, json.Deterministic(true), jsontext.Multiline(true))
		if err != nil {
			return err
		}
		fmt.Println()
	}
	if !b.dryRun {
		all, err := updatePage(b.docs, b.measured)
		if err != nil {
			return err
		}
		log.Print(all.summary())
	}
	if count := b.measured.failures(); count > 0 {
		return fmt.Errorf("%d of %d trials could not be run", count, len(b.measured.Results))
	}
	return nil
}
