package jetstream

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/author"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/jetstream/deletion"
	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	ledger "github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/index"
)

// Options configure a stream.
type Options struct {
	ID message.PartitionID
	// IndexBlock is the number of messages in a block of the index; 0: the default.
	IndexBlock int
	// PartSequences is the range of a part of a consumer's stored progress; 0: the default.
	PartSequences uint64
	// SubjectBytes is nats.subjects.memory.bytes. With SubjectsFollowLimit, Memory may lower it.
	SubjectBytes        int
	SubjectsFollowLimit bool
	// Memory is the node's share for the indexes of all streams, and Unacked that for consumers.
	Memory, Unacked *shares.Pool
	// Traffic counts the messages of each topic; nil: they are not counted.
	Traffic *ledger.Traffic
	// Totals adds up the node's streams; nil: they are not counted.
	Totals *ledger.Streams
	// Validator checks messages against schemas. Only topics that ask for that need it.
	Validator *validation.Validator
	// Authors decides whether the author of a schedule still has its rights.
	Authors author.Checker
}

// carried is what outlives a failure of a stream's actor.
type carried struct {
	leadership *message.Leadership
	// queued is what reportQueued has reported last.
	queued int
	// remoteWarnAt is when remoteReader.warn may log again.
	remoteWarnAt time.Time
	// scheduleWarnAt is when a paused schedule may be logged again.
	scheduleWarnAt time.Time
	memory         *indexMemory
	consumerMemory *consumerMemory
	budgetReserve  ledger.BudgetReserve
}

// Stream is the stream of one partition. It passes messages to its parts, and carries out the
// steps that concern several of them.
type Stream struct {
	options Options
	carried *carried
	// closing is set when the node stops: nothing is delivered any more.
	closing bool
	// active is set once the index has everything that an earlier leader may have answered for.
	active bool
	// incomplete is set while the stream is active without all records of earlier leaders.
	incomplete bool
	// wasPaused is set from a pause of the process until the coordinator has stored a state again.
	wasPaused bool
	// alarm is set for the next call of expire.
	alarm alarm

	// No part refers to the actor. It uses the parts that connectParts gives it, and returns what
	// the actor must do beyond that.
	replica   replica
	barrier   readBarrier
	outbox    outbox
	asked     openRequests
	saver     saver
	remote    remoteReader
	index     streamIndex
	reader    reader
	consumers consumers
	transfers transfers
	upstreams upstreams

	publisher   publishing.Publisher[apiRequest]
	room        roomRequest
	schemaSyncs validation.Syncs
	// input maps the subjects of published messages, and republishing those of new ones.
	input, republishing config.Transform
	// partitionOf is the result of partitioner.
	partitionOf func(published string) int32

	copiers  copying.Copiers
	deleted  deletion.Tracker
	reloader saving.Reloader
	arrivals arrivalSaver
	// trimming is the request that moves the log start; 0: none.
	trimming stage.RequestID

	usage      usage
	usageShown bool // usage is published
}

// Messages that the actor sends to itself.
type (
	timerFired  struct{}
	followAgain struct{}
)

// New returns the function by which a stage makes a stream. After a failure, the next one begins
// with the leadership that the last one had.
func New(o Options) func() stage.Actor {
	k := &carried{memory: newIndexMemory(&o), consumerMemory: newConsumerMemory(o.Unacked)}
	return func() stage.Actor {
		s := &Stream{options: o, carried: k, replica: replica{id: o.ID, leadership: k.leadership}}
		s.connectParts()
		return s
	}
}

