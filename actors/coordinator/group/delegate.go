package group

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/coordinator/sharegroup"
	"github.com/troupe-broker/troupe/actors/coordinator/streamsgroup"
	"github.com/troupe-broker/troupe/actors/message"
)

// The members of share groups and streams groups are kept by a delegate, which has a package of its
// own. This file passes events and records on to it, and share.go and streams.go pass on requests.

// decideDelegated returns the answer to a request for such groups; nil for any other request.
func (g *Groups) decideDelegated(now time.Time, ask any) any {
	switch m := ask.(type) {
	case *message.ShareGroupHeartbeat:
		return g.shareHeartbeat(now, m)
	case *message.RegisterShareTopic:
		answer := &message.ShareTopicRegistered{}
		answer.Problem = g.withShareGroup(now, m.Group, true, func(e membership.Env, s *sharegroup.Group) message.Problem {
			p := s.Register(e, []message.TopicID{m.Topic})
			answer.Partitions = s.FirstPartitions(m.Topic)
			return p
		})
		if answer.Code == message.UnknownTopicID { // the sender's metadata is newer
			return &message.CoordinatorInactive{Code: message.CoordinatorLoadInProgress}
		}
		return answer
	case *message.LookUpShareTopics:
		if _, p := g.image.Partition(m.Partition); p == nil && !m.Partition.Topic.IsZero() { // as above
			return &message.CoordinatorInactive{Code: message.CoordinatorLoadInProgress}
		}
		answer := &message.ShareTopicsLookedUp{}
		if o := g.byName[m.Group]; o.shareGroup() != nil {
			g.runDelegate(now, o, func(e membership.Env) { answer = o.shareGroup().LookUp(e, m) })
		}
		return answer
	case *message.FindShareTopics:
		return g.findShareTopics(now, m)
	case *message.ForgetShareTopics:
		p := g.withShareGroup(now, m.Group, false, func(e membership.Env, s *sharegroup.Group) message.Problem { return s.Forget(e, m) })
		return &message.ShareResult{Problem: p}
	case *message.DescribeShareGroups:
		return describeShareGroups(g.byName, m)
	case *message.FindShareMembers:
		return g.byName[m.Group].shareGroup().LiveMembers(now)
	case *message.ListShareGroups:
		return listShareGroups(g.sorted())
	case *message.StreamsGroupHeartbeat:
		return g.streamsHeartbeat(now, m)
	case *message.SetTopologyDescription:
		problem := setTopologyDescription(g.delegateEnv(now), g.byName[m.Group], m)
		return &message.TopologyDescriptionSet{Problem: problem}
	case *message.DescribeStreamsGroups:
		return describeStreamsGroups(g.byName, m)
	}
	return nil
}

func (g *Groups) delegateEnv(now time.Time) membership.Env {
	return membership.Env{Now: now, Image: g.image, Layers: g.layers, RecordBytesMax: g.settings.BatchBytesMax, NewUUID: g.env.NewUUID,
		Records: &g.effects.Records, Asks: &g.effects.Asks}
}

// runDelegate lets a group's delegate act, and then sets its timer.
func (g *Groups) runDelegate(now time.Time, o *Group, act func(membership.Env)) {
	hadMembers, records := o.hasMembers(), len(g.effects.Records)
	act(g.delegateEnv(now))
	if len(g.effects.Records) > records {
		g.subscribers.markOutdated(o)
	}
	if s := o.shareGroup(); s != nil {
		s.Announce(g.delegateEnv(now))
	}
	if hadMembers && !o.hasMembers() {
		o.stateSince = now
	}
	if due := o.delegate.Due(); !due.IsZero() && (o.delegateTimerAt.IsZero() || due.Before(o.delegateTimerAt)) {
		o.delegateTimerAt = due
		g.timers.set(timer{at: due, group: o, delegate: true})
	}
}

// notOfType is the error for a group that does not exist (nil), or has another type.
func notOfType(o *Group, name, kind string) message.Problem {
	if o == nil {
		return membership.Refuse(message.GroupIDNotFound, "Group %s not found.", name)
	}
	return membership.Refuse(message.GroupIDNotFound, "Group %s is not a %s group.", name, kind)
}

// newDelegate returns an empty delegate that has records of a type; nil if there is no such
// delegate. isLast is true for the record whose tombstone ends the group.
func newDelegate(kind int16, name string) (d membership.Group, isLast bool) {
	if sharegroup.HasRecord(kind) {
		return sharegroup.New(name), kind == sharegroup.EpochKey
	}
	if streamsgroup.HasRecord(kind) {
		return streamsgroup.New(name), kind == streamsgroup.EpochKey
	}
	return nil, false
}

// replayDelegated applies a record of a share group or a streams group.
func (g *Groups) replayDelegated(now time.Time, kind int16, r Record) error {
	key := membership.NewDecoder(r.Key[2:])
	name, member := key.String(), ""
	if len(key.Src) > 0 {
		member = key.String()
	}
	d, isLast := newDelegate(kind, name)
	if d == nil {
		return fmt.Errorf("unknown key version %d", kind)
	}
	if err := key.End(); err != nil {
		return fmt.Errorf("key of type %d: %w", kind, err)
	}
	o := g.byName[name]
	exists := o != nil && o.delegate != nil && o.delegate.Type() == d.Type()
	if exists {
		d = o.delegate
	}
	value, err := membership.DecodeValue(r.Value)
	if err == nil {
		err = d.Replay(kind, member, value)
	}
	switch {
	case err != nil:
		return fmt.Errorf("value of type %d: %w", kind, err)
	case value != nil:
		g.getOrCreate(now, name).delegate = d
	case exists && isLast:
		o.delegate = nil
		g.removeIfEmpty(o)
	}
	return nil
}
