package mirror

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// A topic that holds back the cuts is left behind. It then follows earlier cuts by itself, with its
// offsets and states, until it is close to the others again. This file does no input or output.

const (
	// cutPatience is for how long cuts wait for a topic. Elections and restarts take less.
	cutPatience = 10 * time.Second
	// rejoinLag is how close a topic must be for the cuts to wait for it again.
	rejoinLag = cutPatience / 2
	// cutStepMax is the most that one cut adds to a wait, so a pause or an outage uses up none.
	cutStepMax = 2 * time.Second
)

// leavesBehind reports whether a cut is committed without the topics that have not reached it.
// While all topics lag, they wait for each other, which keeps transactions whole.
func (j cutJudge) leavesBehind(cut *sourceCut, isOverdue bool) bool {
	isAwaited, isUseful := false, false
	for _, t := range cut.Topics {
		switch _, v := j.decideTopic(t); {
		case v == reached:
			isUseful = isUseful || isCopying(j.link.copyOf(j.img, t.Name))
		case j.isFarBehind(t.Name, cut), t.HidesStates:
			isUseful = true // it moves only with a commit
		case !j.isDenied(t.Name):
			isAwaited = true
		}
	}
	return isUseful && (!isAwaited || isOverdue)
}

func (j cutJudge) isFarBehind(name string, cut *sourceCut) bool {
	millis, isBehind := j.notes.Behind[name]
	return isBehind && cut.at.UnixMilli()-millis > rejoinLag.Milliseconds()
}

// decideAwaited is decide without the topics for which the cut does not wait.
func (j cutJudge) decideAwaited(cut *sourceCut) (worst verdict) {
	for _, t := range cut.Topics {
		if !j.isFarBehind(t.Name, cut) {
			_, v := j.decideTopic(t)
			worst = max(worst, v)
		}
	}
	return worst
}

// isDenied reports whether the source refuses to serve a topic to the mirror's user.
func (j cutJudge) isDenied(name string) bool {
	t := j.link.copyOf(j.img, name)
	return t != nil && strings.HasPrefix(j.progress[t.PartitionID(0)].Error, kerr.TopicAuthorizationFailed.Message)
}

// laggard has the parts of cuts for a topic that is behind. Each may be nil.
type laggard struct {
	// reached is the last that the copy has reached, and next the one that it is heading for.
	reached, next *sourceCut
}

// mixedCut is a cut in which the topics that are behind have their parts of earlier ones, or none.
type mixedCut struct {
	*sourceCut
	moves    []message.CutPartition
	notes    cutNotes
	laggards map[string]laggard
	// waiting are the groups with offsets in those topics.
	waiting map[string]bool
}

// mix returns what is committed for a cut.
func (j cutJudge) mix(cut *sourceCut, before map[string]laggard) mixedCut {
	x := mixedCut{sourceCut: cut, notes: cutNotes{Behind: map[string]int64{}}, laggards: map[string]laggard{},
		waiting: map[string]bool{}}
	parts := map[string]*sourceCut{}
	for _, t := range cut.Topics {
		moves, v := j.decideTopic(t)
		local := j.link.copyOf(j.img, t.Name)
		x.notes.IsUnpaused = x.notes.IsUnpaused || t.IsUnpaused
		switch {
		case v != reached:
			parts[t.Name] = &sourceCut{&mirroring.Cut{Topics: []mirroring.CutTopic{t}}, cut.at}
			x.notes.Behind[t.Name] = j.lastMillis(t.Name)
		case local != nil && local.Mirror.Stopped != "": // it may be resumed
			x.notes.Behind[t.Name] = j.lastMillis(t.Name)
		default:
			x.moves = append(x.moves, moves...)
		}
	}
	if len(parts) > 0 {
		x.sourceCut = cut.split(parts)
	}
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		x.follow(j, name, before[name], parts[name])
	}
	return x
}

// lastMillis returns the time of the last cut that a topic has reached; 0 if it has no records.
func (j cutJudge) lastMillis(name string) int64 {
	t := j.link.copyOf(j.img, name)
	if t == nil || !slices.ContainsFunc(t.Partitions, func(p image.Partition) bool { return p.Mirror.End > 0 }) {
		return 0
	}
	if millis, isBehind := j.notes.Behind[name]; isBehind {
		return millis
	}
	return j.m.Cut.Millis
}

// split gives the parts of some topics their offsets, and returns the rest of the cut.
func (c *sourceCut) split(parts map[string]*sourceCut) *sourceCut {
	rest := *c.Cut
	rest.Topics = slices.DeleteFunc(slices.Clone(c.Topics), func(t mirroring.CutTopic) bool {
		return parts[t.Name] != nil
	})
	rest.Groups = nil
	for _, g := range c.Groups {
		kept := backup.Group{Name: g.Name}
		for _, o := range g.Offsets {
			if part := parts[o.Topic]; part != nil {
				part.Groups = append(part.Groups, backup.Group{Name: g.Name, Offsets: []backup.Offset{o}})
			} else {
				kept.Offsets = append(kept.Offsets, o)
			}
		}
		rest.Groups = append(rest.Groups, kept)
	}
	return &sourceCut{&rest, c.at}
}

// follow adds the last part that a topic has reached. newest is the one that it has not.
func (x *mixedCut) follow(j cutJudge, name string, l laggard, newest *sourceCut) {
	decide := func(part *sourceCut) ([]message.CutPartition, verdict) {
		if part == nil || part.Topics[0].ID != newest.Topics[0].ID {
			return nil, void
		}
		return j.decideTopic(part.Topics[0])
	}
	switch _, v := decide(l.next); v {
	case reached:
		l = laggard{reached: l.next, next: newest}
	case lacksTopic, void:
		l.next = newest
	}
	x.laggards[name] = l
	for _, g := range newest.Groups {
		x.waiting[g.Name] = true
	}
	if moves, v := decide(l.reached); v == reached {
		x.moves = append(x.moves, moves...)
		x.Topics = append(x.Topics, l.reached.Topics...)
		x.Groups = append(x.Groups, l.reached.Groups...)
		x.notes.Behind[name] = l.reached.at.UnixMilli()
	}
}
