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

func amountSchema(kind string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"shop.Order","fields":[{"name":"n","type":"` + kind + `"}]}`}
}

func TestARecordsNameBelongsToTheTopicsThatValidateByIt(t *testing.T) {
	cluster := embed.Start(t, embed.Registry())
	node := clientsOf(t, cluster)[0]
	for _, topic := range []string{"empty", "events"} {
		cluster.CreateTopic(topic, 1, "schema.value.validation=id",
			"confluent.value.subject.name.strategy=RecordNameStrategy")
	}
	id, err := node.RegisterSchema(t.Context(), "shop.Order", amountSchema("long"), -1, -1)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := node.CheckCompatibility(t.Context(), "shop.Order", -1, amountSchema("double")); err != nil || !v.Is {
		t.Fatalf("without records the check gives %+v, %v", v, err)
	}
	cluster.Write("events", &kgo.Record{Value: []byte{0, 0, 0, 0, byte(id), 2}})
	_, err = node.RegisterSchema(t.Context(), "shop.Order", amountSchema("double"), -1, -1)
	if err == nil || !strings.Contains(err.Error(), "the topic events has records") {
		t.Errorf("the registration gives %v", err)
	}
}

// A serializer registers its schema before the first record creates the topic again.
func TestDeletingATopicFreesItsSubjects(t *testing.T) {
	cluster := embed.Start(t, embed.Registry(), embed.Set("deleted.topic.retention.ms", "3600000"))
	register := func(kind string) error {
		_, err := clientsOf(t, cluster)[0].RegisterSchema(t.Context(), "orders-value", amountSchema(kind), -1, -1)
		return err
	}
	cluster.CreateTopic("orders", 1)
	cluster.Write("orders", kgo.StringRecord("v"))
	if first, second := register("long"), register("double"); first != nil || second == nil {
		t.Fatalf("with a record the registrations give %v and %v", first, second)
	}
	if _, err := kadm.NewClient(cluster.NewClient()).DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	if err := register("double"); err != nil {
		t.Error(err)
	}
}
