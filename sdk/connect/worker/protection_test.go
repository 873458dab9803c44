//go:build integration

package worker_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func alterProtection(t *testing.T, admin *kadm.Client, topic string, op kadm.IncrementalOp) {
	t.Helper()
	change := []kadm.AlterConfig{{Op: op, Name: "deletion.protection", Value: new("false")}}
	altered, err := admin.AlterTopicConfigs(t.Context(), change, topic)
	must(t, err)
	must(t, altered[0].Err)
}

// deleteProtected deletes a topic of the workers, which must be refused at first.
func deleteProtected(t *testing.T, c *connecttest.Cluster, topic string) {
	t.Helper()
	admin := kadm.NewClient(c.Broker.NewClient())
	if _, err := admin.DeleteTopic(t.Context(), topic); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("the deletion of %s gives %v", topic, err)
	}
	alterProtection(t, admin, topic, kadm.SetConfig)
	_, err := admin.DeleteTopic(t.Context(), topic)
	must(t, err)
}

func TestAWorkerProtectsTopicsWithoutAValueOfTheirOwn(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, counterSource)
	c.Worker.Close()
	admin := kadm.NewClient(c.Broker.NewClient())
	alterProtection(t, admin, "troupe-connect-offsets", kadm.DeleteConfig)
	alterProtection(t, admin, "troupe-connect-configs", kadm.SetConfig)
	c.AddWorker("next").Close()
	deleteProtected(t, c, "troupe-connect-offsets")
	_, err := admin.DeleteTopic(t.Context(), "troupe-connect-configs")
	must(t, err)
}
