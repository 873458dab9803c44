package jetstream

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// saver stores what the stream's log does not have: its consumers and the deleted messages. The
// coordinator of the stream's state keeps it in an internal topic.
type saver = saving.Saver[func(c stage.Context)]

type saveLater struct{}

const (
	saveTimeout = 5 * time.Second
	savePause   = 50 * time.Millisecond
	// lazySave is how long deliveries may wait to be stored. After a failover, those in between are
	// repeated.
	lazySave = 250 * time.Millisecond
)

// handleState dispatches the messages about the stored state.
func (s *Stream) handleState(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.StreamStateLoaded:
		s.stateLoaded(c, m)
	case *message.StreamStateSaved:
		if s.saver.Awaits(uint64(c.Answers())) {
			s.stateSaved(c, m.Code)
		}
	case *saveLater:
		s.saveLater(c)
	case *message.TopicsCreated, *message.CoordinatorInactive:
		if s.saver.Awaits(uint64(c.Answers())) {
			s.stateFailed(c)
		}
	}
}

// coordinator returns the address of the coordinator of this stream's state; ok is false if there
// is none.
func (s *Stream) coordinator(c stage.Context) (at message.Address, exists bool) {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil { // the node stops
		return message.CoordinatorAt(message.NoNode, message.PartitionID{}), true
	}
	t := img.Topic(message.StreamStateTopic)
	if t == nil {
		return at, false
	}
	i := message.CoordinatorIndex(s.id.String(), len(t.Partitions))
	return message.CoordinatorAt(t.Partitions[i].Leader, t.PartitionID(i)), true
}

// loadState reads the stored state. It reports whether that is done.
func (s *Stream) loadState(c stage.Context) bool {
	after, ok := s.saver.NextPage()
	if !ok {
		return s.saver.Ready()
	}
	if at, exists := s.coordinator(c); exists {
		ask := &message.LoadStreamState{Partition: s.id, LeaderEpoch: s.leadership.LeaderEpoch, After: after}
		s.saver.Requested(uint64(c.Ask(at, ask, saveTimeout)))
	} else {
		s.restoreState(c)
	}
	return s.saver.Ready()
}

func (s *Stream) stateLoaded(c stage.Context, m *message.StreamStateLoaded) {
	if !s.saver.Awaits(uint64(c.Answers())) || s.content == nil {
		return
	}
	if m.Code != message.OK { // another node leads, which the image will show soon
		s.stateFailed(c)
		return
	}
	s.saver.AddPage(m.Entries)
	if !m.More {
		s.restoreState(c)
	}
	if m.More || s.saver.Loaded() {
		s.continueFollow(c)
	}
}

// restoreState applies the stored state to the index.
func (s *Stream) restoreState(c stage.Context) {
	stored := s.saver.TakeStored()
	loss, ok := compareState(c, s.id, s.leadership, stored.Value(saving.Election), s.follow.start)
	if !ok {
		c.After(savePause, &followAgain{})
		return
	}
	s.saver.Restored(loss.OtherHistory)
	var err error
	s.upstreams.Positions, err = copying.DecodePositions(stored.Value(saving.Sources))
	if err != nil {
		c.Log().Error("stream: the stored positions of sources cannot be read, messages may be copied again", "stream", s.name, "err", err)
	}
	s.arrivals.stored = stored.Value(saving.Arrivals)
	for key, chunk := range stored.Deleted() {
		s.applyDeletion(c, s.deleted.Restore(key, chunk, loss.Kept))
		for _, sequence := range s.content.LiveIn(key, chunk) {
			s.content.Remove(sequence)
		}
	}
	for r := range stored.Consumers(s.name, s.content.Index, loss, c.Now()) {
		if r.Err != nil {
			c.Log().Error("stream: a stored consumer cannot be read and is left out", "stream", s.name, "consumer", r.Name, "err", r.Err)
			continue
		}
		s.addConsumer(r.Consumer)
		if r.Rewound {
			c.Log().Warn("stream: consumer moved back: the log has lost messages", "stream", s.name, "consumer", r.Name, "next", loss.Kept+1)
			s.save(c, nil, saving.Progress(r.Name))
		}
	}
	for _, name := range stored.UnusedParts(s.consumers) {
		s.saveSoon(c, name)
	}
	if loss.OtherHistory {
		s.saveMovedBack(c, loss.Kept)
	}
}

// saveMovedBack moves the sources and arrivals back to a sequence, and stores the election. The
// stream becomes active after that.
func (s *Stream) saveMovedBack(c stage.Context, kept uint64) {
	names := []string{saving.Election}
	if s.upstreams.Positions.ForgetBeyond(kept) {
		c.Log().Warn("stream: sources moved back: the log has lost copies", "stream", s.name, "next", kept+1)
		names = append(names, saving.Sources)
	}
	if s.arrivals.stored != "" {
		s.arrivals.stored = content.CutArrivals(s.arrivals.stored, kept+1)
		names = append(names, saving.Arrivals)
	}
	s.save(c, func(c stage.Context) {
		s.saver.MovedBack()
		s.continueFollow(c)
	}, names...)
}

// save marks a value as changed. then is called when it is stored; it may be nil.
func (s *Stream) save(c stage.Context, then func(c stage.Context), names ...string) {
	s.saver.Change(names...)
	if then != nil {
		s.saver.Wait(then)
	}
	s.sendState(c)
}

// saveSoon marks a value as changed that need not be stored at once.
func (s *Stream) saveSoon(c stage.Context, name string) {
	if s.saver.ChangeSoon(name) {
		c.After(lazySave, &saveLater{})
	}
}

// saveLater sends what has waited.
func (s *Stream) saveLater(c stage.Context) {
	s.saver.TimerFired()
	if s.active || s.saver.MovingBack() {
		s.sendState(c)
	}
}

// sendState sends what has changed, unless a request is under way.
func (s *Stream) sendState(c stage.Context) {
	if !s.saver.Due() {
		return
	}
	at, exists := s.coordinator(c)
	if !exists {
		img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
		create := &message.CreateTopics{Topics: []message.NewTopic{img.NewStreamStateTopic(c.Self().Node)}}
		s.saver.Requested(uint64(c.Ask(message.ControllerAt(c.Self().Node), create, saveTimeout)))
		return
	}
	values := saving.Values{Content: s.content, Consumers: s.consumers, PartSequences: s.options.PartSequences, Deleted: s.deleted.Chunk,
		Sources: s.upstreams.Positions.Encode, EarlierArrivals: s.arrivals.stored, Election: s.leadership.UncleanEpoch}
	m := &message.SaveStreamState{Partition: s.id, LeaderEpoch: s.leadership.LeaderEpoch, Entries: s.saver.TakeRequest(&values, c.Now())}
	s.saver.Requested(uint64(c.Ask(at, m, saveTimeout)))
}

// stateFailed handles that a request for the state has failed, and tries again after a pause. There
// may be no coordinator yet, or not where it was expected.
func (s *Stream) stateFailed(c stage.Context) {
	s.saver.Failed()
	if s.saver.Loaded() {
		c.After(savePause, &saveLater{})
	} else {
		c.After(savePause, &followAgain{})
	}
}

// stateSaved takes the answer to a request.
func (s *Stream) stateSaved(c stage.Context, code message.Code) {
	if code != message.OK {
		s.stateFailed(c)
		return
	}
	for _, f := range s.saver.Saved() {
		f(c)
	}
	s.sendState(c)
	s.advance(c)
}

// isSaved reports whether a consumer is stored. One in memory may be lost with its leader.
func isSaved(k *consumer.Consumer) bool { return !k.Config.MemoryStorage }