// connectParts makes the parts of a stream that has no index, each with the parts that it uses.
func (s *Stream) connectParts() {
	s.asked = openRequests{}
	s.remote = remoteReader{replica: &s.replica, asked: s.asked, warnAt: &s.carried.remoteWarnAt}
	s.index = streamIndex{replica: &s.replica, asked: s.asked, remote: &s.remote, saver: s.index.saver, copier: s.index.copier,
		blockSize: s.options.IndexBlock, memory: s.carried.memory, unsure: index.SequenceSet{}}
	s.reader = reader{replica: &s.replica, outbox: &s.outbox, remote: &s.remote, index: &s.index, agenda: &s.consumers.agenda}
	s.carried.consumerMemory.releaseAll()
	s.options.Totals.Set(streamID(s.replica.id), ledger.StreamTotals{})
	s.consumers = consumers{replica: &s.replica, outbox: &s.outbox, saver: &s.saver, index: &s.index, reader: &s.reader,
		byName: map[string]*consumer.Consumer{}, agenda: newAgenda(),
		advisor: advisor{&s.replica, map[string]advised{}}, memory: s.carried.consumerMemory}
	s.transfers = transfers{replica: &s.replica, outbox: &s.outbox, asked: s.asked, remote: &s.remote, index: &s.index}
	s.upstreams = upstreams{replica: &s.replica, asked: s.asked, saver: &s.saver, index: &s.index}
}

// Receive handles a message, and then publishes what it has for clients.
func (s *Stream) Receive(c stage.Context) {
	s.noticePause(c)
	if s.asked.answered(c) {
		s.advance(c)
	} else {
		s.handle(c)
	}
	s.reportQueued(c)
	s.confirmRoom(c)
	s.outbox.traffic.flush(s.options.Traffic, s.replica.leadership)
	s.outbox.flush(c)
	s.publishUsage(c)
	s.reloadDeleted(c)
	s.index.fitMemory(c)
	s.index.save(c)
	s.index.closeFiles()
}

func (s *Stream) handle(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started, *followAgain:
		s.continueFollow(c)
	case *message.Leadership:
		s.setLeadership(c, m)
	case *message.ReceivedNATS:
		s.received(c, m)
	case *message.AwaitReceived:
		c.Answer(c.Caller(), m)
	case *message.AwaitRoom:
		s.awaitRoom(c)
	case *message.SubscribedNATS:
		s.consumers.subscribed(m.Subject)
		s.advance(c)
	case *message.NATSRulesChanged:
		s.consumers.recheckPulls(c)
		s.advance(c)
	case *message.Appended:
		s.appended(c, m)
	case *message.ReadStream, *message.StreamRead, *checkCopiers, *readUpstream:
		s.handleCopy(c)
	case *followed:
		s.followed(c, m)
	case *message.LogChanged, *indexOpened, *indexSaved, *message.AwaitStreamIndex, *message.ReadStreamIndex, *indexPartRead, *indexPartWritten:
		if s.index.handle(c, s.active) {
			s.continueFollow(c)
		}
	case *predecessorEnded:
		s.predecessorEnded(c, m)
	case *loadAgain:
		s.reader.paused = false
		s.advance(c)
	case *checkLanes:
		s.checkLanes(c)
	case *loaded:
		s.loaded(c, m)
	case *message.StreamRequest:
		s.request(c, m)
	case *pendingUpdate:
		s.attemptUpdate(c, m)
	case *timerFired:
		s.alarm.at = time.Time{}
		s.expire(c)
	case *stage.TimedOut, *stage.Down:
		s.requestFailed(c)
	case *message.Results, *message.TopicsDeleted, *message.FollowersDescribed, *message.EpochStartFound,
		*message.ReadBarrierReached,
		*message.SchemasSynced, validation.Verdict, *message.RemoteRead, *remoteChunk, *message.StreamIndexRead:
		// These were asked for before a reset.
	case *message.StreamStateLoaded, *message.StreamStateSaved, *saveLater, *message.TopicsCreated, *message.CoordinatorInactive,
		*saveArrivals, *trimLog, *message.RecordsDeleted:
		s.handleState(c)
	case *backedUp:
		s.transfers.backedUp(c, m)
	case *checkTransfers:
		s.checkTransfers(c)
	case *message.CloseStream:
		s.close(c)
	case *stage.Stopping:
		s.consumers.endRequests(c)
		s.reset(c)
		s.carried.memory.held.Set("", 0)
	default:
		c.Unhandled()
	}
}

// handleCopy dispatches the messages by which sources and mirrors copy a stream.
func (s *Stream) handleCopy(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.ReadStream:
		s.readStream(c, m)
	case *message.StreamRead:
		s.streamRead(c, m)
	case *checkCopiers:
		s.checkCopiers(c)
	case *readUpstream:
		if s.upstreams.next(c, m.upstream, s.publisher.HasCopies) {
			s.queueCopies(c, m.upstream)
		}
	}
}

