package disk

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// fakeStage runs one disk actor. When messages arrive, timers fire and offloaded work ends is
// random.
type fakeStage struct{ *stagetest.Actor }

var diskAddress = message.DiskAt(1)

func newFakeStage(files vfs.FS, seed uint64, o Options) *fakeStage {
	a := stagetest.New(diskAddress, New(o)(), files, seed)
	a.Time = time.Unix(1000, 0)
	a.HoldWork = true
	return &fakeStage{a}
}

// Receive handles the next message, and delivers what the disk sends to itself meanwhile.
func (b *fakeStage) Receive() {
	b.Actor.Receive()
	if last := len(b.Sent) - 1; last >= 0 && b.Sent[last].To == diskAddress {
		b.Deliver(b.Sent[last].From, b.Sent[last].Message)
		b.Sent = b.Sent[:last]
	}
}

// deliver sends a message to the disk.
func (b *fakeStage) deliver(from message.Address, m any) {
	b.Deliver(stage.Caller{Address: from, Request: 1}, m)
}

// step lets one random thing happen. It returns false if there is nothing to do.
func (b *fakeStage) step(timers bool) bool {
	b.Time = b.Time.Add(time.Millisecond)
	kinds := []func(){}
	if len(b.Inbox) > 0 {
		kinds = append(kinds, b.Receive, b.Receive)
	}
	if len(b.Work) > 0 {
		kinds = append(kinds, b.finishWork)
	}
	if timers && len(b.Timers) > 0 {
		kinds = append(kinds, b.fire)
	}
	if len(kinds) == 0 {
		return false
	}
	kinds[b.Random.IntN(len(kinds))]()
	return true
}

func (b *fakeStage) finishWork() { b.Finish(b.Random.IntN(len(b.Work))) }

func (b *fakeStage) fire() {
	m := b.Timers[0].Message
	b.Timers = b.Timers[1:]
	b.Deliver(stage.Caller{}, m)
}

// runAll steps until there is nothing left to do.
func (b *fakeStage) runAll(timers bool) {
	for i := 0; b.step(timers); i++ {
		if timers && i > 10_000 && len(b.Inbox)+len(b.Work) == 0 {
			return
		}
	}
}
