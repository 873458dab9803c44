package stage

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// A mailboxRunner is its actor's Context.
var _ Context = (*mailboxRunner)(nil)

func (c *mailboxRunner) Self() message.Address            { return c.address }
func (c *mailboxRunner) Message() any                     { return c.message }
func (c *mailboxRunner) Caller() Caller                   { return c.caller }
func (c *mailboxRunner) Answers() RequestID               { return c.answers }
func (c *mailboxRunner) Now() time.Time                   { return c.stage.driver.now() }
func (c *mailboxRunner) FS() vfs.FS                       { return c.stage.Options.FS }
func (c *mailboxRunner) Published(by message.Address) any { return c.stage.Published(by) }
func (c *mailboxRunner) Spawn(at message.Address, new func() Actor) bool {
	return c.stage.Spawn(at, new)
}
func (c *mailboxRunner) Publish(view any) { c.published.Store(&view) }
func (c *mailboxRunner) Fail(err error)   { panic(&failure{err}) }

func (c *mailboxRunner) Send(to message.Address, msg any) {
	if target := c.stage.find(to); target != nil {
		target.enqueue(&mailboxEntry{kind: kindSend, msg: msg, from: &c.address}, c)
	} else {
		c.stage.sendRemote(c.address, to, msg)
	}
}

func (c *mailboxRunner) Answer(to Caller, msg any) {
	if to.Request == 0 {
		return
	}
	// A forwarded request is answered by another actor than the one that has it in openRequests.
	if d := c.openRequests.find(to.openRequest); d != nil && d.number == uint64(to.Request) && *d.from == to.Address {
		c.openRequests.remove(to.openRequest)
	}
	if target := c.stage.find(to.Address); target != nil {
		target.enqueue(&mailboxEntry{kind: kindAnswer, msg: msg, from: &c.address, requestID: uint64(to.Request)}, c)
	} else if c.stage.isRemote(to.Address) {
		c.sendEnvelope(Envelope{To: to.Address, Kind: EnvelopeAnswer, Request: uint64(to.Request), Message: toWireMessage(msg, to.Address)})
	}
}

func (c *mailboxRunner) Ask(to message.Address, msg any, timeout time.Duration) RequestID {
	until := c.stage.driver.ticks() + max(int64(timeout), 0)
	id := c.addWait(wait{deadline: until, askedAddress: to})
	if target := c.stage.find(to); target != nil {
		target.enqueue(&mailboxEntry{kind: kindSend, msg: msg, from: &c.address, requestID: id, deadline: until}, c)
	} else if c.stage.isRemote(to) {
		c.sendEnvelope(Envelope{To: to, Kind: EnvelopeMessage, Request: id, Message: toWireMessage(msg, to)})
	} else {
		c.enqueue(&mailboxEntry{kind: kindAnswer, msg: &Down{To: to}, requestID: id}, c)
	}
	return RequestID(id)
}

func (c *mailboxRunner) SetAsker(request RequestID, asker any) {
	if w := c.waits.find(uint64(request)); w != nil {
		w.value = asker
	}
}

func (c *mailboxRunner) Asker() any { return c.asker }

func (c *mailboxRunner) After(d time.Duration, msg any) Timer {
	if c.stopTimer == nil {
		c.stopTimer = func(id uint64) { c.waits.remove(id) }
	}
	id := c.addWait(wait{deadline: c.stage.driver.ticks() + max(int64(d), 0), value: msg})
	return Timer{id: id, stop: c.stopTimer}
}

func (c *mailboxRunner) Offload(cost time.Duration, work func() any) RequestID {
	return c.offload(laneOf(c), cost, work)
}

func (c *mailboxRunner) OffloadBacklog(cost time.Duration, work func() any) RequestID {
	return c.offload(backlogLane, cost, work)
}

func (c *mailboxRunner) offload(l lane, cost time.Duration, work func() any) RequestID {
	id := c.addWait(wait{})
	c.stage.driver.offload(job{runner: c, id: id, lane: l, work: work}, cost)
	return RequestID(id)
}

func (c *mailboxRunner) Link(to message.NodeID) LinkState {
	if o := &c.stage.Options; o.Links != nil && to != o.Node {
		return o.Links(to)
	}
	return LinkState{}
}

func (c *mailboxRunner) Rand() *rand.Rand {
	if c.random == nil {
		c.random = rand.New(rand.NewPCG(c.stage.Seed, c.addressHash))
	}
	return c.random
}

func (c *mailboxRunner) Stop(at message.Address) {
	if target := c.stage.find(at); target != nil {
		target.enqueue(&mailboxEntry{kind: kindStop}, c)
	} else {
		c.stage.mustBeLocal(at, "stop")
	}
}

func (c *mailboxRunner) Watch(at message.Address) {
	if target := c.stage.find(at); target != nil {
		target.enqueue(&mailboxEntry{kind: kindWatch, from: &c.address}, c)
		return
	}
	if c.stage.isRemote(at) {
		c.watchRemote(at)
		return
	}
	c.enqueue(&mailboxEntry{kind: kindSend, msg: &Terminated{Address: at}}, c)
}

func (c *mailboxRunner) Log() *slog.Logger {
	if c.log == nil {
		c.log = c.stage.Options.Log.With("actor", c.address)
	}
	return c.log
}

func (c *mailboxRunner) Unhandled() {
	c.Log().Warn("message not understood", "type", fmt.Sprintf("%T", c.message), "from", c.caller.Address)
}
