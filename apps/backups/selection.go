package backups

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// selection has the sorted names and patterns of a partial backup's topics. An empty one stands for
// the whole cluster.
type selection []string

func newSelection(patterns []string) selection {
	return slices.Compact(slices.Sorted(slices.Values(patterns)))
}

func matches(pattern, topic string) bool {
	is, _ := path.Match(pattern, topic) // check refuses a malformed pattern
	return is
}

// check refuses a name or pattern that no topic has.
func (s selection) check(m *cut.Metadata) error {
	for _, pattern := range s {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("%q is no pattern: * stands for any characters, and ? for one", pattern)
		}
		if !slices.ContainsFunc(m.Topics, func(t cut.Topic) bool { return cut.StageOf(t.Name) >= cut.Records && matches(pattern, t.Name) }) {
			return fmt.Errorf("no topic matches %q: 'troupe topic list' shows all, and * stands for any characters", pattern)
		}
	}
	return nil
}

// narrow leaves in the metadata what the backup reads: the chosen topics, the schemas, and the
// topics of the coordinators. The rules of the topics stay too, for the checks of a restore.
func (s selection) narrow(m *cut.Metadata) {
	if len(s) == 0 {
		return
	}
	m.Topics = filter(m.Topics, func(t cut.Topic) bool {
		return cut.StageOf(t.Name) != cut.Records || slices.ContainsFunc(s, func(pattern string) bool { return matches(pattern, t.Name) })
	})
	m.Saved.ACLs = filter(m.Saved.ACLs, func(a backup.ACL) bool {
		rule := message.ACL{Pattern: kmsg.ACLResourcePatternType(a.Pattern), Name: a.Name}
		return kmsg.ACLResourceType(a.ResourceType) == kmsg.ACLResourceTypeTopic &&
			slices.ContainsFunc(m.Topics, func(t cut.Topic) bool { return rule.AppliesTo(t.Name) })
	})
	m.Saved.Credentials = nil
	m.Saved.Quotas = nil
	m.Saved.Blocks = nil
	m.Saved.DeletedUsers = nil
	m.Saved.Configs = filter(m.Saved.Configs, isOfGroup) // see addShares
}

// choosePartial turns the restore of a whole partial backup into one of its single topics. The
// schemas are among them unless the cluster has its own.
func (r *restoration) choosePartial(ctx context.Context) error {
	if len(r.catalog.Selection) == 0 || len(r.Topics) > 0 {
		return nil
	}
	r.warnf("backup %s is partial: it has only %s, and no users, rules, quotas or settings", r.catalog.ID, text.List(r.catalog.Selection))
	r.Topics = map[string]string{}
	for _, t := range r.catalog.Topics {
		r.Topics[t.Name] = t.Name
	}
	existing, exists := r.cluster.Topics[message.SchemasTopic]
	if !exists || r.Topics[message.SchemasTopic] == "" || existing.Source == restoring.Source(r.catalog.ID, message.SchemasTopic) {
		return nil
	}
	unused, err := r.hasUnusedSchemas(ctx)
	if err == nil && (!unused || existing.Source != "") && len(r.Topics) > 1 {
		r.warnf("the schemas are left out, since the cluster has its own: restored records may name schema ids that differ here")
		delete(r.Topics, message.SchemasTopic)
	}
	return err
}
