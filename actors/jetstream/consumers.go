package jetstream

import (
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// consumers are the consumers of a stream. Only its leader has any.
type consumers struct {
	replica *replica
	outbox  *outbox
	saver   *saver
	index   *streamIndex
	reader  *reader
	memory  *consumerMemory

	byName map[string]*consumer.Consumer
	// order has the names, in order.
	order   []string
	agenda  agenda
	advisor advisor
}

// add adds a consumer to the stream.
func (cs *consumers) add(k *consumer.Consumer) {
	k.Overhead = overhead(&cs.replica.definition.Stream)
	k.SetSubjectsForAll(cs.replica.definition.SubjectsForAll())
	cs.byName[k.Name] = k
	i, _ := slices.BinarySearch(cs.order, k.Name)
	cs.order = slices.Insert(cs.order, i, k.Name)
	cs.memory.count(cs.replica.leadership.TopicName, k)
	cs.agenda.add(k)
}

// remove deletes a consumer. Its clients get a status.
func (cs *consumers) remove(c stage.Context, k *consumer.Consumer) {
	cs.reader.deliver(k, k.EndRequests("409 Consumer Deleted"))
	cs.advisor.consumerDeleted(c, k.Name)
	delete(cs.byName, k.Name)
	i, _ := slices.BinarySearch(cs.order, k.Name)
	cs.order = slices.Delete(cs.order, i, i+1)
	cs.agenda.remove(k.Name)
	cs.memory.release(cs.replica.leadership.TopicName, k)
	cs.awaitClients(c, k, true)
}

// removeConsumer deletes a consumer with its stored state, and the messages that only it has kept.
func (s *Stream) removeConsumer(c stage.Context, k *consumer.Consumer) {
	s.consumers.remove(c, k)
	if isSaved(k) {
		s.save(c, nil, append(saving.Parts(k.Name, k.Parts()), saving.Consumer(k.Name)...)...)
	}
	s.removeWithoutInterest(c)
}

// definitionChanged applies the stream's new configuration to all consumers.
func (cs *consumers) definitionChanged() {
	for _, name := range cs.order {
		cs.byName[name].SetSubjectsForAll(cs.replica.definition.SubjectsForAll())
		cs.agenda.add(cs.byName[name])
	}
}

// purged reports to all consumers that a purge up to a sequence is stored.
func (cs *consumers) purged(c stage.Context, first uint64) {
	for _, name := range cs.order {
		if k := cs.byName[name]; k.Purged(first) && isSaved(k) {
			cs.saver.saveSoon(c, saving.Progress(name))
		}
	}
}

// awaitClients asks the listener to report when a client subscribes to the subject of a push
// consumer, or not to do so any more.
func (cs *consumers) awaitClients(c stage.Context, k *consumer.Consumer, ended bool) {
	if k.IsPush() {
		c.Send(message.NATSAt(c.Self().Node), &message.AwaitNATS{Subject: k.Config.DeliverSubject, Ended: ended})
	}
}

func (cs *consumers) awaitAllClients(c stage.Context) {
	for _, name := range cs.order {
		cs.awaitClients(c, cs.byName[name], false)
	}
}

// subscribed wakes the push consumers of a subject to which a client has subscribed.
func (cs *consumers) subscribed(to string) {
	for name, k := range cs.byName {
		if k.Config.DeliverSubject == to {
			cs.agenda.wake(name)
		}
	}
}

// expire has a consumer do what is due.
func (cs *consumers) expire(c stage.Context, k *consumer.Consumer) {
	out, exceeded := k.Expire(c.Now(), clientsOf(c, cs.replica.name, k, interestOf(c)))
	cs.reader.deliver(k, out)
	cs.advisor.deliveriesExceeded(c, k.Name, exceeded)
}

// endRequests reports to all clients that wait for messages why none will come.
func (cs *consumers) endRequests(c stage.Context) {
	why := "409 Server Shutdown"
	if img := imageOf(c); img != nil && img.TopicByID(cs.replica.id.Topic) == nil {
		why = "409 Consumer Deleted"
	}
	for _, name := range cs.order {
		for _, d := range cs.byName[name].EndRequests(why) {
			cs.outbox.send(message.NATSMessage{Subject: d.To, Header: []byte(d.Header)})
		}
	}
}

// deliverNext queues what a consumer can deliver now.
//
// The messages of a work queue wait until the delivery is stored: after a failover, another client
// could get them at once. afterSave queues them. done are messages that the consumer does not need
// once they are sent.
func (cs *consumers) deliverNext(c stage.Context, k *consumer.Consumer, now time.Time,
	interest func(string) bool) (afterSave func(stage.Context), done []uint64) {
	if l := listenerOf(c); l != nil {
		k.Room = l.Room
	}
	k.Readable = cs.reader.readable(c, k)
	k.SetAllowance(cs.memory.allowance(k))
	all, retention := k.Deliver(now, clientsOf(c, cs.replica.name, k, interest)), cs.replica.definition.Stream.Retention
	cs.memory.count(cs.replica.leadership.TopicName, k)
	cs.reader.deliver(k, k.EndAbandoned(withheldAt(c, cs.replica.name)))
	reportSkipped(c, k.TakeSkipped())
	cs.advisor.checkState(c, k, "timeout")
	if !slices.ContainsFunc(all, func(d consumer.Delivery) bool { return d.Sequence > 0 }) {
		cs.reader.deliver(k, all)
		return nil, nil
	}
	if isSaved(k) && retention == server.WorkQueuePolicy {
		cost := 0
		for i := range all {
			cost += all[i].Cost
		}
		k.UnsavedCost += cost
		return func(stage.Context) {
			k.UnsavedCost -= cost
			cs.reader.deliver(k, all)
		}, nil
	}
	cs.reader.deliver(k, all)
	if k.Config.AckPolicy == server.AckNone && retention == server.InterestPolicy {
		done = make([]uint64, len(all))
		for i, d := range all {
			done[i] = d.Sequence
		}
	}
	if isSaved(k) {
		cs.saver.saveSoon(c, saving.Progress(k.Name))
	}
	return nil, done
}

// deliverNext gives a consumer a turn.
func (s *Stream) deliverNext(c stage.Context, k *consumer.Consumer, now time.Time, interest func(string) bool) {
	if afterSave, done := s.consumers.deliverNext(c, k, now, interest); afterSave != nil {
		s.save(c, afterSave, saving.Progress(k.Name))
	} else if done != nil {
		s.reader.queue(k, 0, func(c stage.Context, _ *Record) { s.removeDone(c, done) })
	}
}
