//go:build integration

// Package kafkatools compares the tools of apps/kafkatools with Kafka's own.
package kafkatools

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	tools "github.com/troupe-broker/troupe/apps/kafkatools"
	"github.com/troupe-broker/troupe/tests/broker"
)

var (
	seed    = flag.Uint64("seed", 1, "chooses the command lines")
	count   = flag.Int("lines", 300, "how many command lines to compare")
	verbose = flag.Bool("verbose", false, "show the standard error of Kafka's tools")
)

func runOurs(t *testing.T, tool, in string, args ...string) (r result, problems string) {
	var out, stderr lockedBuffer
	code := tools.Run(t.Context(), tool, args, strings.NewReader(in), &out, &stderr)
	return result{code, out.String()}, stderr.String()
}

// startBroker returns a broker with some records, and a live group of each protocol.
func startBroker(t *testing.T) *broker.Broker {
	b := broker.New(t, t.TempDir(), "--http", "", "--set", "group.initial.rebalance.delay.ms=0", "--set",
		"offsets.topic.num.partitions=2",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	b.Start()
	for topic, partitions := range map[string]int32{"log": 1, "numbers": 1, "lines": 1, "keyed": 3} {
		b.CreateTopic(t, topic, partitions, map[string]string{"retention.ms": "-1"})
	}
	client := b.NewClient(t)
	for i := range 40 {
		at := time.Date(2020, 1, 1, 0, 0, i, 0, time.UTC)
		text := &kgo.Record{Topic: "log", Timestamp: at, Value: fmt.Appendf(nil, "välue %d", i)}
		if i%2 == 0 {
			text.Key = fmt.Appendf(nil, "k%d", i)
			text.Headers = []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "empty"}}
		}
		if i%3 == 1 {
			text.Value = nil
		}
		number := &kgo.Record{Topic: "numbers", Timestamp: at,
			Value: binary.BigEndian.AppendUint64(nil, 0x4041_4243_4445_4647+uint64(i)<<57)}
		must(t, client.ProduceSync(t.Context(), text, number).FirstErr())
	}
	for group, options := range map[string][]kgo.Opt{"classic": nil,
		"modern": {kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer())}} {
		member := b.NewClient(t, append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics("log", "numbers"),
			kgo.DisableAutoCommit())...)
		for received := 0; received < 80; {
			fetches := member.PollFetches(t.Context())
			must(t, fetches.Err())
			received += fetches.NumRecords()
		}
		must(t, member.CommitUncommittedOffsets(t.Context()))
	}
	return b
}

// varying matches the output that differs between two brokers.
var varying = regexp.MustCompile(`TopicId: \S+|kgo-[-0-9a-f]{36}|modern .*`)

