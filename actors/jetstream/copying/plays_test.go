package copying

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/jetstream/playtest"
	"github.com/troupe-broker/troupe/actors/message"
)

// TestCursorPlays plays a stream that copies another. own is its next sequence.
//
//	source [start=5] | mirror [start=5]     a new leader, with the positions as they are stored
//	origin a | place [own=4] | read next=8 | stored at=7 | logged [origin=a] at=7
//	save last=9 | lost kept=8 | elections epochs=2,5 [kept=3] [own=4]
func TestCursorPlays(t *testing.T) {
	playtest.Run(t, "testdata/cursor", func() func(*testing.T, playtest.Line) []string { return new(cursorScene).play })
}

type cursorScene struct {
	c      Cursor
	p      Positions
	stored string
}

func effect(format string, args ...any) []string { return []string{fmt.Sprintf(format, args...)} }

func (s *cursorScene) play(t *testing.T, l playtest.Line) []string {
	switch l.Verb {
	case "source", "mirror":
		p, err := DecodePositions(s.stored)
		if err != nil {
			t.Fatal(err)
		}
		s.p = p
		s.c = Cursor{Identity: "S", Mirror: l.Verb == "mirror", Start: l.Number("start")}
	case "origin":
		s.c.SetOrigin(l.Words[0], s.p)
	case "place":
		return effect("read from %d", s.c.Place(s.p, l.Number("own")))
	case "read":
		s.c.Read(l.Number("next"))
	case "stored":
		s.c.Stored(s.p, l.Number("at"))
	case "logged":
		return effect("%t", s.p.NoteLogged("S", l.Text("origin"), l.Number("at")))
	case "save":
		s.stored = s.p.Encode(l.Number("last"))
		return effect("%s", s.stored)
	case "lost":
		return effect("%t", s.p.ForgetBeyond(l.Number("kept")))
	case "elections":
		return s.compare(l)
	default:
		t.Fatalf("no such line: %s", l.Verb)
	}
	return nil
}

func (s *cursorScene) compare(l playtest.Line) []string {
	var all []message.UncleanElection
	for _, epoch := range l.Numbers("epochs") {
		all = append(all, message.UncleanElection{LeaderEpoch: int32(epoch)})
	}
	epoch, found := s.c.Uncompared(all)
	if !found {
		return nil
	}
	effects := effect("find epoch %d", epoch)
	loss := s.c.MoveBack(s.p, all[len(all)-1].LeaderEpoch, l.Number("kept"), l.Number("own"))
	if loss.Any() {
		effects = append(effects, fmt.Sprintf("lost %d to %d", loss.First, loss.Last))
	}
	if loss.Save {
		effects = append(effects, "save")
	}
	if at := s.c.Diverged(); at > 0 {
		effects = append(effects, fmt.Sprintf("diverged at %d", at))
	}
	return effects
}

// TestCopiersPlays plays a stream that is copied. A copier is a topic's letter and a filter.
//
//	image a:x b:> end=10 | read a:x from=5 end=10 | need x at=4 | timer | reset
func TestCopiersPlays(t *testing.T) {
	playtest.Run(t, "testdata/copiers", func() func(*testing.T, playtest.Line) []string { return new(copiersScene).play })
}

type copiersScene struct{ Copiers }

func playedCopier(word string) (message.TopicID, []string) {
	return message.TopicID{word[0]}, strings.Split(word, ":")[1:]
}

func (s *copiersScene) play(t *testing.T, l playtest.Line) (effects []string) {
	var released []Release
	switch l.Verb {
	case "image":
		released = s.Update(s.checked+1, func(yield func(message.TopicID, []string) bool) {
			for _, word := range l.Words {
				yield(playedCopier(word))
			}
		}, l.Number("end"))
	case "read":
		topic, filters := playedCopier(l.Words[0])
		if r, ok := s.Read(topic, &message.ReadStream{From: int64(l.Number("from")), Filters: filters}, l.Number("end")); ok {
			released = append(released, r)
		}
	case "need":
		return effect("%t", s.Need(l.Number("at"), l.Words[0]))
	case "timer":
		s.TimerFired()
	case "reset":
		s.Copiers = s.Reset()
	default:
		t.Fatalf("no such line: %s", l.Verb)
	}
	for _, r := range released {
		effects = append(effects, fmt.Sprintf("release %v from %d before %d", r.Filters, r.From, r.End))
	}
	if s.Watch() {
		effects = append(effects, "timer")
	}
	return effects
}
