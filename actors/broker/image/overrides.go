package image

import (
	"iter"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Overrides are the configuration values set for one resource, by name. They are never changed in
// place.
type Overrides map[string]string

// All returns the entries, ordered by name.
func (o Overrides) All() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, name := range slices.Sorted(maps.Keys(o)) {
			if !yield(name, o[name]) {
				return
			}
		}
	}
}

// With returns a copy in which name has the value; a nil value removes the name.
func (o Overrides) With(name string, value *string) Overrides {
	next := make(Overrides, len(o)+1)
	maps.Copy(next, o)
	if value == nil {
		delete(next, name)
	} else {
		next[name] = *value
	}
	return next
}

// Layers returns what a node's settings are resolved from: the overrides for it, those for all
// nodes, and its static configuration.
func (i *Image) Layers(node message.NodeID, static setting.Values) setting.Layers {
	return setting.Layers{
		Broker:  i.Config(message.ResourceBroker, BrokerName(node)),
		Cluster: i.Config(message.ResourceBroker, ""),
		Static:  static,

		Replicated: i.ReplicatesByDefault(),
	}
}

// ReplicatesByDefault reports whether topics get three replicas, of which two must be in sync,
// unless a setting has other numbers. All nodes have to agree on that, and those of the previous
// release follow message.ReplicatedFeature.
func (i *Image) ReplicatesByDefault() bool {
	return i.BrokerCount() >= setting.DefaultReplicas &&
		(i.Level() >= message.Level8 || i.Feature(message.ReplicatedFeature) > 0)
}

// inForce returns stored overrides as every reader sees them. Below Level8 a group's may have an
// edition, which reads like the settings that its migration will store.
func (i *Image) inForce(kind message.ResourceKind, stored Overrides) Overrides {
	if kind != message.ResourceGroup || stored == nil {
		return stored
	}
	return setting.WithoutEdition(stored, int(i.RecordedLevel()))
}

// StoredGroupConfig returns a group's overrides as the records have them, with any edition.
func (i *Image) StoredGroupConfig(group string) Overrides {
	stored, _ := i.configs.Get(configKey(message.ResourceGroup, group))
	return stored
}

// SpansRacks reports whether nodes are in so many racks, as min.insync.racks counts them. A node
// without a rack may be in any, so it adds none. Every set of nodes spans one.
func (i *Image) SpansRacks(nodes []message.NodeID, least int) bool {
	if least <= 1 {
		return true
	}
	racks := make([]string, 0, 8)
	for _, n := range nodes {
		if b := i.Broker(n); b != nil && b.Rack != "" && !slices.Contains(racks, b.Rack) {
			racks = append(racks, b.Rack)
		}
	}
	return len(racks) >= least
}

// MinInSync returns what the ISR of a partition needs on the node with these layers.
func (i *Image) MinInSync(t *Topic, p *Partition, l setting.Layers) setting.InSync {
	own := i.Config(message.ResourceTopic, t.Name)
	least := l.MinInSync(own, p.ReplicationFactor())
	// Any two of three replicas in three racks are in two racks anyway.
	mayShareRack := least.Replicas > 1 && len(p.Replicas) > setting.DefaultReplicas
	if mayShareRack && l.ImpliesRacks(own) && i.canSpareRack(p) {
		least.Racks = 2
	}
	return least
}

// canSpareRack reports whether the replicas are in three racks, before and after a reassignment.
func (i *Image) canSpareRack(p *Partition) bool {
	spans := func(without []message.NodeID) bool {
		isLeftOut := func(n message.NodeID) bool { return slices.Contains(without, n) }
		return i.SpansRacks(slices.DeleteFunc(slices.Clone(p.Replicas), isLeftOut), 3)
	}
	return spans(p.Adding) && spans(p.Removing)
}

// TopicConfig returns a topic's effective config on the node with these layers.
func (i *Image) TopicConfig(t *Topic, l setting.Layers) setting.Topic {
	return setting.TopicFrom(i.Config(message.ResourceTopic, t.Name), l)
}
