// Command load measures event brokers. It uses franz-go for brokers with Kafka's protocol, and
// nats.go for NATS JetStream if the bootstrap address starts with nats://. With amqp:// it measures
// the jobs of RabbitMQ's quorum queues.
//
// A JetStream topic is one stream for each partition, because a stream has an order, offsets and a
// leader, as a Kafka partition has.
//
// Half of each value is random, so compression saves half at most. Latencies count from when a
// message was due, not from when it was sent. Every run prints a line of JSON, or a table with
// --human.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"sort"
	"strings"
	"syscall"
)

// command is a subcommand and its line of help.
type command struct {
	about string
	run   func(context.Context, *options) (*report, error)
}

var commands = map[string]command{
	"produce":  {"write as fast as the broker accepts it, or at --rate", produce},
	"consume":  {"read --topic from its start to its present end", consume},
	"e2e":      {"write at --rate and read at once: latencies of acknowledgement and delivery", endToEnd},
	"beside":   {"a quiet topic and offset commits while another topic is written at full rate", neighbour},
	"flood":    {"repeat prepared produce requests, which costs the client almost no CPU time", flood},
	"readers":  {"a quiet producer alone, and beside --consumers connections that read old records", readers},
	"client":   {"write with keys and read in a group, with a --library at its defaults", runClient},
	"churn":    {"a consumer group's time to a stable assignment after a join, a leave and a death", churn},
	"failover": {"write steadily, run --kill, and find the longest time without an acknowledgement and anything lost", failover},
	"topics":   {"create --count topics with --partitions each, and measure that and Metadata requests", topics},
	"first":    {"the time from the start of a process (--pids) to its first acknowledged message, and its RSS after --settle", first},
	"bucket":   {"fill a NATS key-value bucket with --count keys, then put and get one at a time", bucket},
	"logins":   {"open --rate connections a second, and log in with SCRAM", logins},
	"rules":    {"create --count access rules, which the broker has to look at", rules},
	"jobs":     {"write jobs and have --consumers workers acknowledge each, in a share group or a quorum queue", jobs},
	"delayed":  {"the memory that Troupe needs for --count delayed records of a share group", delayed},
	"unshared": {"e2e, and then check that the broker has no state of share groups", unshared},
	"queues":   {"measure the speed table of queues (see 'load queues --help')", nil},
	"mirrors":  {"measure the speed table of mirrors (see 'load mirrors --help')", nil},
	"warm":     {"warm a JVM (--pids) until its CPU time has levelled off: with small requests, or with the program after --", warmCommand},
	"settle":   {"wait until the disk of the brokers' data is idle", func(ctx context.Context, _ *options) (*report, error) { return nil, settleDisk(ctx) }},
	"compare":  {"run the same scenarios on several brokers in turn (see 'load compare --help')", nil},
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		return usage()
	}
	cmd, ok := commands[args[0]]
	if !ok {
		return usage()
	}
	switch args[0] {
	case "compare":
		return compare(ctx, args[1:])
	case "queues":
		return queues(ctx, args[1:])
	case "mirrors":
		return mirrors(ctx, args[1:])
	}
	o, err := parse(args[0], args[1:])
	if err != nil {
		return err
	}
	for _, dir := range filepath.SplitList(o.writeBack) {
		go writeBackOften(ctx, dir)
	}
	r, err := cmd.run(ctx, o)
	if r != nil {
		r.print(os.Stdout, o.human)
	}
	return err
}

func usage() error {
	names := make([]string, 0, len(commands))
	for name := range commands {
		names = append(names, name)
	}
	sort.Strings(names)
	var b strings.Builder
	b.WriteString("usage: load COMMAND [flags]; 'load COMMAND --help' lists the flags\n")
	for _, name := range names {
		fmt.Fprintf(&b, "  %-9s %s\n", name, commands[name].about)
	}
	return fmt.Errorf("%s", b.String())
}
