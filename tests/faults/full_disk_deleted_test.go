//go:build integration

package faults

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestU4DeletedTopicsGoBeforeTheDiskIsFull(t *testing.T) {
	long.Skip(t)
	data := filepath.Join(smallDisk(t, 128<<20), "data")
	b := broker.NewCluster(t, []broker.Place{{Data: data}}, "min.insync.replicas=1").Nodes[0]
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client, value := b.NewClient(t), make([]byte, 128<<10)
	rand.Read(value)
	for _, topic := range []string{"older", "newer", "live"} {
		b.CreateTopic(t, topic, 1, nil)
		for range 44 << 20 / len(value) {
			if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if topic == "live" { // a real disk takes seconds from the first shortage to its reserve
				time.Sleep(20 * time.Millisecond)
			}
		}
		if _, err := kadm.NewClient(client).DeleteTopic(ctx, topic); err != nil {
			t.Fatal(err)
		}
	}
	kept, err := admin.NewClient(client).DeletedTopics(ctx, admin.DeletedOptions{})
	if err != nil || len(kept) != 2 || kept[0].Name != "newer" {
		t.Errorf("kept are %+v, %v", kept, err)
	}
	b.AwaitLog("disk space on node 1")
	if log := b.Log(); strings.Contains(log, "records refused") {
		t.Errorf("records were refused:\n%s", log)
	}
}
