//go:build integration

package admin

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestARecorderMeasuresWithOrdinaryRequests(t *testing.T) {
	cluster := embed.Start(t)
	client := NewClient(cluster.NewClient())
	cluster.CreateTopic("orders", 1)
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)
	if err := client.kadm.CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
		t.Fatal(err)
	}
	var r Recorder
	began := time.Now().Truncate(time.Minute).Add(time.Minute)
	recordAt := func(second time.Duration) {
		m, err := client.measureCluster(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		m.at = began.Add(second * time.Second)
		r.record(m)
	}
	recordAt(0)
	cluster.Write("orders", &kgo.Record{})
	recordAt(10)
	if rates := r.newest.Topics["orders"]; rates.RecordsIn != 0.1 || rates.BytesIn == 0 {
		t.Errorf("the rates are %+v", rates)
	}
	if lag := r.newest.Groups["billing"]; lag != (vitals.GroupLag{Records: 1, Seconds: 5, Growth: 0.1}) {
		t.Errorf("the lag is %+v", lag)
	}
	recordAt(600)
	if node := r.nodeReplies()[0]; node.Disk.Coarse.At(began.Unix() + 300)[2] >= 0 || node.Disk.Fine.At(began.Unix() + 600)[2] <= 0 {
		t.Errorf("want a gap while nobody asked, got %v", node.Disk)
	}
	offsets = nil
	offsets.AddOffset("orders", 0, 1, -1)
	if _, err := client.kadm.DeleteRecords(t.Context(), offsets); err != nil {
		t.Fatal(err)
	}
	recordAt(610)
	if lag := r.newest.Groups["billing"]; lag.Records != 0 || lag.Seconds != 0 {
		t.Errorf("after the record was deleted the lag is %+v", lag)
	}
}
