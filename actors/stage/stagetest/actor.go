package stagetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Actor is one actor with its Context. Everything that the actor does is kept until the test takes
// it.
type Actor struct {
	Context
	Instance stage.Actor
	Time     time.Time

	Inbox  []Envelope // for the actor, and not received yet
	Sent   []Envelope // messages, requests and answers of the actor, oldest first
	Timers []Timer    // pending; they cannot be stopped
	// HoldWork leaves offloaded work in Work until the test finishes it. Otherwise it is done at
	// once.
	HoldWork bool
	Work     []Work

	Views []any // what the actor has published, oldest first
	// Spawned are the actors that the actor has started, and that were not stopped since.
	Spawned map[message.Address]func() stage.Actor
	Watched []message.Address

	address message.Address
	last    stage.RequestID
}

// Timer is a message that the actor sends to itself later.
type Timer struct {
	At      time.Time
	Message any
}

// Work is offloaded work.
type Work struct {
	ID stage.RequestID
	Do func() any
}

// New returns an actor that has yet to receive Started.
func New(at message.Address, instance stage.Actor, files vfs.FS, seed uint64) *Actor {
	a := &Actor{Instance: instance, Time: time.Unix(1_700_000_000, 0), address: at,
		Spawned: map[message.Address]func() stage.Actor{}}
	a.Random = rand.New(rand.NewPCG(seed, 7))
	a.Files = files
	a.Clock = func() time.Time { return a.Time }
	a.Deliver(stage.Caller{}, &stage.Started{})
	return a
}

// Deliver puts a message into the actor's inbox.
func (a *Actor) Deliver(from stage.Caller, msg any) {
	a.Inbox = append(a.Inbox, Envelope{To: a.address, From: from, Message: msg})
}

// Published implements stage.Context. No other actor exists.
func (a *Actor) Published(message.Address) any { return nil }

// Receive has the actor handle the oldest message of its inbox.
func (a *Actor) Receive() {
	a.Handled = a.Inbox[0]
	a.Inbox = a.Inbox[1:]
	a.Instance.Receive(a)
}

// Run has the actor handle its whole inbox.
func (a *Actor) Run() {
	for len(a.Inbox) > 0 {
		a.Receive()
	}
}

// Handle delivers a message without a sender, and runs the actor.
func (a *Actor) Handle(msg any) {
	a.Deliver(stage.Caller{}, msg)
	a.Run()
}

// Request delivers a request, runs the actor, and returns the answer; nil if there is none yet.
// Then Take finds it later.
func (a *Actor) Request(from message.Address, msg any) any {
	a.last++
	id := a.last
	a.Deliver(stage.Caller{Address: from, Request: id}, msg)
	a.Run()
	for i, e := range a.Sent {
		if e.Answers == id {
			a.Sent = slices.Delete(a.Sent, i, i+1)
			return e.Message
		}
	}
	return nil
}

// Advance lets time pass and delivers the timers that are due.
func (a *Actor) Advance(d time.Duration) {
	for end := a.Time.Add(d); ; {
		next := -1
		for i, t := range a.Timers {
			if !t.At.After(end) && (next < 0 || t.At.Before(a.Timers[next].At)) {
				next = i
			}
		}
		if next < 0 {
			a.Time = end
			return
		}
		t := a.Timers[next]
		a.Timers = slices.Delete(a.Timers, next, next+1)
		a.Time = t.At
		a.Handle(t.Message)
	}
}

// Finish does the i-th piece of held work and delivers its result.
func (a *Actor) Finish(i int) {
	w := a.Work[i]
	a.Work = slices.Delete(a.Work, i, i+1)
	a.Inbox = append(a.Inbox, Envelope{To: a.address, Answers: w.ID, Message: w.Do()})
}

// Take removes the messages of one type from Sent, and returns them.
func Take[M any](a *Actor) (taken []Envelope) {
	a.Sent = slices.DeleteFunc(a.Sent, func(e Envelope) bool {
		_, is := e.Message.(M)
		if is {
			taken = append(taken, e)
		}
		return is
	})
	return taken
}

// Reply answers the actor's oldest request of a type, runs the actor, and returns the request.
func Reply[M any](a *Actor, answer any) M {
	for i, e := range a.Sent {
		if m, is := e.Message.(M); is && e.From.Request != 0 {
			a.Sent = slices.Delete(a.Sent, i, i+1)
			a.Inbox = append(a.Inbox, Envelope{To: a.address, From: stage.Caller{Address: e.To}, Answers: e.From.Request, Message: answer})
			a.Run()
			return m
		}
	}
	panic(fmt.Sprintf("%s has no request of type %T", a.address, *new(M)))
}

// Methods of stage.Context.

func (a *Actor) Publish(view any)         { a.Views = append(a.Views, view) }
func (a *Actor) Watch(at message.Address) { a.Watched = append(a.Watched, at) }
func (a *Actor) Stop(at message.Address)  { delete(a.Spawned, at) }

func (a *Actor) Spawn(at message.Address, new func() stage.Actor) bool {
	if a.Spawned[at] != nil {
		return false
	}
	a.Spawned[at] = new
	return true
}

func (a *Actor) Send(to message.Address, msg any) {
	a.Sent = append(a.Sent, Envelope{To: to, From: stage.Caller{Address: a.address}, Message: msg})
}

func (a *Actor) Ask(to message.Address, msg any, _ time.Duration) stage.RequestID {
	a.last++
	a.Sent = append(a.Sent, Envelope{To: to, From: stage.Caller{Address: a.address, Request: a.last}, Message: msg})
	return a.last
}

func (a *Actor) Answer(to stage.Caller, msg any) {
	if to.Request != 0 {
		a.Sent = append(a.Sent, Envelope{To: to.Address, From: stage.Caller{Address: a.address}, Answers: to.Request, Message: msg})
	}
}

func (a *Actor) After(d time.Duration, msg any) stage.Timer {
	a.Timers = append(a.Timers, Timer{a.Time.Add(d), msg})
	return stage.Timer{}
}

func (a *Actor) OffloadBacklog(cost time.Duration, work func() any) stage.RequestID {
	return a.Offload(cost, work)
}

func (a *Actor) Offload(_ time.Duration, work func() any) stage.RequestID {
	a.last++
	a.Work = append(a.Work, Work{a.last, work})
	if !a.HoldWork {
		a.Finish(len(a.Work) - 1)
	}
	return a.last
}
