// Package jetstream shows topics to NATS clients as JetStream streams.
//
// A Stream runs beside each replica of such a topic's partition and keeps an index of the log. If
// that replica leads, the stream appends what NATS clients publish, and delivers messages to
// consumers. The log is the topic's own: a message's sequence is its record's offset plus one.
//
//	NATS client ─▶ transport/nats ─▶ Stream ─ Append ─▶ partition ─ Appended ─▶ Stream
//	  ─▶ index ─▶ consumers ─▶ transport/nats ─▶ NATS client
//
// Streams, one for each node, creates and lists streams, and passes other requests to the leader.
package jetstream

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/jetstream/deletion"
	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Options configure a stream.
type Options struct {
	ID message.PartitionID
	// IndexBlock is the number of messages in a block of the index; 0: the default.
	IndexBlock int
	// PartSequences is the range of a part of a consumer's stored progress; 0: the default.
	PartSequences uint64
	// SubjectBytes is nats.subjects.memory.bytes; 0: no limit.
	SubjectBytes int
	// Validator checks messages against schemas. Only topics that ask for that need it.
	Validator *validation.Validator
}

// carried is what outlives a failure of a stream's actor.
type carried struct {
	leadership *message.Leadership
	// queued is what reportQueued has reported last.
	queued int
	// remoteWarnAt is when warnRemote may log again.
	remoteWarnAt time.Time
}

// Stream is the stream of one partition.
type Stream struct {
	id         message.PartitionID
	options    Options
	leadership *message.Leadership
	carried    *carried
	definition config.Definition
	name       string

	// content is nil until the index is open.
	content *content.Content
	index   indexSaver
	copier  indexCopier
	// closing is set when the node stops: nothing is delivered any more.
	closing bool
	// active is set once the index has everything that an earlier leader may have answered for.
	active    bool
	follow    follow
	publisher publishing.Publisher[apiRequest]
	reader    reader
	// lanes is nil unless clients read from the object store.
	lanes *lanes

	schemaSyncs validation.Syncs

	// input maps the subjects of published messages, and republishing those of new ones.
	input, republishing config.Transform
	upstreams           copying.Upstreams
	copiers             copying.Copiers
	// partitionOf is the result of partitioner.
	partitionOf func(published string) int32

	// outgoing are messages for clients that leave at the end of this step.
	outgoing []message.NATSMessage
	// refused is how many publishes were refused in this step.
	refused int

	saver    saver
	deleted  deletion.Tracker
	reloader saving.Reloader
	arrivals arrivalSaver
	// trimming is the request that moves the log start; 0: none.
	trimming stage.RequestID

	consumers map[string]*consumer.Consumer
	// order has the names of the consumers, in order.
	order  []string
	agenda agenda

	// asked are open requests, with what to do with their answers.
	asked map[stage.RequestID]func(c stage.Context, answer any)

	usage      usage
	usageShown bool // usage is published
	advisor    advisor
	transfers  transfers

	timer   stage.Timer
	timerAt time.Time
}

// Messages that the actor sends to itself.
type (
	timerFired  struct{}
	followAgain struct{}
)

// New returns the function by which a stage makes a stream. After a failure, the next one begins
// with the leadership that the last one had.
func New(o Options) func() stage.Actor {
	k := &carried{}
	return func() stage.Actor { return &Stream{id: o.ID, options: o, leadership: k.leadership, carried: k} }
}

