package share

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// lettersMax is the most dead letters in one batch.
	lettersMax = 2000
	// lettersPause is the pause after letters could not be written.
	lettersPause = 500 * time.Millisecond
)

// letters writes a group's dead letters (KIP-1191), a batch at a time. A record is finished only
// when its letter is committed, so a failure may write a letter twice and never loses one.
//
//	dead in the store ─▶ read the records ─▶ WriteDeadLetters ─▶ leader of the target ─▶ finished
type letters struct {
	writing bool
	// problem is why the last batch was not written, and retryAt the earliest time of the next.
	problem string
	retryAt time.Time
	// failingSince is the time of the first failure since the last batch; zero if there was none.
	failingSince time.Time
}

func (l *letters) isPending(g *group) bool { return g.state != nil && g.state.HasDead() }

func (l *letters) advance(c stage.Context, g *group, r *reader, s *store) {
	if !l.isPending(g) {
		l.problem = ""
		l.failingSince = time.Time{}
		return
	}
	if l.writing || r.view == nil || c.Now().Before(l.retryAt) {
		return
	}
	state := g.state
	if g.settings.DeadLetterTopic == "" { // it was removed
		for state.HasDead() {
			state.FinishDead(state.Dead(lettersMax))
		}
		return
	}
	if refusal := r.letterRefusal(g); refusal != "" {
		l.failed(c, g, r.partition, refusal)
		return
	}
	if r.createsLetterTopic(&g.settings) {
		l.createTopic(c, g, r.partition)
		return
	}
	to, problem := r.letterTarget(g.settings.DeadLetterTopic)
	if problem != "" {
		l.failed(c, g, r.partition, problem)
		return
	}
	l.writing = true
	all := delivery.Letters{Group: g.name, Topic: r.topicName(), Partition: r.id.Index, Dead: state.Dead(lettersMax), BytesMax: to.bytesMax,
		TopicID: r.image.PublicID(r.id.Topic).String(), Now: c.Now().UnixMilli()}
	write := func(b delivery.LetterBatch) {
		s.whenSaved(func(c stage.Context) { l.write(c, g, s, state, to, b) })
	}
	if r.withholdsCopies(&g.settings) {
		write(all.BuildWithheld())
		return
	}
	if !g.settings.CopiesRecords {
		write(all.Build())
		return
	}
	first, end := all.Dead[0].Offset, r.view.Bounds().HighWatermark
	if first >= end { // a new leader's high watermark has yet to reach it
		l.writing = false
		l.retryAt = c.Now().Add(retryDelay)
		return
	}
	r.read(c, span{offset: first, limit: end, oneBatch: len(all.Dead) == 1}, func(part delivery.Batches) any { return all.BuildWithRecords(part) },
		func(c stage.Context, b any, p message.Problem) {
			if p.Code != message.OK {
				l.failed(c, g, r.partition, cmp.Or(p.Message, "the records cannot be read yet"))
				return
			}
			write(b.(delivery.LetterBatch))
		})
}

func (l *letters) write(
	c stage.Context, g *group, s *store, state *delivery.Queue, to letterTarget, b delivery.LetterBatch,
) {
	p := s.partition
	if g.permit.Refusal != "" {
		l.failed(c, g, p, g.permit.Refusal)
		return
	}
	if b.Err != nil {
		l.failed(c, g, p, b.Err.Error())
		return
	}
	p.ask(c, message.SharesAt(to.leader), &message.WriteDeadLetters{Partition: to.id, Batch: b.Batch}, askTimeout+relayTimeout, func(c stage.Context, answer any) {
		switch m, ok := answer.(*message.ShareResult); {
		case !ok:
			l.failed(c, g, p, "the leader of the dead-letter topic does not answer")
		case m.Code != message.OK:
			l.failed(c, g, p, cmp.Or(m.Message, fmt.Sprintf("the dead-letter topic refuses the write with error code %d", m.Code)))
		default:
			*l = letters{}
			state.FinishDead(b.Dead)
			s.saveNow() // a restart before that save repeats the letters
			if b.Omitted > 0 {
				c.Log().Warn("dead letters were written without their records", "group", g.name, "topic", p.topicName(), "partition", p.id.Index,
					"letters", b.Omitted)
			}
		}
	})
}

// createTopic spends a try on the creation of the dead-letter topic, and reports a refusal.
func (l *letters) createTopic(c stage.Context, g *group, p *partition) {
	name := g.settings.DeadLetterTopic
	create := &message.CreateTopics{Topics: []message.NewTopic{p.newLetterTopic(&g.settings)}}
	l.writing = true
	p.ask(c, message.ControllerAt(c.Self().Node), create, askTimeout, func(c stage.Context, answer any) {
		problem := fmt.Sprintf("the topic %s does not exist", name)
		m, ok := answer.(*message.TopicsCreated)
		switch {
		case !ok:
		case m.Results[0].Code == message.OK, m.Results[0].Code == message.TopicAlreadyExists:
			l.writing = false
			l.retryAt = c.Now().Add(retryDelay)
			return
		case m.Results[0].Message != "":
			problem += ", and cannot be created: " + m.Results[0].Message
		}
		l.failed(c, g, p, problem)
	})
}

// failed ends a try. Each problem is logged once.
func (l *letters) failed(c stage.Context, g *group, p *partition, problem string) {
	if problem != l.problem {
		c.Log().Warn("dead letters cannot be written; their records are kept", "group", g.name, "topic", p.topicName(), "partition", p.id.Index,
			"err", problem)
	}
	*l = letters{problem: problem, retryAt: c.Now().Add(lettersPause), failingSince: cmp.Or(l.failingSince, c.Now())}
}
