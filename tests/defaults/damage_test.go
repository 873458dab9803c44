//go:build integration

package defaults

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// damagedReader changes an amount on the leader's disk, and returns a reader that checks nothing.
func damagedReader(t *testing.T, nodes int) (cluster, *kgo.Client) {
	c := start(t, nodes)
	c.run("topic create payments -p 1")
	c.write("payments", 0, "first", "amount=100")
	for range 5 { // a start checks the end of a log
		c.write("payments", 0, string(bytes.Repeat([]byte("x"), 10_000)))
	}
	leaders, _, err := broker.Topic(c.ctx, c.NewClient(t), "payments")
	c.must(err)
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGTERM)
	}
	for _, n := range c.Nodes {
		n.Wait()
	}
	files, _ := filepath.Glob(filepath.Join(c.Node(leaders[0]).Data, "topics", "*", "0", "*.log"))
	for _, name := range files {
		log, err := os.ReadFile(name)
		c.must(err)
		c.must(os.WriteFile(name, bytes.ReplaceAll(log, []byte("amount=100"), []byte("amount=900")), 0o600))
	}
	c.StartAll()
	wait.Until(t, patience, "the damaged replica leads, or is repaired", func() bool {
		_, _ = c.admin.ElectLeaders(c.ctx, 0, nil) // the metadata shows the result
		now, _, err := broker.Topic(c.ctx, c.NewClient(t), "payments")
		return err == nil && now[0] == leaders[0]
	})
	return c, c.NewClient(t, broker.FromStart("payments", 1), kgo.DisableFetchCRCValidation())
}

func TestADamagedRecordIsNotServed(t *testing.T) {
	c, reader := damagedReader(t, 1)
	c.wantNext(reader, "first")
	if next := reader.PollFetches(c.ctx); next.NumRecords() > 0 || !errors.Is(next.Err(), kerr.CorruptMessage) {
		t.Errorf("%d records and the error %v follow", next.NumRecords(), next.Err())
	}
}

func TestADamagedRecordIsRepairedForItsReader(t *testing.T) {
	c, reader := damagedReader(t, 3)
	var got []*kgo.Record
	for len(got) < 2 {
		next := reader.PollFetches(c.ctx)
		c.must(next.Err())
		got = append(got, next.Records()...)
	}
	if string(got[1].Value) != "amount=100" {
		t.Errorf("the second record is %.20q", got[1].Value)
	}
}
