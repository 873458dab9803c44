package metadata

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// RaiseLevel raises the feature level to the floor, and then as far as all nodes have it and none
// holds it. At the floor it gives all nodes the safe defaults. It has no answer.
type RaiseLevel struct{}

// raiseLevel does not wait for absent nodes below the floor, since no node serves there. Only a
// majority of nodes with this release elects a leader on such metadata: see package floor.
func (t *task) raiseLevel() {
	level := t.commonLevel()
	for b := range t.image().Brokers() {
		if b.Release.Hold != 0 {
			level = min(level, b.Release.Hold)
		}
	}
	level = max(level, t.floor())
	if level > t.image().RecordedLevel() {
		t.apply(riseRecords(t.image(), level)...)
	} else if lacksSafeDefaults(t.image()) {
		t.apply(defaultsRecord(message.FloorLevel))
	}
}

// commonLevel returns the highest level that every node is known to have; 0 if one is not known. A
// founder is a member of the quorum, and gets its records, before it has registered.
func (t *task) commonLevel() message.Level {
	img := t.image()
	if img.BrokerCount() == 0 || len(t.unregisteredMembers()) > 0 {
		return 0
	}
	level := message.NewestLevel
	for b := range img.Brokers() {
		level = min(level, b.Release.Level)
	}
	return level
}

func (t *task) unregisteredMembers() []message.NodeID {
	if t.Members == nil {
		return nil
	}
	return slices.DeleteFunc(t.Members(), func(n message.NodeID) bool { return t.image().Broker(n) != nil })
}

// changesNodes reports whether a record registers or removes a node.
func changesNodes(r message.MetadataRecord) bool {
	switch r.(type) {
	case *message.BrokerRecord, *message.BrokerRemoved:
		return true
	}
	return false
}

// checkLevelUpdate returns why an operator may not set the level; empty if nothing is against it.
// Holds do not count here.
func (t *task) checkLevelUpdate(level message.Level) string {
	switch older := append(t.image().Lacking(level), t.unregisteredMembers()...); {
	case level < t.image().RecordedLevel():
		return "The level cannot be lowered: nodes may have stored what older releases cannot read."
	case len(older) > 0:
		return "The release on " + image.NodeNames(older) + " is older: upgrade or remove it first."
	}
	return ""
}

// admitBroker registers a node unless its release is too old for the level.
func (t *task) admitBroker(m *message.RegisterBroker) *message.BrokerRegistered {
	need := max(t.image().RecordedLevel(), t.floor())
	if message.ReleaseOf(m.Endpoints).Level >= need {
		return t.registerBroker(m)
	}
	return &message.BrokerRegistered{Problem: refuse(message.UnsupportedVersion,
		"the cluster is at feature level %d, and the release on node %d is too old for that: "+
			"start it with a release that has this level",
		need, m.Node)}
}

// requireRecords refuses records that some node cannot apply.
func (t *task) requireRecords(records []message.MetadataRecord) message.Problem {
	for _, r := range records {
		level := message.RecordLevel(r)
		if level <= t.image().Level() {
			continue
		}
		what := "The change"
		if c, ok := r.(*message.ConfigRecord); ok {
			what = "The setting " + c.Key
		}
		return t.image().Require(level, what)
	}
	return message.Problem{}
}

// RefuseForwarding returns the refusal of a request that needs a level which is not in force; nil
// for any other. A leader of the previous release would accept it, or could not read it.
func RefuseForwarding(img *image.Image, msg any) any {
	request, crosses := msg.(message.WireMessage)
	if b := img.Broker(img.Leader); !crosses || b == nil || b.Release.Level >= message.NewestLevel {
		return nil
	}
	for _, c := range settingsIn(request) {
		if p := img.Require(message.RecordLevel(c), "The setting "+c.Key); p.Code != message.OK {
			return refusalOf(request, p)
		}
	}
	return refuseAboveLevel(img, request)
}

// refuseAboveLevel returns the refusal of a type of request whose level is not in force; nil for
// any other.
func refuseAboveLevel(img *image.Image, request message.WireMessage) any {
	if p := img.Require(message.MessageLevel(request), "The request"); p.Code != message.OK {
		return refusalOf(request, p)
	}
	return nil
}

// settingsIn returns the settings to which a request gives a value.
func settingsIn(request message.WireMessage) (given []*message.ConfigRecord) {
	switch m := request.(type) {
	case *message.CreateTopics:
		for _, topic := range m.Topics {
			for _, c := range topic.Configs {
				given = append(given, &message.ConfigRecord{Key: c.Name, Value: c.Value})
			}
		}
	case *message.AlterConfigs:
		for _, r := range m.Resources {
			for _, op := range r.Ops {
				if op.Value != nil {
					given = append(given, &message.ConfigRecord{Key: op.Name, Value: op.Value})
				}
			}
		}
	}
	return given
}
