//go:build integration

// Package mirrorstate tests with real processes what a mirror of a Troupe cluster copies beside
// records: streams and buckets with their consumers, share groups, and schemas.
package mirrorstate

import (
	"context"
	"flag"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// patience is how long anything may take on a busy machine.
const patience = 90 * time.Second

// TestMain runs more tests at once than there are processors, because they mostly wait.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	m.Run()
}

var quick = []string{"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	"group.share.record.lock.duration.ms=600000", "group.share.max.record.lock.duration.ms=600000", "auto.create.topics.enable=false"}

// site is a cluster, as clients of one of its nodes see it.
type site struct {
	*testing.T
	node     *broker.Broker
	registry string
	kafka    *kgo.Client
	js       jetstream.JetStream
}

var crashed = regexp.MustCompile(`.*(actor failed|panic|could not be decoded|cannot be read).*`)

func startSite(t *testing.T, settings ...string) *site {
	t.Helper()
	s := &site{T: t, node: broker.New(t, t.TempDir(), "--node-id", "1")}
	ports, err := freeport.Find(2)
	s.must(err)
	s.node.NATS = ports[0]
	s.registry = "http://" + ports[1]
	for _, one := range append(append(settings, quick...), "nats.listener="+ports[0], "registry.listener="+ports[1]) {
		s.node.Args = append(s.node.Args, "--set", one)
	}
	s.start()
	t.Cleanup(func() {
		for _, line := range crashed.FindAllString(s.node.Log(), -1) {
			if !strings.Contains(line, "a mirror has a problem") {
				t.Error(line)
			}
		}
	})
	return s
}

// start starts the node, and connects new clients.
func (s *site) start() {
	s.Helper()
	s.node.Start()
	s.connect()
}

func (s *site) connect() {
	s.Helper()
	s.kafka = s.node.NewClient(s.T)
	conn, err := nats.Connect(s.node.NATS, nats.NoReconnect(), nats.Timeout(patience))
	s.must(err)
	s.Cleanup(conn.Close)
	s.js, err = jetstream.New(conn)
	s.must(err)
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// limited returns a context that ends after patience.
func (s *site) limited() context.Context {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	s.Cleanup(cancel)
	return ctx
}

// eventually waits until a text is as wanted.
func (s *site) eventually(what, want string, read func() string) {
	s.Helper()
	wait.For(s, patience, what, func() error {
		if got := read(); got != want {
			return fmt.Errorf("%s, want %s", got, want)
		}
		return nil
	})
}

func (s *site) expect(what, got, want string) {
	s.Helper()
	if got != want {
		s.Errorf("%s: %s, want %s", what, got, want)
	}
}

// troupe runs a command against the site. Its arguments are separated by spaces.
func (s *site) troupe(format string, values ...any) string {
	s.Helper()
	command := broker.Command(s.T, append(strings.Fields(fmt.Sprintf(format, values...)), "-b", s.node.Addr)...)
	var out strings.Builder
	command.Stdout = &out
	command.Stderr = &out
	s.must(command.Start())
	timer := time.AfterFunc(patience, func() { _ = command.Process.Kill() }) // Wait reports it
	defer timer.Stop()
	if err := command.Wait(); err != nil {
		s.Fatalf("%v: %v\n%s", command.Args[1:], err, &out)
	}
	return out.String()
}

// produce writes records. A value may be followed by one header, as in "late troupe-delay-ms=5".
func (s *site) produce(topic string, values ...string) {
	s.Helper()
	for _, text := range values {
		value, header, _ := strings.Cut(text, " ")
		r := &kgo.Record{Topic: topic, Value: []byte(value)}
		if name, value, has := strings.Cut(header, "="); has {
			r.Headers = []kgo.RecordHeader{{Key: name, Value: []byte(value)}}
		}
		s.must(s.kafka.ProduceSync(s.limited(), r).FirstErr())
	}
}

func (s *site) end(topic string) string {
	ends, _ := kadm.NewClient(s.kafka).ListEndOffsets(s.limited(), topic) // the result shows it
	end, _ := ends.Lookup(topic, 0)
	return strconv.FormatInt(end.Offset, 10)
}

// clock is a topic whose records show how far the cuts have come.
const clock = "clock"

// startSource is startSite for a cluster with the topic clock.
func startSource(t *testing.T) *site {
	t.Helper()
	s := startSite(t)
	_, err := kadm.NewClient(s.kafka).CreateTopic(s.limited(), 1, 1, nil, clock)
	s.must(err)
	return s
}

// awaitCut returns when the site has all that the source has stored. The first record may be in a
// cut with earlier states, and the third is readable only after the second's states are stored.
func (s *site) awaitCut(source *site) {
	s.Helper()
	for range 3 {
		source.produce(clock, "tick")
		s.eventually("the end of the copy", source.end(clock), func() string { return s.end(clock) })
	}
}

// groups returns those in the status of a mirror.
func (s *site) groups(mirror string) (all []protocol.MirrorGroupStatus) {
	status, _ := mirrors.NewClient(s.kafka).Status(s.limited(), mirror) // it has no groups then
	for _, m := range status {
		all = append(all, m.Groups...)
	}
	return all
}