// Receive handles a message, and then publishes what it has for clients.
func (s *Stream) Receive(c stage.Context) {
	if !s.answered(c) {
		s.handle(c)
	}
	s.reportQueued(c)
	s.sendOutgoing(c)
	s.publishUsage(c)
	s.reloadDeleted(c)
	s.saveIndex(c)
	s.closeIndexFiles()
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
	case *message.SubscribedNATS:
		s.subscribed(c, m.Subject)
	case *message.NATSRulesChanged:
		s.recheckPulls(c)
	case *message.Appended:
		if !s.restored(c, m) {
			s.appended(c, m)
		}
	case *message.ReadStream:
		s.readStream(c, m)
	case *message.StreamRead:
		s.streamRead(c, m)
	case *checkCopiers:
		s.checkCopiers(c)
	case *readUpstream:
		s.readNext(c, m.upstream)
	case *message.LogChanged:
		s.logChanged(c, m)
	case *followed:
		s.followed(c, m)
	case *indexOpened, *indexSaved, *message.AwaitStreamIndex, *message.ReadStreamIndex, *indexPartRead, *indexPartWritten:
		s.handleIndex(c)
	case *saveArrivals:
		s.saveArrivals(c)
	case *trimLog:
		s.trim(c)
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
		s.timerAt = time.Time{}
		s.expire(c)
	case *stage.TimedOut, *stage.Down:
		s.requestFailed(c)
	case *message.Results, *message.TopicsDeleted, *message.FollowersDescribed, *message.EpochStartFound,
		*message.SchemasSynced, validation.Verdict, *message.RemoteRead, *remoteChunk, *message.StreamIndexRead:
		// These were asked for before a reset.
	case *message.RecordsDeleted:
		s.logTrimmed(c, m)
	case *message.StreamStateLoaded, *message.StreamStateSaved, *saveLater, *message.TopicsCreated, *message.CoordinatorInactive:
		s.handleState(c)
	case *backedUp:
		s.backedUp(c, m)
	case *checkTransfers:
		s.checkTransfers(c)
	case *message.CloseStream:
		s.close(c)
	case *stage.Stopping:
		s.endRequests(c)
		s.reset(c)
	default:
		c.Unhandled()
	}
}

// setLeadership installs a leadership record. After a leader epoch in which it has led, a stream
// opens the index again: messages may be missing in it whose deletion was never stored.
func (s *Stream) setLeadership(c stage.Context, l *message.Leadership) {
	before := s.leadership
	s.leadership = l
	s.carried.leadership = l
	switch {
	case s.leads(c, before) && before.LeaderEpoch != l.LeaderEpoch:
		s.reset(c)
	case before != nil && before.Partitions == 1 && l.Partitions > 1: // the stream gets another name
		s.reset(c)
	case s.content != nil:
		s.updateConfig(c)
	}
	if s.active && before.Partitions != l.Partitions {
		s.subscribe(c)
	}
	if s.content == nil || before.LeaderEpoch != l.LeaderEpoch || before.Tier != l.Tier {
		s.continueFollow(c)
	}
}

func (s *Stream) leads(c stage.Context, l *message.Leadership) bool {
	return l != nil && l.Leader == c.Self().Node
}

// reset ends everything that only a leader does.
func (s *Stream) reset(c stage.Context) {
	if s.active {
		c.Send(message.NATSAt(c.Self().Node), &message.SubscribeNATS{})
		c.Publish(nil)
	}
	s.timer.Stop()
	for _, q := range s.publisher.TakeRequests() { // their senders ask again
		c.Answer(q.caller, &message.StreamResponse{Code: message.NotLeaderOrFollower})
	}
	s.closeIndexFiles()
	*s = Stream{id: s.id, options: s.options, leadership: s.leadership, carried: s.carried, outgoing: s.outgoing, refused: s.refused,
		deleted: s.deleted.Reset(), copiers: s.copiers.Reset(), index: indexSaver{request: s.index.request}, copier: s.copier}
}

// close stops serving clients, and answers when everything is stored.
func (s *Stream) close(c stage.Context) {
	from := c.Caller()
	if !s.active {
		c.Answer(from, &message.StreamClosed{})
		return
	}
	s.endRequests(c)
	c.Send(message.NATSAt(c.Self().Node), &message.SubscribeNATS{})
	s.closing = true
	s.saveArrivals(c)
	s.save(c, func(c stage.Context) { c.Answer(from, &message.StreamClosed{}) })
}