// setLeadership installs a leadership record. After a leader epoch in which it has led, a stream
// opens the index again: messages may be missing in it whose deletion was never stored.
func (s *Stream) setLeadership(c stage.Context, l *message.Leadership) {
	before, led := s.replica.leadership, s.replica.leads(c)
	s.replica.leadership = l
	s.carried.leadership = l
	if l.Config.FullBudget == "" {
		s.carried.budgetReserve = ledger.BudgetReserve{}
	}
	switch {
	case led && before.LeaderEpoch != l.LeaderEpoch:
		s.reset(c)
	case before != nil && before.Partitions == 1 && l.Partitions > 1: // the stream gets another name
		s.reset(c)
	case s.index.content != nil:
		s.updateConfig(c)
	}
	if s.active && before.Partitions != l.Partitions {
		s.subscribe(c)
	}
	if s.index.content == nil || before.LeaderEpoch != l.LeaderEpoch || before.Tier != l.Tier {
		s.continueFollow(c)
	}
}

// reset ends everything that only a leader does.
func (s *Stream) reset(c stage.Context) {
	if s.active {
		c.Send(message.NATSAt(c.Self().Node), &message.SubscribeNATS{})
		c.Publish(nil)
	}
	s.alarm.timer.Stop()
	s.barrier.release(c, len(s.barrier.held), false)
	for _, q := range s.publisher.TakeRequests() { // their senders ask again
		c.Answer(q.caller, &message.StreamResponse{Code: message.NotLeaderOrFollower})
	}
	s.index.closeFiles()
	room := s.room // it is answered now that the queue is empty
	*s = Stream{options: s.options, carried: s.carried, replica: replica{id: s.replica.id, leadership: s.replica.leadership},
		outbox: outbox{messages: s.outbox.messages, refused: s.outbox.refused}, deleted: s.deleted.Reset(),
		index: streamIndex{saver: indexSaver{request: s.index.saver.request}, copier: s.index.copier}, copiers: s.copiers.Reset()}
	s.room = room
	s.connectParts()
}

// close stops serving clients, and answers when everything is stored.
func (s *Stream) close(c stage.Context) {
	from := c.Caller()
	if !s.active {
		c.Answer(from, &message.StreamClosed{})
		return
	}
	s.consumers.endRequests(c)
	c.Send(message.NATSAt(c.Self().Node), &message.SubscribeNATS{})
	s.closing = true
	s.saveArrivals(c)
	s.save(c, func(c stage.Context) { c.Answer(from, &message.StreamClosed{}) })
}

// activate begins to serve clients.
func (s *Stream) activate(c stage.Context) {
	s.active = true
	s.restoreArrivals(c)
	s.noteMissed(c)
	s.index.content.Lead(s.removals(c))
	s.consumers.advisor.leaderElected(c, s.consumers.byName)
	s.transfers.watchRestore(c)
	s.setTransforms()
	s.upstreams.configure(c)
	s.subscribe(c)
	s.consumers.awaitAllClients(c)
	s.advance(c)
}

// subscribe asks for the messages that the stream's leader takes itself. All other requests come
// from Streams.
func (s *Stream) subscribe(c stage.Context) {
	if s.closing {
		return
	}
	name, d := s.replica.name, &s.replica.definition.Stream
	all := append(s.transfers.subjects(), "$JS.ACK."+name+".>", "$JS.FC."+name+".>", requestNext+name+".*")
	if d.AllowDirect {
		all = append(all, directGetPrefix+name, directGetPrefix+name+".>")
	}
	s.partitionOf = s.replica.partitioner(s.input)
	c.Send(message.NATSAt(c.Self().Node), &message.SubscribeNATS{Subjects: all, Published: d.Subjects, PartitionOf: s.partitionOf})
}

