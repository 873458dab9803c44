//go:build integration

package compare

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// siteClients run through the upgrade with their defaults: a producer of franz-go, and a consumer
// and a queue's worker of librdkafka.
type siteClients struct {
	*site
	producer *kgo.Client
	// written counts the acknowledged numbers. Each is an order and a job.
	written int
}

// outputs are the files to which the consumer, the queue's worker and the sink add each number.
var outputs = []string{"consumed", "worked", "archived"}

func (s *site) newClient(opts ...kgo.Opt) *kgo.Client {
	ca, err := os.ReadFile(filepath.Join(s.dir, "certificates/ca.pem"))
	must(s.t, err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(ca)
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.cluster.Addrs()...),
		kgo.DialTLSConfig(&tls.Config{RootCAs: trusted}), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.SASL(scram.Auth{User: "shop", Pass: password}.AsSha512Mechanism()))...)
	must(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

func (s *site) startClients() *siteClients {
	booking := s.newClient(kgo.TransactionalID("booking"))
	must(s.t, booking.BeginTransaction())
	must(s.t, booking.ProduceSync(s.t.Context(), &kgo.Record{Topic: "shop.bookings"}).FirstErr())
	must(s.t, booking.EndTransaction(s.t.Context(), kgo.TryCommit))

	cache, err := os.UserCacheDir()
	must(s.t, err)
	pythons, _ := filepath.Glob(filepath.Join(cache, "troupe-suites/confluent-kafka-*/venv/bin/python"))
	broker.Need(s.t, len(pythons) == 0, "install confluent-kafka, as .ci/install does")
	s.keepRunning(pythons[len(pythons)-1], "clients.py", "consumed")
	s.keepRunning(pythons[len(pythons)-1], "clients.py", "worked")
	// The consumer starts at the end, and never commits in the partition that gets no new record.
	wait.Until(s.t, patience, "the consumer has its positions", func() bool { return len(s.linesOf("started")) > 0 })
	c := &siteClients{site: s, producer: s.newClient()}
	must(s.t, c.write())
	return c
}

// keepRunning starts a program, which must run until the test ends.
func (s *site) keepRunning(program string, args ...string) {
	process, finish := s.launch(context.WithoutCancel(s.t.Context()), "", program, args)
	s.t.Cleanup(func() {
		_ = process.Signal(os.Interrupt) // finish reports an earlier end
		if o := finish(); o.exit != 0 {
			s.t.Errorf("%s has ended with exit code %d: %s", args, o.exit, o.problems)
		}
	})
}

func (s *site) linesOf(file string) Lines {
	content, _ := os.ReadFile(filepath.Join(s.dir, file)) // it may not exist yet
	return splitLines(string(content))
}

func (c *siteClients) write() error {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	value := []byte(strconv.Itoa(c.written))
	err := c.producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: value},
		&kgo.Record{Topic: "mail", Value: value}).FirstErr()
	if err == nil {
		c.written++
	}
	return err
}

func (c *siteClients) writeUntilStopped() (stop func()) {
	var writer sync.WaitGroup
	var err error
	ctx, cancel := context.WithCancel(c.t.Context())
	writer.Go(func() {
		for ; err == nil && ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			err = c.write()
		}
	})
	return func() {
		cancel()
		writer.Wait()
		must(c.t, cmp.Or(err, c.write()))
	}
}

// awaitProgress waits until each client has finished further records.
func (c *siteClients) awaitProgress() {
	const further = 10
	for _, file := range outputs {
		before := len(c.linesOf(file))
		wait.Until(c.t, patience, "more is "+file, func() bool { return len(c.linesOf(file)) >= before+further })
	}
}

// awaitCaughtUp waits until the consumer, the sink and the worker have finished every number.
func (c *siteClients) awaitCaughtUp() {
	wait.For(c.t, patience, "the clients have caught up", func() error {
		for _, file := range outputs {
			lines := c.linesOf(file)
			for n := range c.written {
				if !slices.Contains(lines, strconv.Itoa(n)) {
					return fmt.Errorf("%d is not %s", n, file)
				}
			}
		}
		offsets, err := kadm.NewClient(c.producer).FetchOffsets(c.t.Context(), "billing")
		if committed, _ := offsets.Lookup("orders", 0); committed.At <= int64(c.written) {
			return fmt.Errorf("the consumer has committed %d (%v)", committed.At, err)
		}
		return nil
	})
	c.awaitSuccess("queue describe mail --json $LOGIN", `"lag": 1,`) // the delayed job
}