// endRequests reports to all clients that wait for messages why none will come.
func (s *Stream) endRequests(c stage.Context) {
	why := "409 Server Shutdown"
	if img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image); img != nil && img.TopicByID(s.id.Topic) == nil {
		why = "409 Consumer Deleted"
	}
	for _, name := range s.order {
		for _, d := range s.consumers[name].EndRequests(why) {
			s.send(message.NATSMessage{Subject: d.To, Header: []byte(d.Header)})
		}
	}
}

// activate begins to serve clients.
func (s *Stream) activate(c stage.Context) {
	s.active = true
	s.restoreArrivals(c)
	s.noteMissed(c)
	s.removed(c, s.content.Lead())
	s.advisor.inheritPauses(s.consumers, c.Now())
	if len(s.leadership.Replicas) > 1 {
		s.advisor.leaderElected(c, s.order, s.clusterInfo(c))
	}
	s.watchRestore(c)
	s.setTransforms()
	s.setUpstreams(c)
	s.subscribe(c)
	for _, name := range s.order {
		s.awaitClients(c, s.consumers[name], false)
	}
	s.advance(c)
}

// subscribe asks for the messages that the stream's leader takes itself. All other requests come
// from Streams.
func (s *Stream) subscribe(c stage.Context) {
	if s.closing {
		return
	}
	all := append(s.transferSubjects(), "$JS.ACK."+s.name+".>", "$JS.FC."+s.name+".>", requestNext+s.name+".*")
	if s.definition.Stream.AllowDirect {
		all = append(all, directGetPrefix+s.name, directGetPrefix+s.name+".>")
	}
	s.partitionOf = s.partitioner()
	c.Send(message.NATSAt(c.Self().Node), &message.SubscribeNATS{Subjects: all, Published: s.definition.Stream.Subjects, PartitionOf: s.partitionOf})
}

// updateConfig takes over a change of the topic's configuration.
func (s *Stream) updateConfig(c stage.Context) {
	next := config.FromTopic(s.name, &s.leadership.Config, len(s.leadership.Replicas))
	if next.Prefix != s.definition.Prefix { // all messages get other subjects
		s.reset(c)
		return
	}
	if config.Same(&next, &s.definition) {
		return
	}
	if !s.active {
		s.definition = next
		s.content.SetConfig(next.Stream)
		return
	}
	s.setDefinition(c, next)
	s.advance(c)
}

// setDefinition puts another configuration in force.
func (s *Stream) setDefinition(c stage.Context, next config.Definition) {
	if !config.Same(&next, &s.definition) {
		adviseStream(c, server.JSAdvisoryStreamUpdatedPre, s.name, server.ModifyEvent)
	}
	replacedByKey, retention := s.definition.Stream.MaxMsgsPer == 1, s.definition.Stream.Retention
	s.definition = next
	s.removed(c, s.content.SetConfig(next.Stream))
	if replacedByKey {
		s.noteMissed(c)
	}
	for _, name := range s.order {
		s.consumers[name].SetSubjectsForAll(next.SubjectsForAll())
		s.agenda.add(s.consumers[name])
	}
	if retention != server.InterestPolicy && next.Stream.Retention == server.InterestPolicy {
		s.removeWithoutInterest(c)
	}
	s.setTransforms()
	s.setUpstreams(c)
	s.subscribe(c)
}

// listenerOf returns what this node's listener for NATS clients publishes; nil: nothing yet.
func listenerOf(c stage.Context) message.NATSInterest {
	l, _ := c.Published(message.NATSAt(c.Self().Node)).(message.NATSInterest)
	return l
}

// interest returns the function that reports whether anybody is subscribed to a subject.
func (s *Stream) interest(c stage.Context) func(string) bool {
	i := listenerOf(c)
	if i == nil {
		return func(string) bool { return false }
	}
	return i.Has
}

