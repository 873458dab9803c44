package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// Records name their schemas by IDs, and a single topic is restored without its registry. So each
// of its IDs must mean the same in the cluster. One that is missing may get another schema later.

// checkSchemas refuses single topics whose schemas the cluster's registry lacks, or has under other
// IDs. With AllowSchemaMismatch it only warns, and reads no topic.
func (r *restoration) checkSchemas(ctx context.Context) error {
	topic := r.catalog.Topic(message.SchemasTopic)
	if len(r.Topics) == 0 || r.schemas != nil || topic == nil || topic.Bytes() == 0 {
		return nil
	}
	objections, err := r.compareSchemas(ctx, topic)
	if err != nil {
		objections = append(objections, fmt.Errorf("the backup's schemas cannot be compared with the cluster's: %w", err))
	}
	if len(objections) > 0 && !r.AllowSchemaMismatch {
		return fmt.Errorf("%w\nTo restore the records anyway, pass --allow-schema-mismatch", errors.Join(objections...))
	}
	for _, o := range objections {
		r.warnf("%v", o)
	}
	return ctx.Err()
}

func (r *restoration) compareSchemas(ctx context.Context, topic *backup.Topic) (objections []error, err error) {
	editor := catalog.Empty().Edit()
	if err := r.scanTopic(ctx, topic, func(b record.Batch) { applySchemas(editor, b) }); err != nil {
		return nil, err
	}
	saved := editor.Catalog()
	versions := filter(slices.Collect(saved.WithPrefix("")), func(v *catalog.Version) bool {
		name, isNamed := topicOfSubject(v.Subject)
		return !isNamed || slices.ContainsFunc(r.targets, func(t *target) bool { return t.From == name })
	})
	if len(versions) == 0 {
		return nil, nil
	}
	present, err := r.readSchemas(ctx)
	if err != nil {
		return nil, err
	}
	versions = filter(versions, func(v *catalog.Version) bool { return !hasSameSchema(present, saved, v) })
	for _, t := range r.targets {
		used, err := r.versionsOf(ctx, t, versions)
		if err != nil {
			return objections, err
		}
		objections = append(objections, schemaObjections(t.From, used, present)...)
	}
	return objections, nil
}

// topicOfSubject returns the topic of a subject by TopicNameStrategy.
func topicOfSubject(subject string) (topic string, found bool) {
	if topic, isKey := strings.CutSuffix(catalog.Unqualified(subject), "-key"); isKey {
		return topic, true
	}
	return strings.CutSuffix(catalog.Unqualified(subject), "-value")
}

// versionsOf picks the versions that a topic uses. If a subject names no topic, only
// the records show that.
func (r *restoration) versionsOf(ctx context.Context, t *target, all []*catalog.Version) ([]*catalog.Version, error) {
	var used []*catalog.Version
	doubtful := map[int32]*catalog.Version{}
	for _, v := range all {
		if name, isNamed := topicOfSubject(v.Subject); !isNamed {
			doubtful[v.ID] = v
		} else if name == t.From {
			used = append(used, v)
		}
	}
	if len(used) > 0 || len(doubtful) == 0 || r.AllowSchemaMismatch {
		return used, nil
	}
	err := r.scanTopic(ctx, t.saved, func(b record.Batch) {
		for stored, err := range record.All(b, fetchBytes) {
			for _, data := range [][]byte{stored.Key, stored.Value} {
				if id, _, ok := wire.Cut(data); err == nil && ok && doubtful[id.ID] != nil {
					used = append(used, doubtful[id.ID])
					delete(doubtful, id.ID)
				}
			}
		}
	})
	if remote.IsDamaged(err) {
		err = nil // it closes only this topic, once the restore meets it
	}
	return used, err
}

