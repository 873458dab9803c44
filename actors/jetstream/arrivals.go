package jetstream

import (
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/stage"
)

// arrivalSaver decides when the arrival times of messages are stored (see content.Content.Arrive).
type arrivalSaver struct {
	// stored is the value of earlier leaders, until the stream is active.
	stored string
	// unsaved is set while a saveArrivals is on its way.
	unsaved bool
}

// saveArrivals is a message to self: store up to which record the arrivals are known.
type saveArrivals struct{}

const (
	// arrivalsPause is how long that may wait. After a failure, the records of Kafka's clients from
	// this time begin their age again.
	arrivalsPause = 500 * time.Millisecond
	// newStreamAge is how long a stream counts as new. An older one without stored arrivals has had no
	// records of Kafka's clients, or has them from a release that stored none.
	newStreamAge = time.Minute
)

// agesByArrival reports whether the arrival counts for records with old timestamps, too. In a topic
// of Kafka's clients whose messages do not expire, they are the times of events, as for Kafka's
// consumers. Mirrors and backups have the times of another stream.
func (r *replica) agesByArrival() bool {
	d := &r.definition
	return (!d.Shared || d.Stream.MaxAge > 0 || d.Stream.AllowMsgTTL) && d.Stream.Mirror == nil && !d.Restoring
}

// arrived has the arrivals stored after a new message. noted is the result of Arrive.
func (s *Stream) arrived(c stage.Context, r *content.Record, noted bool) {
	switch {
	case noted:
		s.save(c, nil, saving.Arrivals)
	case s.active && !s.arrivals.unsaved && (r.FromKafka && s.replica.agesByArrival() || s.index.content.Arrivals.TimeOf(r.Sequence, -1) >= 0):
		s.arrivals.unsaved = true
		c.After(arrivalsPause, &saveArrivals{})
	}
}

// saveArrivals stores the arrivals if they have changed.
func (s *Stream) saveArrivals(c stage.Context) {
	if s.arrivals.unsaved {
		s.arrivals.unsaved = false
		s.save(c, nil, saving.Arrivals)
	}
}

// restoreArrivals takes over the arrivals that earlier leaders have stored.
func (s *Stream) restoreArrivals(c stage.Context) {
	stored := s.arrivals.stored
	s.arrivals.stored = ""
	checked := uint64(s.index.follow.start) + 1
	if c.Now().Sub(s.replica.definition.Created) < newStreamAge {
		checked = 0
	}
	noted, err := s.index.content.RestoreArrivals(stored, checked, c.Now(), !s.replica.agesByArrival())
	if err != nil {
		c.Log().Error("stream: the stored arrival times cannot be read, the timestamps of records count", "stream", s.replica.name, "err", err)
	}
	if noted {
		s.save(c, nil, saving.Arrivals)
	}
}