// updateConfig takes over a change of the topic's configuration.
func (s *Stream) updateConfig(c stage.Context) {
	next := config.FromTopic(s.replica.name, &s.replica.leadership.Config, len(s.replica.leadership.Replicas))
	if next.Prefix != s.replica.definition.Prefix { // all messages get other subjects
		s.reset(c)
		return
	}
	if config.Same(&next, &s.replica.definition) {
		s.advance(c) // a pause of the retention may end sooner now
		return
	}
	if !s.active {
		s.replica.definition = next
		s.index.content.SetConfig(next.Stream, content.Discard)
		return
	}
	s.setDefinition(c, next)
	s.advance(c)
}

// setDefinition puts another configuration in force.
func (s *Stream) setDefinition(c stage.Context, next config.Definition) {
	if !config.Same(&next, &s.replica.definition) {
		adviseStream(c, server.JSAdvisoryStreamUpdatedPre, s.replica.name, server.ModifyEvent)
	}
	replacedByKey, retention := s.replica.definition.Stream.MaxMsgsPer == 1, s.replica.definition.Stream.Retention
	s.replica.definition = next
	s.index.content.SetConfig(next.Stream, s.removals(c))
	if replacedByKey {
		s.noteMissed(c)
	}
	s.consumers.definitionChanged()
	if retention != server.InterestPolicy {
		s.removeWithoutInterest(c)
	}
	s.setTransforms()
	s.upstreams.configure(c)
	s.subscribe(c)
}

// expire does what is due.
func (s *Stream) expire(c stage.Context) {
	if !s.active {
		return
	}
	now, interest := c.Now(), interestOf(c)
	if s.replica.maybeDeposed(c) {
		s.alarm.set(c, now.Add(deposedCheck), &timerFired{})
		return
	}
	s.removeExpired(c, now)
	s.publishScheduled(c)
	s.applyPublishing(c, s.publisher.Expire(now))
	for _, k := range s.consumers.agenda.takeDue(now) {
		s.consumers.expire(c, k)
		if k.Inactive(now, clientsOf(c, s.replica.name, k, interest)) {
			s.removeConsumer(c, k)
		}
	}
	s.advance(c)
}

// removeExpired removes the messages that are too old, a part at a time.
func (s *Stream) removeExpired(c stage.Context, now time.Time) {
	hasMarkers := false
	for more := true; more; {
		removed, last := s.index.content.Expired(now, s.replica.leadership.Config.RetentionPauseEnd())
		s.removed(c, removed)
		v := s.view(c)
		hasMarkers = s.publisher.PublishMarkers(&v, last)
		more = len(removed) == content.ExpiredMax
	}
	if hasMarkers {
		s.flush(c)
	}
}

// advance delivers what can be delivered, and sets the timer for what is due next.
func (s *Stream) advance(c stage.Context) {
	if s.closing || !s.active { // an answer may be late
		return
	}
	now, interest := c.Now(), interestOf(c)
	if s.replica.maybeDeposed(c) || s.wasPaused {
		s.alarm.set(c, now.Add(deposedCheck), &timerFired{})
		return
	}
	if !s.reader.isFull() {
		for _, k := range s.consumers.agenda.takeAwake() {
			s.deliverNext(c, k, now, interest)
			s.consumers.agenda.endTurn(k, now)
		}
	}
	s.reader.load(c)
	s.alarm.set(c, s.due(now), &timerFired{})
}

// due is when expire has something to do next; zero: never.
func (s *Stream) due(now time.Time) time.Time {
	due := s.index.content.Due(s.replica.leadership.Config.RetentionPauseEnd())
	earliest := func(t time.Time) {
		if !t.IsZero() && (due.IsZero() || t.Before(due)) {
			due = t
		}
	}
	earliest(s.publisher.Due())
	earliest(s.consumers.agenda.nextDue())
	if len(s.consumers.agenda.awake) > 0 && !s.reader.isFull() {
		earliest(now)
	}
	return due
}

// alarm is a timer for the earliest of several times. The handler of its message clears at.
type alarm struct {
	timer stage.Timer
	at    time.Time // zero: it is not set
}

// set has a message sent to the actor at a time, unless the alarm is set earlier. Zero is never.
func (a *alarm) set(c stage.Context, at time.Time, m any) {
	if !at.IsZero() && (a.at.IsZero() || at.Before(a.at)) {
		a.timer.Stop()
		*a = alarm{c.After(max(at.Sub(c.Now()), 0), m), at}
	}
}
