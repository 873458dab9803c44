//go:build integration

package fromkafka

import (
	"context"
	"errors"
	"flag"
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
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

var streamsProtocol = flag.String("streams.protocol", "classic", "the group.protocol of the Java Streams application: classic or streams")

// rights are those of each service, whose user has its name. They are given only in Kafka.
var rights = map[string][]string{
	"shop":    {"topic orders write"},
	"billing": {"topic orders read", "group billing read"},
	"ledger":  {"topic words write", "topic prices write", "transactional-id ledger write"},
	"count": {"topic words read", "topic counts write", "topic count-* all", "group count read,describe-configs",
		"transactional-id count-* write"},
}

// addresses are all that a service changes when it moves.
type addresses struct {
	brokers  []string
	registry string
}

// services are the programs that move:
//
//	shop ─▶ orders (Avro) ─▶ billing (a plain group)
//	ledger (transactions) ─▶ prices (compacted)
//	                      ─▶ words ─▶ count (Java Streams, exactly once) ─▶ counts
type services struct {
	t *testing.T
	// dir has the files that the services keep, and classPath the application and its jars.
	dir, classPath, python string
	// stops has a function for each running service, which ends it cleanly.
	stops map[string]func()
	// committed are the ledger's records. Others read it only while the ledger is stopped.
	committed []*kgo.Record
}

func newServices(t *testing.T) *services {
	s := &services{t: t, dir: t.TempDir(), python: servers.ConfluentPython(t), stops: map[string]func(){}}
	_, err := exec.LookPath("javac")
	broker.Need(t, err != nil, "javac is missing: install JDK 25")
	s.classPath = s.dir + string(os.PathListSeparator) + kafkaJars(t)
	run(t, "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", s.classPath, "-d", s.dir, "../groups/testdata/CountWords.java")
	return s
}

func (s *services) start(at addresses, names ...string) {
	for _, name := range names {
		c := cluster{addrs: at.brokers, user: name}
		switch name {
		case "ledger":
			s.stops[name] = s.startLedger(c)
		case "count":
			// The application deletes what it has read from its repartition topic, here every second.
			s.stops[name] = start(s.t, name, java(s.classPath, slices.Concat([]string{"-Djava.io.tmpdir=" + s.dir, "CountWords", "application.id=count",
				"bootstrap.servers=" + c.bootstrap(), "state.dir=" + filepath.Join(s.dir, "state"), "group.protocol=" + *streamsProtocol,
				"commit.interval.ms=500", "repartition.purge.interval.ms=1000", "transaction.timeout.ms=60000", "security.protocol=SASL_PLAINTEXT"},
				loginOf(name))...)...).stop
		default:
			s.stops[name] = start(s.t, name, s.python, "testdata/orders.py", name, filepath.Join(s.dir, name), c.bootstrap(), at.registry, passwordOf(name)).stop
		}
	}
}

func (s *services) stop(names ...string) {
	for _, name := range names {
		s.stops[name]()
	}
}

// startLedger writes transactions, and aborts every third.
func (s *services) startLedger(c cluster) (stop func()) {
	client := c.client(s.t, kgo.TransactionalID("ledger"), kgo.TransactionTimeout(patience))
	ending, end := context.WithCancel(s.t.Context())
	ended := make(chan error, 1)
	go func() {
		var err error
		for n := 1; ending.Err() == nil && err == nil; n++ {
			err = s.post(client, n%3 != 0)
			time.Sleep(250 * time.Millisecond)
		}
		ended <- err
	}()
	return func() {
		end()
		defer time.AfterFunc(patience, client.Close).Stop()
		must(s.t, <-ended)
	}
}

// post writes one transaction, with words and the price of an article or its tombstone.
func (s *services) post(client *kgo.Client, commit bool) error {
	n := len(s.committed)
	records := []*kgo.Record{{Topic: "prices", Key: fmt.Append(nil, "article-", n%23), Value: fmt.Append(nil, n, commit)}}
	if n%7 == 0 {
		records[0].Value = nil
	}
	for i := range 4 {
		records = append(records, &kgo.Record{Topic: "words", Key: fmt.Append(nil, n+i), Value: fmt.Appendf(nil, "word-%d-%t", (n+i)%37, commit)})
	}
	ctx := s.t.Context()
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if commit {
		s.committed = append(s.committed, records...)
	}
	return client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

// posted returns the ledger's committed records of a topic.
func (s *services) posted(topic string) []*kgo.Record {
	return slices.DeleteFunc(slices.Clone(s.committed), func(r *kgo.Record) bool { return r.Topic != topic })
}

// wantedCounts returns the application's results for the committed words.
func (s *services) wantedCounts() (all []string) {
	totals := map[string]int{}
	for _, word := range valuesOf(s.posted("words")) {
		totals[word]++
		all = append(all, fmt.Sprint(word, " ", totals[word]))
	}
	return all
}

// handled returns the numbers of the orders that shop or billing has handled.
func (s *services) handled(service string) []string {
	text, _ := os.ReadFile(filepath.Join(s.dir, service)) // it is missing before the first start
	return strings.Fields(string(text))
}

// awaitProgress waits until a group has committed more than each partition of some topics has now.
func awaitProgress(t *testing.T, c cluster, group string, topics ...string) {
	t.Helper()
	admin := c.admin(t)
	defer admin.Close()
	goals := map[string][]int64{}
	for _, topic := range topics {
		goals[topic] = c.ends(t, topic)
	}
	wait.For(t, patience, "the progress of "+group, func() error {
		offsets, err := admin.FetchOffsets(bounded(t), group)
		for topic, ends := range goals {
			for p, end := range ends {
				if at := offsets[topic][int32(p)].At; at <= end {
					return errors.Join(err, fmt.Errorf("it is at offset %d of %s/%d, and not beyond %d", at, topic, p, end))
				}
			}
		}
		return nil
	})
}
