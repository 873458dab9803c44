package jetstream

import (
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/stage"
)

// pauseMin is how overdue the alarm must be to show a pause. Other nodes need twice as long to
// notice one.
const pauseMin = time.Second

// noticePause holds back deliveries after a pause, until the coordinator has accepted this leader's
// state. It refuses that of a replaced one.
//
// A silent node is replaced after two seconds, but its lease is longer. Say it delivers a message
// and is frozen for four seconds. Its successor delivers the message again, and confirms the
// acknowledgement. The old leader wakes with its lease and an expired ack wait, and would deliver
// the message a third time. That ack wait is also what has made its alarm overdue.
func (s *Stream) noticePause(c stage.Context) {
	if s.alarm.at.IsZero() || s.wasPaused || c.Now().Sub(s.alarm.at) < pauseMin {
		return
	}
	for _, name := range s.consumers.order {
		if isSaved(s.consumers.byName[name]) {
			s.wasPaused = true
			s.save(c, func(stage.Context) { s.wasPaused = false }, saving.Progress(name))
			return
		}
	}
}
