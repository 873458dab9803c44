package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// A node with a schema registry creates `_schemas` when it starts, and whenever it misses it. So a
// restore replaces this one topic if it has never had a record.

// hasUnusedSchemas reports whether `_schemas` has never had a record.
func (r *restoration) hasUnusedSchemas(ctx context.Context) (unused bool, err error) {
	err = persist(ctx, r.Patience, func() error {
		ends, err := kadm.NewClient(r.client).ListEndOffsets(ctx, message.SchemasTopic)
		if err == nil {
			err = ends.Error()
		}
		unused = len(ends[message.SchemasTopic]) > 0
		ends.Each(func(end kadm.ListedOffset) { unused = unused && end.Offset == 0 })
		return adminError(err)
	})
	return unused, err
}

// replaceSchemas begins the restore of `_schemas` in place of an unused one.
func (r *restoration) replaceSchemas(ctx context.Context, t *target) error {
	return persist(ctx, r.Patience, func() error {
		err := r.begin(ctx, []*target{t}, false)
		if !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		unused, err := r.hasUnusedSchemas(ctx)
		if err != nil {
			return err
		}
		if !unused {
			return fmt.Errorf("%s has got a schema meanwhile: stop the clients, delete the topic and run the command again", t.Name)
		}
		if _, err := kadm.NewClient(r.client).DeleteTopic(ctx, t.Name); err != nil {
			return adminError(err)
		}
		return transientf("the registry keeps creating %s: stop its clients", t.Name)
	})
}

// storedSchema is a version of a subject in `_schemas`.
type storedSchema struct {
	Subject, Schema string
	ID              int
}

// storedSchemas are those of a log, by the key of their record.
type storedSchemas map[string]storedSchema

func (all storedSchemas) add(b record.Batch) {
	for r, err := range record.All(b, fetchBytes) {
		var s storedSchema
		switch {
		case err != nil:
			return
		case r.Value == nil:
			delete(all, string(r.Key))
		case json.Unmarshal(r.Value, &s) == nil && s.Schema != "":
			all[string(r.Key)] = s
		}
	}
}

// checkSchemas warns of single topics whose records name schemas that the cluster's registry lacks,
// or has under other ids. It only warns, since two registries can write one schema differently.
func (r *restoration) checkSchemas(ctx context.Context) error {
	topic := r.catalog.Topic(message.SchemasTopic)
	if len(r.Topics) == 0 || r.schemas != nil || topic == nil || topic.Bytes() == 0 {
		return nil
	}
	saved := storedSchemas{}
	err := remote.Scan(r.store, &topic.Partitions[0].Tier, 0, func(batches []byte) error {
		for b, err := record.Check(batches); err == nil; b, err = record.Check(batches) {
			saved.add(b)
			batches = batches[len(b):]
		}
		return ctx.Err()
	})
	if err == nil && !slices.ContainsFunc(r.targets, func(t *target) bool { return schemaDifferences(t.From, saved, nil) != nil }) {
		return nil // no subject is of these topics
	}
	var present storedSchemas
	if err == nil {
		present, err = r.readSchemas(ctx)
	}
	if err != nil {
		r.warnf("the schemas of the backup are not compared with those of the cluster: %v", err)
		return ctx.Err()
	}
	for _, t := range r.targets {
		r.result.Warnings = append(r.result.Warnings, schemaDifferences(t.From, saved, present)...)
	}
	return nil
}

// readSchemas returns the schemas of the cluster.
func (r *restoration) readSchemas(ctx context.Context) (all storedSchemas, err error) {
	if _, exists := r.cluster.Topics[message.SchemasTopic]; !exists {
		return nil, nil
	}
	err = persist(ctx, r.Patience, func() error {
		t, err := r.describe(ctx, message.SchemasTopic)
		if err != nil || len(t.Partitions) == 0 {
			return err
		}
		ends, err := kadm.NewClient(r.client).ListEndOffsets(ctx, message.SchemasTopic)
		if err := adminError(cmp.Or(err, ends.Error())); err != nil {
			return err
		}
		s := &source{client: r.client, topic: &cut.Topic{Name: message.SchemasTopic}, id: message.PartitionID{Topic: t.TopicID},
			Partition: cut.Partition{Leader: message.NodeID(t.Partitions[0].Leader), LeaderEpoch: -1}}
		all = storedSchemas{}
		_, err = s.read(ctx, 0, ends[message.SchemasTopic][0].Offset, readUncommitted, fetchBytes, func(f fetched) error {
			for _, b := range f.batches {
				all.add(b)
			}
			return nil
		})
		return err
	})
	return all, err
}

// schemaDifferences returns the warnings for the subjects of a topic in the backup.
func schemaDifferences(topic string, saved, present storedSchemas) (warnings []string) {
	byID := map[int]string{}
	for _, s := range present {
		byID[s.ID] = s.Schema
	}
	var missing, other []string
	for _, s := range saved {
		switch schema := byID[s.ID]; {
		case s.Subject != topic+"-key" && s.Subject != topic+"-value", schema == s.Schema:
		case schema == "":
			missing = append(missing, strconv.Itoa(s.ID))
		default:
			other = append(other, strconv.Itoa(s.ID))
		}
	}
	list := func(ids []string) string { return text.List(slices.Compact(slices.Sorted(slices.Values(ids)))) }
	if missing != nil {
		warnings = append(warnings, fmt.Sprintf("the records of %s name schemas that this cluster lacks (id %s): import them with their ids, "+
			"or add --topic %s", topic, list(missing), message.SchemasTopic))
	}
	if other != nil {
		warnings = append(warnings, fmt.Sprintf("the records of %s name schemas whose ids stand for other ones in this cluster (id %s), so "+
			"consumers would decode them wrongly: restore it into a new cluster, with --topic %s", topic, list(other), message.SchemasTopic))
	}
	return warnings
}
