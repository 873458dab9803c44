//go:build integration

package registry_test

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sim/check"
)

func TestAKeySchemaStaysWhileItsTopicHasRecords(t *testing.T) {
	cluster := embed.Start(t, embed.Nodes(3), embed.Registry())
	ctx, nodes, changes := t.Context(), clientsOf(t, cluster), 0
	next := func() sr.Schema {
		changes++
		return sr.Schema{Schema: check.SchemaText(fmt.Sprint(changes))}
	}
	expect := func(ctx context.Context, when string, isRefused bool) {
		t.Helper()
		for _, node := range nodes {
			verdict, err := node.CheckCompatibility(ctx, "orders-key", -1, next())
			if err != nil || verdict.Is == isRefused {
				t.Fatalf("%s the check gives %+v, %v", when, verdict, err)
			}
			_, err = node.RegisterSchema(ctx, "orders-key", next(), -1, -1)
			if (err != nil) != isRefused || (isRefused && !strings.Contains(err.Error(), "--compatibility BACKWARD")) {
				t.Fatalf("%s the registration gives %v", when, err)
			}
		}
	}
	cluster.CreateTopic("orders", 1, "cleanup.policy=compact,delete")
	expect(ctx, "without records", false)
	cluster.Write("orders", kgo.KeyStringRecord("k", "v"))
	expect(ctx, "with a record", true)
	if got := nodes[0].Compatibility(ctx)[0]; got.Level != sr.CompatBackward {
		t.Errorf("the registry reports %+v", got)
	}
	expect(sr.WithParams(ctx, sr.RawParams(url.Values{"safeguards": {"false"}})), "for a connector", false)

	all := kadm.Offsets{}
	all.AddOffset("orders", 0, 1, -1)
	client := kadm.NewClient(cluster.NewClient())
	if deleted, err := client.DeleteRecords(ctx, all); err != nil || deleted.Error() != nil {
		t.Fatal(deleted, err)
	}
	expect(ctx, "after the record is deleted", false)

	cluster.Write("orders", kgo.KeyStringRecord("k", "v"))
	backward := sr.SetCompatibility{Level: sr.CompatBackward}
	if err := nodes[0].SetCompatibility(ctx, backward, "orders-key")[0].Err; err != nil {
		t.Fatal(err)
	}
	expect(ctx, "with a level", false)
}

func TestAKeySchemaChangesWithoutSafeguards(t *testing.T) {
	cluster := embed.Start(t, embed.Registry(), embed.Set("safeguards.enable", "false"))
	cluster.CreateTopic("orders", 2)
	cluster.Write("orders", kgo.KeyStringRecord("k", "v"))
	for _, doc := range []string{"one", "two"} {
		schema := sr.Schema{Schema: check.SchemaText(doc)}
		if _, err := clientsOf(t, cluster)[0].RegisterSchema(t.Context(), "orders-key", schema, -1, -1); err != nil {
			t.Fatal(err)
		}
	}
}
