package takeover

import (
	"context"
	"maps"
	"reflect"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// handBack gives Debezium the position of Troupe's stopped PostgreSQL source. Both use one slot,
// and Debezium fails for good if that has passed its offset.
func (t *Takeover) handBack(ctx context.Context, c *Connector) error {
	if !c.mayRun || c.Class != "io.debezium.connector.postgresql.PostgresConnector" {
		return nil
	}
	ours, err := t.Troupe.Offsets(ctx, c.Name)
	if err != nil {
		return err
	}
	java, err := t.Java.Offsets(ctx, c.Name)
	if moved := movedOffsets(java, ours); err == nil && moved != nil {
		err = t.Java.AlterOffsets(ctx, c.Name, moved)
	}
	return ofJava(err)
}

// movedOffsets returns those of Debezium that ours have passed, at our position. They keep the
// state of snapshots. They name no last event, so Debezium skips nothing that the slot sends.
func movedOffsets(java, ours []client.Offset) (moved []client.Offset) {
	for _, j := range java {
		for _, o := range ours {
			old, lsn := connect.Fields(j.Offset), connect.Fields(o.Offset).Int("lsn")
			isPassed := old != nil && lsn > max(old.Int("lsn"), old.Int("lsn_commit"))
			if !isPassed || !reflect.DeepEqual(j.Partition, o.Partition) {
				continue
			}
			next := maps.Clone(j.Offset)
			maps.DeleteFunc(next, func(name string, _ any) bool {
				return name == "messageType" || strings.HasPrefix(name, "lsn_") ||
					strings.HasPrefix(name, "transaction_")
			})
			next["lsn"] = lsn
			moved = append(moved, client.Offset{Partition: j.Partition, Offset: next})
		}
	}
	return moved
}
