package kafka

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

type stateContinuation func(stage.Context, mirroring.StateResult)

// takeStateSteps has the coordinators take all steps at once.
func (q mirrorStep) takeStateSteps(c stage.Context, query *mirroring.Query) {
	steps := query.States
	if len(steps) > mirroring.StateStepsMax {
		q.reply(c, mirroring.Reply{Problem: message.Problem{Code: message.InvalidRequest,
			Message: fmt.Sprintf("The query has more than %d steps.", mirroring.StateStepsMax)}})
		return
	}
	results := make([]mirroring.StateResult, len(steps))
	g := newFanIn(func(c stage.Context) { q.reply(c, mirroring.Reply{States: results}) })
	for i := range steps {
		g.pending++
		q.takeStateStep(c, &steps[i], func(c stage.Context, result mirroring.StateResult) {
			results[i] = result
			g.arrived(c)
		})
	}
	g.allAsked(c)
}

func refusedStep(code message.Code, text string) mirroring.StateResult {
	return mirroring.StateResult{Problem: message.Problem{Code: code, Message: text}}
}

// takeStateStep acts as the partition's leader would. A copy's leader uses no state.
func (q mirrorStep) takeStateStep(c stage.Context, s *mirroring.StateStep, then stateContinuation) {
	var entries []message.StateEntry
	for _, v := range s.Set {
		entries = append(entries, message.StateEntry{Name: string(v.Name), Value: string(v.Value)})
	}
	for _, name := range s.Delete {
		entries = append(entries, message.StateEntry{Name: string(name), Deleted: true})
	}
	in := q.Image.NewStreamStateTopic(q.Node())
	if s.OfShares {
		in = q.Image.NewShareStateTopic(q.Layers())
	}
	switch t, p := q.Image.Partition(s.Partition); {
	case p == nil || !t.IsMirrored() || !p.IsLimited() || p.LeaderEpoch != s.LeaderEpoch:
		then(c, refusedStep(message.FencedLeaderEpoch, "The partition has another leader epoch, or is no copy."))
	case len(s.Register) > message.ShareGroupBytesMax || slices.ContainsFunc(entries, func(e message.StateEntry) bool { return e.Name == "" }):
		then(c, refusedStep(message.InvalidRequest, "A share group and each value of a state need a valid name."))
	case s.Register != "":
		q.registerShareTopic(c, s, then)
	case len(entries) > 0:
		q.saveState(c, in, s, entries, then)
	case q.Image.Topic(in.Name) == nil:
		then(c, mirroring.StateResult{})
	default:
		q.loadState(c, in, s, then)
	}
}

func (q mirrorStep) registerShareTopic(c stage.Context, s *mirroring.StateStep, then stateContinuation) {
	at, p := q.stateCoordinator(c, *coordinatorTopic(q.Request, coordinatorOfGroup), s.Register)
	if p.Code != message.OK {
		then(c, mirroring.StateResult{Problem: p})
		return
	}
	askCoordinator(c, q.Request, at, &message.RegisterShareTopic{Group: s.Register, Topic: s.Partition.Topic}, mirrorStepTimeout,
		message.CoordinatorNotAvailable, func(c stage.Context, m *message.ShareTopicRegistered, code message.Code) {
			then(c, refusedStep(cmp.Or(code, m.Code), m.Message))
		})
}

func (q mirrorStep) saveState(c stage.Context, in message.NewTopic, s *mirroring.StateStep, entries []message.StateEntry, then stateContinuation) {
	at, p := q.stateCoordinator(c, in, s.Partition.String())
	if p.Code != message.OK {
		then(c, mirroring.StateResult{Problem: p})
		return
	}
	askCoordinator(c, q.Request, at, &message.SaveStreamState{Partition: s.Partition, LeaderEpoch: s.LeaderEpoch, Entries: entries}, mirrorStepTimeout,
		message.CoordinatorNotAvailable, func(c stage.Context, m *message.StreamStateSaved, code message.Code) {
			then(c, refusedStep(cmp.Or(code, m.Code), ""))
		})
}

func (q mirrorStep) loadState(c stage.Context, in message.NewTopic, s *mirroring.StateStep, then stateContinuation) {
	at, p := q.stateCoordinator(c, in, s.Partition.String())
	if p.Code != message.OK {
		then(c, mirroring.StateResult{Problem: p})
		return
	}
	askCoordinator(c, q.Request, at, &message.LoadStreamState{Partition: s.Partition, LeaderEpoch: s.LeaderEpoch, After: string(s.After)}, mirrorStepTimeout,
		message.CoordinatorNotAvailable, func(c stage.Context, m *message.StreamStateLoaded, code message.Code) {
			result := mirroring.StateResult{Problem: message.Problem{Code: cmp.Or(code, m.Code)}, More: m.More}
			for _, e := range m.Entries {
				result.Values = append(result.Values, backup.Value{Name: []byte(e.Name), Value: []byte(e.Value)})
			}
			then(c, result)
		})
}
