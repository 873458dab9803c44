package kafka

import (
	"errors"
	"io/fs"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

const fetchKey = 1

// fetchAPI serves Fetch, which reads record batches. Versions below 4 read messages of formats 0
// and 1 (fetch_old.go); v3 bounds the response. v7 has sessions (KIP-227), v9 leader epochs
// (KIP-320), v10 zstd, v11 the client's rack (KIP-392), v12 is flexible and reports diverging logs
// (KIP-595), v13 names topics by id (KIP-516), v16 names the new leader (KIP-951).
var fetchAPI = api{key: fetchKey, min: 0, max: 18, lease: servedWithoutLease,
	handle: onFetch,
	schema: "4@0-14 4 4 4@3+ 1@4+ 4@7+ 4@7+ ( s@0-12 16@13+ ( 4 4@9+ 8 4@12+ 8@5+ 4 ) ) ( s@0-12 16@13+ [4] )@7+ s@11+"}

// openTimeout is how much longer than max_wait a fetch waits for partitions that have not opened
// their logs yet.
const openTimeout = 5 * time.Second

// emptyReadsMax is how many fetches in a row may find a partition empty before the connection
// watches its log instead.
const emptyReadsMax = 4

// fetch is one Fetch request.
//
//	decode ─▶ session ─▶ read queued partitions ─▶ enough: respond
//	                        ▲           └─▶ not enough: watch logs, park ─▶ change, max_wait ─┐
//	                        └─────────────────────────────────────────────────────────────────┘
type fetch struct {
	r        *Request
	image    *image.Image
	session  *session.Session
	minBytes int
	maxBytes int
	// readCommitted is set for isolation level read_committed.
	readCommitted bool
	// unknownIsolation is set for an isolation level that does not exist.
	unknownIsolation bool
	// isProbe is set if the records do not count as traffic.
	isProbe bool
	// isBackup is set if they count for the user, but not for their topic.
	isBackup bool
	// cause is why the records cross racks, or may.
	cause usage.Cause
	// fullResponse is set if the response names every partition, not only those with news.
	fullResponse bool
	// isUnkept is set if the node has no room to keep the partitions (fetch_unkept.go).
	isUnkept bool
	// rack is the client's, empty if the client may not be sent to a replica there (KIP-392).
	rack    string
	maxWait time.Duration
	endSpan func(at time.Time)
	// hold is set if a backup reads the log as it was at its cut. heldView is nil if that has ended.
	hold     *message.HoldLog
	heldView logview.View

	number uint64
	// examined has the partitions that this fetch has read, in the order of the response.
	examined []*session.Partition
	// begun are the first fetches of partitions that the broker actor has yet to get.
	begun []message.ReadPosition
	// bytes is the size of the records found.
	bytes int
	// respondNow is set for an error, a divergence, or more records than one slice has.
	respondNow bool
	// opening counts partitions without a view.
	opening int
	// expired is set once max_wait is over.
	expired bool
	// openTimedOut is set once openTimeout is over, too.
	openTimedOut bool
	timer        stage.Timer
	// awaitsRemote is set once a partition waits for the object store, and remoteExpired once
	// remote.fetch.max.wait.ms is over.
	awaitsRemote, remoteExpired bool
	remoteTimer                 stage.Timer

	convertedBytes int // bytes of messages for a client of the old format
}

func onFetch(c stage.Context, r *Request) {
	f, code := r.conn.readFetch(c, r)
	if code != message.OK {
		f.respondError(c, code)
		return
	}
	if tracer := r.conn.opts.Tracer; tracer != nil {
		_, f.endSpan = tracer.Begin("Fetch", c.Now())
	}
	r.conn.recheckAccess(f.image)
	if f.hold != nil {
		f.readHeld(c)
		return
	}
	r.conn.fetchState.requeueBehind(f.image)
	f.readQueued(c)
}

// readQueued reads the partitions that may have records for the client.
func (f *fetch) readQueued(c stage.Context) {
	f.requeueOnSickNode()
	for p := range f.session.Queue {
		if !f.fullResponse && f.bytes > 0 && f.bytes >= f.maxBytes {
			break
		}
		f.fetchPartition(c, p)
	}
	f.respondOrPark(c)
}

// respondOrPark responds if the fetch has enough. Otherwise it watches the partitions and parks.
func (f *fetch) respondOrPark(c stage.Context) {
	f.reportBegun(c)
	if f.canRespond() {
		f.respond(c)
		return
	}
	if f.mayDrop() {
		f.pause(c)
		return
	}
	// The client chooses max_wait, so a parked fetch must not hold memory that requests wait for.
	if !f.isUnkept && len(f.r.Body) > headBytes {
		f.r.releaseFrame()
	}
	for _, p := range f.examined {
		f.watchLog(c, p)
	}
	timeout := max(f.maxWait, 0)
	if f.expired {
		timeout = openTimeout
	}
	f.r.conn.fetchState.parked = f
	f.timer = c.After(timeout, &fetchTimeout{f})
}

// fetchTimeout is the actor's message to itself when a parked fetch has waited for max_wait, or for
// openTimeout.
type fetchTimeout struct{ fetch *fetch }

func (f *fetch) timedOut(c stage.Context) {
	f.openTimedOut = f.expired
	f.expired = true
	f.respondOrPark(c)
}

// canRespond reports whether the client need not wait any longer (S30). A full response names every
// partition, so all of them must have opened. A fetch that has nothing else waits for the object
// store for remote.fetch.max.wait.ms, whatever its max_wait is.
func (f *fetch) canRespond() bool {
	if f.fullResponse && f.opening > 0 {
		return f.openTimedOut
	}
	if f.remoteExpired || f.awaitsRemote && f.bytes == 0 && !f.respondNow {
		return f.remoteExpired
	}
	return f.respondNow || f.expired || f.maxWait <= 0 || f.session.Len() == 0 || f.bytes >= f.minBytes
}

// logChanged reads a partition whose log has changed, and responds if the fetch has enough now.
func (f *fetch) logChanged(c stage.Context, p *session.Partition) {
	f.image = f.r.conn.latestImage(c, f.image)
	f.fetchPartition(c, p)
	f.reportBegun(c)
	if f.canRespond() {
		f.respond(c)
		return
	}
	f.watchLog(c, p)
}

// watchLog has the fetch notified when a partition's log changes.
func (f *fetch) watchLog(c stage.Context, p *session.Partition) {
	if p.Result.Code == message.OK && !p.Result.Opening && !p.Result.Redirected {
		f.r.conn.watchLog(c, p, p.Result.Bounds)
	}
}

// fetchPartition reads a partition and counts the bytes found.
func (f *fetch) fetchPartition(c stage.Context, p *session.Partition) {
	if p.FetchNumber == f.number {
		f.bytes -= p.Result.Slice.Bytes
	} else {
		p.FetchNumber = f.number
		f.examined = append(f.examined, p)
	}
	from := p.Offset
	p.Result = f.readPartition(c, p)
	if o := &p.Result; !p.HasBegun && o.Code == message.OK && !o.Opening && !o.Diverging {
		p.HasBegun = true
		f.begun = append(f.begun,
			message.ReadPosition{Partition: p.Metadata.ID, LeaderEpoch: p.Metadata.LeaderEpoch, Offset: from})
	}
	f.sendAwayAtEnd(c, p)
	f.bytes += p.Result.Slice.Bytes
	f.respondNow = f.respondNow || p.Result.Code != message.OK || p.Result.Diverging || p.Result.Redirected
	if p.Result.Opening {
		f.opening++
		f.session.Dequeue(p)
		f.r.conn.watchLog(c, p, logview.Bounds{HighWatermark: -1}).opening = f
	}
}

// reportBegun reports where the client has begun to read, which its group may have to remember.
func (f *fetch) reportBegun(c stage.Context) {
	if len(f.begun) > 0 && hasSafeguards(f.r) {
		c.Send(message.BrokerAt(f.r.Node()), &message.FirstFetches{Client: f.r.clientKey(), Positions: f.begun})
	}
	f.begun = nil
}

// readPartition returns what a partition has for the client.
func (f *fetch) readPartition(c stage.Context, p *session.Partition) session.Result {
	failed := p.WatchError
	p.WatchError = message.OK
	f.updateMetadata(c, p)
	at := &p.Metadata
	switch {
	case at.Code != message.OK:
		return session.Result{Code: at.Code}
	case at.Leader != f.r.Node() && !(at.Follower && f.r.Version >= followerFetchVersion):
		return session.Result{Code: checkLeaderEpoch(p.LeaderEpoch, at.LeaderEpoch, message.NotLeaderOrFollower)}
	case failed != message.OK:
		return session.Result{Code: failed}
	}
	view, _ := c.Published(message.PartitionAt(f.r.Node(), at.ID)).(logview.View)
	if f.mayBeBlocked(at, view) {
		return session.Result{Code: checkLeaderEpoch(p.LeaderEpoch, at.LeaderEpoch, message.NotLeaderOrFollower)}
	}
	if view == nil {
		return session.Result{Opening: true}
	}
	if f.withholds(c, at.ID, view) {
		return session.Result{Code: message.NotLeaderOrFollower}
	}
	if f.hold != nil {
		view = f.heldView
	}
	if view == nil {
		return session.Result{Code: message.OffsetNotAvailable}
	}
	return f.readView(c, p, view)
}

// updateMetadata looks a partition up in the metadata, unless it was looked up in the same image.
func (f *fetch) updateMetadata(c stage.Context, p *session.Partition) {
	if p.Metadata.Image == f.image {
		return
	}
	p.Metadata = session.Metadata{Image: f.image}
	id := p.ID
	if f.hold != nil { // backups may fetch by the stored ID, which they have from their cut
		id = f.image.PublicID(id)
	}
	t, code := f.r.findTopicIn(c, f.image, kmsg.ACLOperationRead, p.Name, id, f.session.ByID)
	p.Metadata.Code = code
	if code != message.OK {
		return
	}
	at := t.Partition(p.Index)
	if at == nil {
		p.Metadata.Code = message.UnknownTopicOrPartition
		return
	}
	if t.Restoring {
		p.Metadata.Code = notYetRestored
		return
	}
	p.Metadata.ID = t.PartitionID(p.Index)
	p.Metadata.Leader = at.Leader
	p.Metadata.LeaderEpoch = at.LeaderEpoch
	p.Metadata.Follower = at.Leader != f.r.Node() && at.IsReplica(f.r.Node()) && f.image.Alive(f.r.Node())
}

// checkLeaderEpoch compares the client's leader epoch with the broker's (S36). It returns otherwise
// if they agree or if the client has sent none.
func checkLeaderEpoch(clientEpoch, epoch int32, otherwise message.Code) message.Code {
	switch {
	case clientEpoch >= 0 && clientEpoch < epoch:
		return message.FencedLeaderEpoch
	case clientEpoch > epoch:
		return message.UnknownLeaderEpoch
	}
	return otherwise
}

// readView reads a partition's view: epochs, bounds, then batches.
func (f *fetch) readView(c stage.Context, p *session.Partition, view logview.View) session.Result {
	b := view.Bounds()
	if !b.IsLeader && !p.Metadata.Follower {
		return session.Result{Code: checkLeaderEpoch(p.LeaderEpoch, b.LeaderEpoch, message.NotLeaderOrFollower)}
	}
	if code := checkLeaderEpoch(p.LeaderEpoch, b.LeaderEpoch, message.OK); code != message.OK {
		return session.Result{Code: code}
	}
	if p.Metadata.Follower && p.Offset > b.LogEnd {
		return session.Result{Code: message.OffsetNotAvailable}
	}
	if f.unknownIsolation {
		return session.Result{Code: message.UnknownServerError}
	}
	if p.LastFetchedEpoch >= 0 {
		epoch, end := epochEnd(view, p.LastFetchedEpoch)
		if epoch < 0 {
			return session.Result{Code: message.OffsetOutOfRange}
		}
		if epoch < p.LastFetchedEpoch || end < p.Offset {
			return session.Result{Bounds: b, Diverging: true, Epoch: epoch, End: end}
		}
	}
	if p.Offset > b.LogEnd && f.image.MaybeDeposed(p.Metadata.ID, b.LeaderEpoch, view, c.Now()) {
		return session.Result{Code: message.NotLeaderOrFollower} // the next leader has more
	}
	if p.Offset < b.Start() || p.Offset > b.LogEnd {
		return session.Result{Code: message.OffsetOutOfRange}
	}
	// An error would not send franz-go back to the leader.
	if p.Metadata.Follower && b.Damaged > 0 && p.Metadata.Leader != message.NoNode {
		return session.Result{Bounds: b, Redirected: true, PreferredReplica: p.Metadata.Leader}
	}
	if f.rack != "" && !p.Metadata.Follower && p.Offset <= b.HighWatermark {
		if n := f.closestReplica(p.Metadata.ID, b.DamagedFollowers); n != message.NoNode {
			return session.Result{Bounds: b, Redirected: true, PreferredReplica: n}
		}
	}
	return f.readBatches(c, p, view, b)
}

// readBatches reads batches while there is room. The first partition with data returns one batch at
// least (S31).
func (f *fetch) readBatches(c stage.Context, p *session.Partition, view logview.View, b logview.Bounds) session.Result {
	limit := b.HighWatermark
	if f.readCommitted {
		limit = b.LastStableOffset
	}
	out := session.Result{Bounds: b, AckedEnd: ackedEnd(view)}
	if f.wantsMessageSets() {
		p.SkipKnown(b.LeaderEpoch)
	}
	if p.Offset >= limit {
		return out
	}
	room, oneAtLeast := min(int(p.MaxBytes), f.maxBytes-f.bytes), f.bytes == 0
	if f.wantsMessageSets() {
		room, oneAtLeast = int(p.MaxBytes), true // the conversion has limits of its own
	}
	if room <= 0 && !oneAtLeast {
		out.Deferred = true
		return out
	}
	if b.IsRemote(p.Offset) {
		return f.readRemote(c, p, out, limit, room, oneAtLeast)
	}
	slice, err := readNonEmpty(view, p.Offset, limit, max(room, 0), oneAtLeast)
	if errors.Is(err, logview.ErrOffsetOutOfRange) && b.Tier.HasRecords() && p.Offset < b.Tier.End {
		return f.readRemote(c, p, out, limit, room, oneAtLeast) // the file has just been deleted
	}
	if err != nil {
		return session.Result{Code: f.readFailed(c, p, b, err)}
	}
	out.Slice = slice
	if logview.NeedsCheck(view, slice, c.Now()) {
		out.Unchecked = view
	}
	out.Deferred = slice.Bytes == 0
	// More is there, in the next file or beyond the limit, and waiting brings none of it.
	f.respondNow = f.respondNow || slice.Bytes > 0 && slice.Next < limit
	if f.readCommitted && slice.Bytes > 0 {
		out.Aborted, err = view.AbortedTxns(p.Offset, slice.Next)
		if err != nil {
			return session.Result{Code: f.r.conn.readFailed(c, p, err)}
		}
	}
	return out
}

// readNonEmpty returns what view.Read finds, without emptied batches at its end. Some clients take
// a response that ends with an emptied batch for one without records, and read elsewhere. If there
// are only emptied batches up to the limit it returns them: the client has to get past them.
func readNonEmpty(view logview.View, offset, limit int64, most int, oneAtLeast bool) (logview.Slice, error) {
	found, err := view.Read(offset, limit, most, oneAtLeast)
	for s := found; err == nil && s.Bytes > 0; {
		if trimmed := view.TrimEmpty(s); trimmed.Bytes > 0 {
			return trimmed, nil
		}
		s, err = view.Read(s.Next, limit, most, oneAtLeast)
		if err != nil {
			return found, nil // the client meets the error when it reads there
		}
	}
	return found, err
}

// readFailed logs unreadable bytes, once for each error, and returns the error code for the client.
func (k *connection) readFailed(c stage.Context, p *session.Partition, err error) message.Code {
	if errors.Is(err, logview.ErrOffsetOutOfRange) {
		if k.hasTier(c, p.Metadata.ID) {
			return message.NotLeaderOrFollower // every client tries again, and the next view knows more
		}
		return message.OffsetOutOfRange
	}
	if errors.Is(err, fs.ErrClosed) {
		return message.KafkaStorageError // the view is older than a compaction, and clients try again
	}
	if why := err.Error(); k.fetchState.lastDamage != why {
		k.fetchState.lastDamage = why
		c.Log().Error("fetch: the log cannot be read", "partition", p.Metadata.ID, "offset", p.Offset, "client", k.clientID, "err", err)
	}
	if damage := (*logview.Damaged)(nil); errors.As(err, &damage) {
		c.Send(message.PartitionAt(k.opts.Node, p.Metadata.ID), damage)
		return message.CorruptMessage
	}
	return message.KafkaStorageError
}