// scanTopic calls each for the batches of records that the backup has of a topic.
func (r *restoration) scanTopic(ctx context.Context, t *backup.Topic, each func(record.Batch)) error {
	for i := range t.Partitions {
		tier := &t.Partitions[i].Tier
		if !tier.HasRecords() {
			continue
		}
		err := remote.Scan(r.store, tier, tier.Start, func(batches []byte) error {
			for b, err := record.Check(batches); err == nil; b, err = record.Check(batches) {
				if !b.Attributes().Has(record.Control) {
					each(b)
				}
				batches = batches[len(b):]
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// applySchemas skips invalid records, as the registry does.
func applySchemas(e *catalog.Editor, b record.Batch) {
	for r, err := range record.All(b, fetchBytes) {
		if err == nil {
			_ = e.Apply(catalog.Record{Key: r.Key, Value: r.Value}, b.BaseOffset()+int64(r.OffsetDelta), r.Timestamp)
		}
	}
}

// readSchemas returns the schemas of the cluster.
func (r *restoration) readSchemas(ctx context.Context) (*catalog.Catalog, error) {
	editor := catalog.Empty().Edit()
	if _, exists := r.cluster.Topics[message.SchemasTopic]; !exists {
		return editor.Catalog(), nil
	}
	err := persist(ctx, r.Patience, func() error {
		t, err := r.describe(ctx, message.SchemasTopic)
		if err != nil || len(t.Partitions) == 0 {
			return err
		}
		ends, err := kadm.NewClient(r.client).ListEndOffsets(ctx, message.SchemasTopic)
		if err := adminError(cmp.Or(err, ends.Error())); err != nil {
			return err
		}
		s := &source{client: r.client, topic: &cut.Topic{Name: message.SchemasTopic},
			id:        message.PartitionID{Topic: t.TopicID},
			Partition: cut.Partition{Leader: message.NodeID(t.Partitions[0].Leader), LeaderEpoch: -1}}
		editor = catalog.Empty().Edit()
		_, err = s.read(ctx, 0, ends[message.SchemasTopic][0].Offset, readUncommitted, fetchBytes, func(f fetched) error {
			for _, b := range f.batches {
				applySchemas(editor, b)
			}
			return nil
		})
		return err
	})
	return editor.Catalog(), err
}

// holderOf returns a version with the ID of another registry's version; nil if there is none.
func holderOf(c *catalog.Catalog, v *catalog.Version) *catalog.Version {
	return catalog.First(c.WithID(catalog.Context(v.Subject), v.ID), nil)
}

// hasSameSchema reports whether a version's ID means the same in the present registry. Two
// registries can write one schema differently.
func hasSameSchema(present, saved *catalog.Catalog, v *catalog.Version) bool {
	other := holderOf(present, v)
	if other == nil || other.Type != v.Type {
		return false
	}
	a, errA := saved.Source(v)
	b, errB := present.Source(other)
	if errA != nil || errB != nil { // a reference is missing
		return other.Equal(v.Schema)
	}
	if !slices.Equal(a.Imports, b.Imports) {
		return false
	}
	if a.Text == b.Text {
		return true
	}
	first, errA := parse.Schema(a)
	second, errB := parse.Schema(b)
	return errA == nil && errB == nil && first.LookupKey() == second.LookupKey()
}

// schemaObjections explains what the present registry makes of the versions that a topic uses.
func schemaObjections(topic string, versions []*catalog.Version, present *catalog.Catalog) (objections []error) {
	missing, other := map[int32]bool{}, map[int32]bool{}
	for _, v := range versions {
		if holderOf(present, v) == nil {
			missing[v.ID] = true
		} else {
			other[v.ID] = true
		}
	}
	list := func(ids map[int32]bool) string {
		var names []string
		for _, id := range slices.Sorted(maps.Keys(ids)) {
			names = append(names, strconv.Itoa(int(id)))
		}
		return text.List(names)
	}
	if len(missing) > 0 {
		objections = append(objections, fmt.Errorf("the records of %s name schemas that this cluster lacks (id %s): "+
			"import them with their ids, or add --topic %s", topic, list(missing), message.SchemasTopic))
	}
	if len(other) > 0 {
		objections = append(objections, fmt.Errorf("the records of %s name schemas whose ids stand for other ones in "+
			"this cluster (id %s), so consumers would decode them wrongly: restore it into a new cluster, with "+
			"--topic %s", topic, list(other), message.SchemasTopic))
	}
	return objections
}