// expire does what is due.
func (s *Stream) expire(c stage.Context) {
	if !s.active {
		return
	}
	now, interest := c.Now(), s.interest(c)
	if s.maybeDeposed(c) {
		s.wakeAt(c, now.Add(deposedCheck))
		return
	}
	removed, last := s.content.Expired(now)
	s.removed(c, removed)
	if v := s.view(c); s.publisher.PublishMarkers(&v, last) {
		s.flush(c)
	}
	s.publishScheduled(c)
	s.applyPublishing(c, s.publisher.Expire(now))
	for _, k := range s.agenda.takeDue(now) {
		s.expireConsumer(c, k)
		if k.Inactive(now, clientsOf(c, s.name, k, interest)) {
			s.removeConsumer(c, k.Name, "409 Consumer Deleted")
		}
	}
	s.advance(c)
}

// advance delivers what can be delivered, and sets the timer for what is due next.
func (s *Stream) advance(c stage.Context) {
	if s.closing || !s.active { // an answer may be late
		return
	}
	now, interest := c.Now(), s.interest(c)
	if s.maybeDeposed(c) {
		s.wakeAt(c, now.Add(deposedCheck))
		return
	}
	if !s.reader.isFull() {
		for _, k := range s.agenda.takeAwake() {
			s.deliverNext(c, k, now, interest)
			s.agenda.setDue(k.Name, consumerDue(k, now))
			if k.TurnEnded() {
				s.agenda.wake(k.Name)
			}
		}
	}
	s.load(c)
	s.wakeAt(c, s.due(now))
}

// deposedCheck is how often a leader that may be deposed looks whether it is.
const deposedCheck = 100 * time.Millisecond

// maybeDeposed reports whether another node may lead by now. Then nothing is delivered and no
// request answered: the other leader does so, and it has newer acknowledgements. Messages are still
// appended, since the in-sync replicas decide about them.
func (s *Stream) maybeDeposed(c stage.Context) bool {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	view, _ := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View)
	return img.MaybeDeposed(s.id, s.leadership.LeaderEpoch, view, c.Now())
}

// inactiveCheck is how often consumers are checked that are deleted when nobody uses them. Those
// with a short time for that are checked more often.
const (
	inactiveCheck    = 500 * time.Millisecond
	inactiveCheckMin = 10 * time.Millisecond
)

// due is when expire has something to do next; zero: never.
func (s *Stream) due(now time.Time) time.Time {
	due := s.content.Due()
	earliest := func(t time.Time) {
		if !t.IsZero() && (due.IsZero() || t.Before(due)) {
			due = t
		}
	}
	earliest(s.publisher.Due())
	earliest(s.agenda.nextDue())
	if len(s.agenda.awake) > 0 && !s.reader.isFull() {
		earliest(now)
	}
	return due
}

// consumerDue is when a consumer has something to do next; zero: never. Those that are checked
// regularly are checked at the same times, which saves timers.
func consumerDue(k *consumer.Consumer, now time.Time) time.Time {
	due := k.Due(now)
	if k.Config.InactiveThreshold > 0 || k.IsPush() {
		step := inactiveCheck
		if threshold := k.Config.InactiveThreshold; threshold > 0 {
			step = max(min(step, threshold/2), inactiveCheckMin)
		}
		check := now.Truncate(step).Add(step)
		if due.IsZero() || check.Before(due) {
			return check
		}
	}
	return due
}

// wakeAt has expire called at a time, unless it is called earlier.
func (s *Stream) wakeAt(c stage.Context, due time.Time) {
	if due.IsZero() || !s.timerAt.IsZero() && !due.Before(s.timerAt) {
		return
	}
	s.timer.Stop()
	s.timerAt = due
	s.timer = c.After(max(due.Sub(c.Now()), 0), &timerFired{})
}
