// Package stage is the runtime of all actors. It gives them mailboxes, addresses, a clock, random
// numbers, files, timers, requests with deadlines, spawning and restarts. It is the only package
// that uses proto.actor.
//
// There are two stages. The real one (NewReal) runs actors on a few worker goroutines. The
// simulated one (NewSimulated) runs the same actors on one goroutine, one message a step, with a
// virtual clock and a seeded scheduler. An actor cannot tell which one it runs on.
//
// Actors have no goroutines, channels or locks. Work that may block, or computes for long, goes
// through Offload, whose result arrives as a message.
package stage

import (
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Actor has state of its own, and receives one message at a time.
type Actor interface{ Receive(c Context) }

// ActorFunc is a function as an Actor, mostly for tests.
type ActorFunc func(c Context)

// Receive calls the function.
func (f ActorFunc) Receive(c Context) { f(c) }

// Messages that the stage itself sends.
type (
	// Started is an actor's first message, also after a restart.
	Started struct{}
	// Stopping is an actor's last message when it is stopped, but not when it fails. Messages after
	// it in the mailbox are answered with Down.
	Stopping struct{}
	// TimedOut replaces an answer that did not arrive in time. Context.Answers identifies the
	// request.
	TimedOut struct{ To message.Address }
	// Down replaces an answer if there is no actor at the address, if the actor failed or stopped
	// before it answered, or if its node was lost. Whether it did what the request asked for is
	// then unknown.
	Down struct{ To message.Address }
	// Terminated reports to a watcher that an actor has stopped, or has failed too often and stays
	// down. Its address is free again.
	Terminated struct {
		Address message.Address
		Err     error // nil: it was stopped, or ran on another node, which does not report why
	}
)

// RequestID numbers an actor's requests, offloads and timers in ascending order; 0 is none.
// Successive actors at one address have different numbers.
type RequestID uint64

// Caller identifies the sender of a request, for an actor that answers later. The zero Caller
// expects no answer.
type Caller struct {
	Address message.Address
	Request RequestID

	openRequest uint64 // the row in the receiver's openRequests
}

// IsZero reports whether there is no caller.
func (c Caller) IsZero() bool { return c.Address.IsZero() }

// Timer is a pending message from an actor to itself. The zero Timer is none.
type Timer struct {
	id   uint64
	stop func(id uint64)
}

// Stop cancels the timer, so that its message does not arrive. It does nothing if the timer is
// zero, stopped already, or has fired. Only the actor that started the timer may stop it.
func (t Timer) Stop() {
	if t.stop != nil {
		t.stop(t.id)
	}
}

// Sender can be used from any goroutine, inside and outside of actors.
type Sender interface {
	// Send puts a message into an actor's mailbox. It never blocks. A message to an address without
	// an actor is dropped. Messages, requests and answers to an actor of another node must be a
	// message.WireMessage; otherwise Send panics in the caller.
	Send(to message.Address, msg any)
	// Published is the value that the actor at that address published last; nil if there is none or
	// the actor is gone.
	Published(by message.Address) any
}

// Context gives an actor access to the stage while it handles one message. It must not be kept
// longer, nor used from another goroutine.
type Context interface {
	Sender
	// Self is the actor's own address.
	Self() message.Address
	// Message is the message to handle.
	Message() any
	// Caller is the sender. Its Request is set if the sender expects an answer.
	Caller() Caller
	// Answers is this actor's request that the message answers, also for TimedOut, Down and results
	// of Offload; 0 if the message answers none.
	Answers() RequestID
	// Answer answers a request, now or later. It does nothing if the caller expects no answer. A
	// request is answered once: later answers, and those after the deadline, are dropped.
	Answer(to Caller, msg any)
	// Ask sends a request. Exactly one message arrives for it, with Answers() equal to the returned
	// id: the answer, *TimedOut or *Down.
	Ask(to message.Address, msg any, timeout time.Duration) RequestID
	// SetAsker attaches a value to a request that has no answer yet. Actors use it through Pending.
	SetAsker(request RequestID, asker any)
	// Asker is the value that was attached to the request which the message answers, or nil.
	Asker() any
	// After sends msg to the actor itself once d has passed.
	After(d time.Duration, msg any) Timer
	// Offload runs work on another goroutine. Its result arrives as a message with Answers()
	// equal to the returned id. A panic in work fails the actor.
	//
	// A bounded number of offloads runs at once, and the rest wait in order. cost is how long work
	// is expected to take: the simulated stage lets so much virtual time pass.
	Offload(cost time.Duration, work func() any) RequestID
	// OffloadBacklog is Offload for work that comes in thousands at once, and that no client waits
	// for. Only a few such jobs run at a time, and no other job waits for them.
	OffloadBacklog(cost time.Duration, work func() any) RequestID
	// Now is the stage's clock.
	Now() time.Time
	// Link is the state of the connection to another node. It is zero for this node, and if nothing
	// was measured.
	Link(to message.NodeID) LinkState
	// Rand is the actor's own random stream.
	Rand() *rand.Rand
	// Spawn starts an actor at a free address, and returns false if the address is taken. new
	// creates the actor, and creates it again after a failure.
	Spawn(at message.Address, new func() Actor) bool
	// Stop stops an actor, or the caller itself, once it has handled what is in its mailbox now.
	Stop(at message.Address)
	// Watch asks for one *Terminated when the actor at the address ends; at once if there is none.
	Watch(at message.Address)
	// Publish makes an immutable value readable by everybody through Published. The value stays
	// while the actor restarts, and is gone when the actor ends.
	Publish(view any)
	// FS has the files of this node's data directory.
	FS() vfs.FS
	// Log is the node's logger with the actor's address.
	Log() *slog.Logger
	// Fail ends this instance of the actor with an error, as a panic does, and does not return. The
	// stage logs the error once, and restarts the actor or, if it fails too often, leaves it down.
	Fail(err error)
	// Unhandled logs a message of an unknown type.
	Unhandled()
}

// Stage runs a node's actors. This is its interface for the rest of the node: listeners, package
// node itself, and tests.
type Stage interface {
	Sender
	// Node is this node's id.
	Node() message.NodeID
	// Spawn is as in Context.
	Spawn(at message.Address, new func() Actor) bool
	// Stop is as in Context.
	Stop(at message.Address)
	// Deliver is Send for a goroutine that has nothing else to do. The actor, and those that it
	// sends messages to, may run on that goroutine for a while before Deliver returns, which saves
	// waking a worker. The caller must hold no lock.
	Deliver(to message.Address, msg any)
	// Ask sends a request from outside of any actor. then is called once with the answer, *TimedOut
	// or *Down. It runs on a goroutine that it must not block.
	Ask(to message.Address, msg any, timeout time.Duration, then func(answer any))
	// Now is the stage's clock.
	Now() time.Time
	// Close stops all actors, those spawned last first, and returns when the last one has handled
	// Stopping.
	Close()
}
