package cut

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// DefaultRetention returns what a node gives a topic without settings of its own.
func DefaultRetention(layers setting.Layers) backup.Retention {
	t := setting.TopicFrom(nil, layers)
	return backup.Retention{Millis: t.RetentionMillis, Bytes: t.RetentionBytes, Policy: layers.Text("log.cleanup.policy")}
}

// savedKinds are the resources, besides topics, whose settings a backup has.
var savedKinds = []message.ResourceKind{message.ResourceBroker, message.ResourceClientMetrics, message.ResourceGroup,
	message.ResourceBudget}

// MetadataOf returns what a backup needs of an image. layers are a node's settings.
func MetadataOf(img *image.Image, layers setting.Layers) *Metadata {
	m := &Metadata{Saved: backup.Metadata{Cluster: img.Cluster, NextProducerID: img.NextProducerID(), Retention: DefaultRetention(layers)}}
	m.Saved.Level = int(img.Level())
	for t := range img.Topics() {
		if t.Restoring {
			m.Warnings = append(m.Warnings, fmt.Sprintf("the topic %s is being restored, and is left out", t.Name))
			continue
		}
		m.addTopic(t, img.Config(message.ResourceTopic, t.Name), layers)
	}
	for c := range img.Credentials() {
		m.Saved.Credentials = append(m.Saved.Credentials, backup.Credential{User: c.User, Mechanism: int8(c.Mechanism),
			Iterations: c.Iterations, Salt: []byte(c.Salt), StoredKey: []byte(c.StoredKey), ServerKey: []byte(c.ServerKey)})
	}
	for a := range img.ACLs() {
		m.Saved.ACLs = append(m.Saved.ACLs, backup.ACL{ResourceType: int8(a.ResourceType), Pattern: int8(a.Pattern), Name: a.Name,
			Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation), Permission: int8(a.Permission)})
	}
	for b := range img.Blocks() {
		m.Saved.Blocks = append(m.Saved.Blocks, backup.Block{Name: b.Name, Principals: b.Principals, Spared: b.Spared,
			Reason: b.Reason, By: b.By, At: time.UnixMilli(b.Millis).UTC()})
	}
	m.Saved.DeletedUsers = img.DeletedUsers()
	for q := range img.Quotas() {
		entity := map[string]*string{}
		for _, part := range q.Entity {
			entity[part.Type] = part.Name
		}
		m.Saved.Quotas = append(m.Saved.Quotas, backup.Quota{Entity: entity, Values: q.Values})
	}
	for _, kind := range savedKinds {
		for name, values := range img.Configured(kind) {
			m.addConfig(kind, name, values)
		}
	}
	for name, values := range img.Configured(message.ResourceAccount) {
		if m.Copied == nil {
			m.Copied = map[string]string{}
		}
		m.Copied[name] = values[message.AccountCopied]
	}
	return m
}

func (m *Metadata) addTopic(t *image.Topic, own image.Overrides, layers setting.Layers) {
	topic := Topic{Name: t.Name, ID: t.ID, Configs: own, Compacted: setting.TopicFrom(own, layers).CleanupCompact, Mirrored: t.IsMirrored()}
	if t.HasOtherID() {
		topic.OtherID = t.PublicID()
	}
	for _, p := range t.Partitions {
		topic.ReplicationFactor = int16(len(p.Replicas) - len(p.Removing)) // as after a move
		one := Partition{Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, UncleanEpoch: p.Unclean.Last().LeaderEpoch, Tier: p.Tier}
		if p.Mirror != nil {
			one.RewindEpoch = p.Mirror.Rewind.LeaderEpoch
		}
		topic.Partitions = append(topic.Partitions, one)
	}
	if t.IsMirrored() {
		topic.Configs = withStreamSettings(own, t.Mirror.Settings)
	}
	m.Topics = append(m.Topics, topic)
}

// withStreamSettings adds the settings that the copy of a stream gets only with its promotion.
func withStreamSettings(own image.Overrides, source []message.ConfigEntry) image.Overrides {
	if !slices.ContainsFunc(source, func(e message.ConfigEntry) bool {
		return (e.Name == "nats.stream" || e.Name == "nats.subjects") && *e.Value != ""
	}) {
		return own
	}
	own = own.With("cleanup.policy", nil)
	for _, e := range source {
		if strings.HasPrefix(e.Name, "nats.") || e.Name == "cleanup.policy" {
			own = own.With(e.Name, e.Value)
		}
	}
	return own
}

func (m *Metadata) addConfig(kind message.ResourceKind, resource string, all image.Overrides) {
	values := map[string]string{}
	for name, value := range all.All() {
		switch {
		case kind == message.ResourceBroker && name == setting.LastBackup:
		case kind == message.ResourceBudget && name == message.BudgetFullAt:
		case kind == message.ResourceBroker && setting.Shown(name, value) != value:
			m.Warnings = append(m.Warnings, fmt.Sprintf("the setting %s has a secret, and is left out", name))
		default:
			values[name] = value
		}
	}
	if len(values) > 0 {
		m.Saved.Configs = append(m.Saved.Configs, backup.Config{ResourceType: int8(kind), Name: resource, Values: values})
	}
}
