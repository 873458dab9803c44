package jetstream

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/index"
)

// leased is a stage whose node has a lease.
type leased struct{ *stagetest.Actor }

func (leased) Published(at message.Address) any {
	if at == message.BrokerAt(1) {
		return &image.Image{}
	}
	return nil
}

func TestALeaderThatWakesFromAPauseDeliversNothingBeforeASave(t *testing.T) {
	for overdue, isPause := range map[time.Duration]bool{pauseMin / 2: false, 2 * pauseMin: true} {
		s := New(Options{Unacked: shares.NewPool(shares.NATSUnacked, 1<<20)})().(*Stream)
		s.replica.leadership = &message.Leadership{}
		c := alone{stagetest.New(message.StreamAt(1, s.replica.id), s, nil, 1)}
		x := index.New(1, index.Files{})
		s.consumers.add(consumer.New("S", server.ConsumerConfig{Name: "k", AckPolicy: server.AckExplicit}, c.Now(), x,
			false))
		s.alarm.at = c.Now().Add(-overdue)
		s.noticePause(c)
		if asked := len(stagetest.Take[*message.SaveStreamState](c.Actor)); (asked == 1) != isPause {
			t.Fatalf("an alarm that is %v overdue causes %d saves", overdue, asked)
		}
		if !isPause {
			continue
		}
		s.stateSaved(c, message.CoordinatorNotAvailable)
		s.active = true
		s.advance(leased(c))
		if len(s.consumers.agenda.awake) != 1 {
			t.Fatal("the consumer has had a turn after a refused save")
		}
		s.active = false
		s.sendState(c)
		s.stateSaved(c, message.OK)
		if s.wasPaused {
			t.Error("deliveries are held back after an accepted save")
		}
	}
}
