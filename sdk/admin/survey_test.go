//go:build integration

package admin_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestSurvey(t *testing.T) {
	t.Parallel()
	ctx, cluster := t.Context(), embed.Start(t)
	cluster.CreateTopic("orders", 1, "retention.ms=-1")
	cluster.CreateTopic("quiet", 2)
	var records []*kgo.Record
	for i := range 4 {
		records = append(records, &kgo.Record{Value: make([]byte, 9000), Timestamp: time.Now().Add(time.Duration(i-4) * time.Hour)})
	}
	cluster.Write("orders", records...)
	for at := range 5 {
		commit := kadm.Offsets{}
		commit.AddOffset("orders", 0, int64(at), -1)
		if err := kadm.NewClient(cluster.NewClient()).CommitAllOffsets(ctx, fmt.Sprint("at-", at), commit); err != nil {
			t.Fatal(err)
		}
	}
	client := connect(t, cluster.Addrs()...)
	s, err := client.Survey(ctx, admin.SurveyOptions{Offsets: true, Sizes: true, Groups: true})
	if err != nil || s.GroupsErr != nil || len(s.Groups) != 5 {
		t.Fatalf("%+v, %v", s, err)
	}
	s.MeasureAges(ctx, s.Groups...)
	for at, g := range s.Groups {
		if hours := int(g.LagSeconds / 3600); g.Lag != int64(4-at) || hours != 4-at || g.Type != "classic" {
			t.Errorf("%s lags by %d records and %d hours, want %d", g.Name, g.Lag, hours, 4-at)
		}
	}
	explained, err := client.ExplainGroup(ctx, "at-1", admin.ExplainOptions{Patience: time.Nanosecond})
	if err != nil || !strings.Contains(fmt.Sprint(explained), "unread record is 3 h old") {
		t.Errorf("want the age of the record, not that of its batch: %+v, %v", explained, err)
	}
	if clients, err := client.TopicClients(ctx, "orders"); err != nil || len(clients) != 1 || !clients[0].Writes {
		t.Errorf("want only the producer as a client: %+v, %v", clients, err)
	}
	orders := s.Topic("orders")
	err = s.LoadSettings(ctx, s.Topics, "retention.ms")
	if l := orders.Log(0); err != nil || l.Records() != 4 || l.Size <= 0 || orders.Settings["retention.ms"] != "-1" {
		t.Errorf("%+v, %v", orders, err)
	}
	s, err = client.Survey(ctx, admin.SurveyOptions{Topics: []string{"quiet", "missing"}, Groups: true})
	if err != nil || len(s.Groups) != 0 || !errors.Is(s.Topic("missing").Err, kerr.UnknownTopicOrPartition) {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestASurveyLeavesOutOnlyWhatADeadNodeKnows(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3), embed.Set("broker.session.timeout.ms", "600000"))
	cluster.CreateTopic("orders", 3)
	client := connect(t, cluster.Addrs()...)
	dead := int32(cluster.KillLeader("orders", 0))
	wait.NoError(t, time.Minute, func() error {
		s, err := client.Survey(t.Context(), admin.SurveyOptions{Offsets: true, Sizes: true, Groups: true})
		if err != nil {
			return err
		}
		for _, l := range s.Topic("orders").Logs {
			if isLost := l.Leader == dead; isLost != (l.End < 0) || isLost != (l.Err != nil) || isLost && s.Silent[dead] == nil {
				return fmt.Errorf("%+v, with the silent nodes %v", l, s.SilentNodes())
			}
		}
		return nil
	})
}

func TestATransactionMarkerHasNoAge(t *testing.T) {
	t.Parallel()
	ctx, cluster := t.Context(), embed.Start(t)
	cluster.CreateTopic("payments", 1, "retention.ms=-1")
	txn := cluster.NewClient(kgo.TransactionalID("till"))
	for range 2 { // the markers are at the offsets 1 and 3
		// The record does not fit into the response with the marker before it.
		record := &kgo.Record{Topic: "payments", Value: make([]byte, 9000), Timestamp: time.Now().Add(-time.Hour)}
		rand.Read(record.Value)
		if err := errors.Join(txn.BeginTransaction(), txn.ProduceSync(ctx, record).FirstErr(), txn.EndTransaction(ctx, kgo.TryCommit)); err != nil {
			t.Fatal(err)
		}
	}
	client := connect(t, cluster.Addrs()...)
	for _, c := range []struct {
		committed, records int64
		waits              bool
	}{{1, 3, true}, {3, 1, false}} {
		commitOffset(t, cluster.NewClient(), "ledger", "payments", c.committed)
		// The last marker is written after the commit has returned.
		wait.NoError(t, time.Minute, func() error {
			g, err := client.DescribeGroup(ctx, "ledger")
			if err == nil {
				err = client.MeasureAges(ctx, g)
			}
			if err != nil {
				return err
			}
			if g.Lag != c.records || g.Partitions[0].LagSeconds == nil || c.waits && g.LagSeconds < 3600 || !c.waits && g.LagSeconds != 0 {
				return fmt.Errorf("at offset %d the group is %+v", c.committed, g)
			}
			return nil
		})
	}
}