// unordered returns a text with its lines sorted, and without the space before some of them.
func unordered(text string) string {
	lines := strings.Split(strings.ReplaceAll(text, "\n \t", "\n\t"), "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

var (
	highWatermark = regexp.MustCompile(`HighWatermark: +\d+`)
	// releaseOfClient matches the API versions that depend on the release of the tool: those that
	// it can use, and the APIs that are newer than Kafka 4.3.
	releaseOfClient = regexp.MustCompile(` \[usable: \d+\]|,\n\t\w+\((9[3-9]|\d{3,})\): [^,\n]*`)
)

// TestToolsAgreeWithKafkas gives generated command lines to both tools. A line that changes the
// cluster goes to a broker of each tool, and the two must end in the same state. Other lines go
// to one broker, so that IDs and addresses are compared too.
func TestToolsAgreeWithKafkas(t *testing.T) {
	kafka := startKafka(t)
	// Consumers without --group leave groups with random names, so they get a third broker.
	ours, kafkas, third := startBroker(t), startBroker(t), startBroker(t)
	file := filepath.Join(t.TempDir(), "client.properties")
	must(t, os.WriteFile(file, []byte("client.id=from-file\nsecurity.protocol=PLAINTEXT\n"), 0o600))
	on := func(b *broker.Broker, args []string) (filled []string) {
		for _, arg := range args {
			filled = append(filled, strings.NewReplacer("ADDRESS", b.Addr, "FILE", file).Replace(arg))
		}
		return filled
	}
	ourVersion, _ := runOurs(t, "kafka-topics", "", "--version")
	isSameRelease := ourVersion == kafka.run(t, "kafka-topics", "", []string{"--version"})
	g := generator{rand.New(rand.NewPCG(*seed, 0))}
	var agreed, succeeded, refused int
	for i := range *count {
		l := g.line()
		ourArgs, kafkaArgs := g.spell(l)
		ourBroker, kafkaBroker := kafkas, kafkas
		if l.changes {
			ourBroker = ours
		} else if l.tool == "kafka-console-consumer" {
			ourBroker, kafkaBroker = third, third
		}
		got, problems := runOurs(t, l.tool, l.in, on(ourBroker, ourArgs)...)
		if got.code != 0 && isRefusal(problems, l) {
			refused++
			continue
		}
		want := kafka.run(t, l.tool, l.in, on(kafkaBroker, kafkaArgs))
		if normalized(l, got, isSameRelease) != normalized(l, want, isSameRelease) {
			t.Errorf("line %d of seed %d: %s %q\nours: %d\n%s\nKafka's: %d\n%s\nour errors: %s",
				i, *seed, l.tool, ourArgs, got.code, got.out, want.code, want.out, problems)
			continue
		}
		agreed++
		if got.code == 0 {
			succeeded++
		}
	}
	t.Logf("of %d lines, %d agreed (%d of them with exit code 0), and %d were refused by name", *count, agreed, succeeded, refused)
	if refused > *count/10+2 {
		t.Errorf("%d lines were refused", refused)
	}
	if difference := broker.Difference(state(t, ours), state(t, kafkas)); difference != "" {
		t.Errorf("the state after our tools %s", difference)
	}
}

var refusal = regexp.MustCompile(`(?:--|property |deserializer )(\S+) is not supported`)

// isRefusal reports whether an error refuses a flag, a property or a class of a line by its name.
func isRefusal(problems string, l line) bool {
	match := refusal.FindStringSubmatch(problems)
	return match != nil && strings.Contains(strings.Join(l.options, " "), match[1])
}

// normalized removes the parts of a result that differ from run to run.
func normalized(l line, r result, isSameRelease bool) result {
	r.out = highWatermark.ReplaceAllString(r.out, "")
	if !isSameRelease {
		r.out = releaseOfClient.ReplaceAllString(r.out, "")
	}
	if l.unordered {
		r.out = unordered(r.out)
	}
	return r
}

// state returns the topics, settings, users, ACLs, offsets and produced records of a broker.
func state(t *testing.T, b *broker.Broker) (lines []string) {
	for _, command := range []string{
		"kafka-topics --describe", "kafka-acls --list", "kafka-consumer-groups --describe --all-groups",
		"kafka-configs --describe --entity-type brokers", "kafka-configs --describe --entity-type users",
		"kafka-configs --describe --entity-type clients", "kafka-configs --describe --entity-type ips",
	} {
		words := strings.Fields(command)
		r, problems := runOurs(t, words[0], "", append(words[1:], "--bootstrap-server", b.Addr)...)
		if r.code != 0 {
			t.Fatalf("%s: %s", command, problems)
		}
		lines = append(lines, strings.Split(varying.ReplaceAllString(r.out, ""), "\n")...)
	}
	for _, r := range append(b.ReadAll(t, "lines", 1), b.ReadAll(t, "keyed", 3)...) {
		lines = append(lines, fmt.Sprintf("%s/%d@%d %#v %#v %#v", r.Topic, r.Partition, r.Offset, r.Key, r.Value,
			r.Headers))
	}
	return lines
}
