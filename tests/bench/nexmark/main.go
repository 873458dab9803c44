//go:build integration

// Command nexmark measures sdk/streams beside Java's Kafka Streams, with queries of the Nexmark
// benchmark. It needs Linux, Java 25 and, at its first run, Maven.
//
//	go run -tags integration ./tests/bench/nexmark [flags] [ROW...]
//
// Both sides run exactly once on the same Troupe broker, one at a time, each in a process of its
// own. They have the same codec, compression, partitions, commit interval and memory setting. The
// topics are filled first. The command fails if the final results differ.
//
// An event counts if the query reads it: q3 and q8 read persons and auctions, the others bids. CPU
// time runs from the start of the application to its last commit. Before that, the JVM runs the
// same query under other names until it is warm (tests/peers/warm). The time of its compiler
// threads is never counted. Nexmark.java has Java's settings.
//
// These environment variables are read:
//
//	TROUPE_BIN         the broker; built if empty
//	TROUPE_PEERS_DATA  the directory for data, instead of the temporary one
//	WARM_LIMIT         the longest warm-up for each query; 5m if empty
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// options has the flags.
type options struct {
	Events      int64         `json:"events"`
	MemoryMiB   int64         `json:"memory_mib"`
	StateMiB    int64         `json:"state_mib"`
	Partitions  int           `json:"partitions"`
	Compression string        `json:"compression"`
	Commit      time.Duration `json:"commit_interval_ns"`
	Seed        uint64        `json:"seed"`

	rows, sides []string
	port        int
	profiles    string
	json        bool
}

// The rows of the large state. The later ones need the first.
const (
	largeRow   = "large"
	killRow    = "kill"
	restoreRow = "restore"
)

func main() {
	var err error
	if len(os.Args) > 1 && os.Args[1] == serveCommand {
		err = serve(os.Args[2:])
	} else {
		err = run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "nexmark:", err)
		os.Exit(1)
	}
}

func run() error {
	o, err := parseFlags()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	b := &bench{options: o, generator: newGenerator(o.Seed), began: time.Now()}
	b.report = report{Options: o, Machine: describeMachine()}
	defer b.close()
	err = b.open(ctx)
	if err == nil {
		err = b.measure(ctx)
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	b.report.Seconds = time.Since(b.began).Seconds()
	return errors.Join(err, b.report.print(os.Stdout))
}

func parseFlags() (o options, err error) {
	flag.Int64Var(&o.Events, "events", 1_000_000, "the number of events that each query reads")
	flag.Int64Var(&o.MemoryMiB, "memory", 256, "the memory setting for the queries, in MiB")
	flag.Int64Var(&o.StateMiB, "state", 2048, "the size of the large state, in MiB; its memory setting is a tenth")
	flag.IntVar(&o.Partitions, "partitions", 4, "the number of partitions of each topic")
	flag.StringVar(&o.Compression, "compression", "none", "the compression of all topics: none, snappy, lz4 or zstd")
	flag.DurationVar(&o.Commit, "commit", 100*time.Millisecond, "the commit interval")
	flag.Uint64Var(&o.Seed, "seed", 1, "the seed of the events")
	flag.IntVar(&o.port, "port", 0, "the broker's port on 127.0.0.1; a free one if 0")
	flag.StringVar(&o.profiles, "profiles", "", "a directory for profiles of the Go side")
	flag.BoolVar(&o.json, "json", false, "print JSON instead of a table")
	sides := flag.String("sides", goSide+","+javaSide, "the sides to measure")
	flag.Usage = usage
	flag.Parse()

	var known []string
	for _, q := range queries {
		known = append(known, q.name)
	}
	known = append(known, killRow, restoreRow)
	o.rows = flag.Args()
	if len(o.rows) == 0 {
		o.rows = known
	}
	for _, row := range o.rows {
		if !slices.Contains(known, row) {
			return o, fmt.Errorf("unknown row %q: write flags first, and then some of %s", row, strings.Join(known, " "))
		}
	}
	o.sides = strings.Split(*sides, ",")
	if slices.ContainsFunc(o.sides, func(side string) bool { return side != goSide && side != javaSide }) {
		return o, fmt.Errorf("-sides %s: write go, java or go,java", *sides)
	}
	if o.Events < 1 || o.Partitions < 1 || o.MemoryMiB < 8 || o.StateMiB < 80 {
		return o, errors.New("the least sizes are -events 1 -partitions 1 -memory 8 -state 80")
	}
	return o, nil
}

func usage() {
	fmt.Fprintln(os.Stderr, "usage: go run -tags integration ./tests/bench/nexmark [flags] [ROW...]\n\nWithout a ROW all are measured:")
	for _, q := range queries {
		fmt.Fprintf(os.Stderr, "  %-8s %s\n", q.name, q.what)
	}
	fmt.Fprintf(os.Stderr, "  %-8s %s\n", killRow, "from SIGKILL to new output in all partitions, with the large state and its disk")
	fmt.Fprintf(os.Stderr, "  %-8s %s\n\n", restoreRow, "the same from a start with an empty disk, as a rate")
	flag.PrintDefaults()
}
