package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/share/permit"
	"github.com/troupe-broker/troupe/actors/stage"
)

// group is one share group in the partition.
type group struct {
	name     string
	settings setting.Share
	permit   permit.Permit
	// claimFacts were noted at the last request for a removal.
	claimFacts claimFacts
	// state is nil until the group's first fetch has found its start offset.
	state *delivery.Queue
	// usedAt is when a request last named the group. The log is not read for it before the first.
	usedAt time.Time
	// fetched: a member has sent one of those requests.
	fetched      bool
	registration registration
	// firstEnd is the high watermark at the first fetch without state; -1 before it.
	firstEnd int64
	// seeking: the start offset is being searched.
	seeking bool

	// indexing: a part of the log is being read for the index.
	indexing bool
	// caughtUp: the last of those parts has reached what the group could read when it began.
	caughtUp bool
	// downloading: the next records to deliver are being read from the object store.
	downloading bool
	// problem is why the last read has failed, and retryAt the earliest time of the next.
	problem message.Problem
	retryAt time.Time
	// lostLoggedAt is when deleted records were last logged, and lostLogged their total then.
	lostLoggedAt time.Time
	lostLogged   int64

	trials    trials
	keepAlive keepAlive

	watchers watchers
	letters  letters
}

func (g *group) configure(p *partition) {
	s, rights := permit.Settings(p.image, p.layers, g.name, p.topicName())
	g.permit = rights
	g.caughtUp = g.caughtUp && s.Index == g.settings.Index
	g.settings = s
	if g.state != nil {
		g.state.Configure(s)
	}
}

// setState installs a state; nil deletes it. Work for the earlier one notices that and ends.
func (g *group) setState(state *delivery.Queue) {
	g.state = state
	g.firstEnd = -1
	g.caughtUp = false
	g.problem = message.Problem{}
	if state != nil {
		state.Configure(g.settings)
		g.lostLogged = state.Deleted()
	}
}

func (g *group) isDirty() bool { return g.state != nil && g.state.Dirty() }

// unusedTimeout is how long a group without state is kept for its next request.
const unusedTimeout = 10 * time.Second

// isUnused reports whether a group without state can be forgotten.
func (g *group) isUnused(now time.Time) bool {
	return g.state == nil && !g.seeking && !g.registration.asking && len(g.watchers.list) == 0 && now.Sub(g.usedAt) >= unusedTimeout
}

// limit returns the offset up to which the group may read.
func (g *group) limit(p *partition) int64 {
	if g.settings.Index.ReadCommitted {
		return p.view.Bounds().LastStableOffset
	}
	return p.view.Bounds().HighWatermark
}

// lostLogInterval is the least time between two log lines about a group's deleted records.
const lostLogInterval = time.Minute

// advanceTime ends what is due, and gives up the records that the log no longer has.
func (g *group) advanceTime(c stage.Context, p *partition) {
	if g.state == nil {
		return
	}
	now := c.Now()
	g.state.Advance(now.UnixMilli())
	if p.view == nil {
		return
	}
	g.state.DropBelow(now.UnixMilli(), p.view.Bounds().Start())
	if lost := g.state.Deleted() - g.lostLogged; lost > 0 && now.Sub(g.lostLoggedAt) >= lostLogInterval {
		g.lostLogged += lost
		g.lostLoggedAt = now
		c.Log().Warn("records were deleted before the share group had finished them", "group", g.name, "topic", p.topicName(),
			"partition", p.id.Index, "records", lost)
	}
}

// lacksIndexBelow reports whether records below an offset are still to be indexed.
func (g *group) lacksIndexBelow(offset int64) bool {
	return g.state.Unindexed() < offset && g.state.WantsRecords()
}

// indexPart is a part of the log as the index takes it.
type indexPart struct {
	delivery.Scanned
	gaps []delivery.Gap
}

// recipient returns the zero value for a compacted topic. A redriven job replaces the records of
// its key there, so no group may skip it.
func (p *partition) recipient(group string) delivery.Recipient {
	if p.isCompacted {
		return delivery.Recipient{}
	}
	return delivery.Recipient{Topic: p.topicName(), Group: group}
}

// index reads the next part of the log into the index, if that is wanted.
func (g *group) index(c stage.Context, r *reader) {
	if g.state == nil || g.usedAt.IsZero() || g.indexing || r.view == nil || c.Now().Before(g.retryAt) {
		return
	}
	state, rules, now, limit := g.state, g.settings.Index, c.Now().UnixMilli(), g.limit(r.partition)
	state.NoteFirstEnd(r.view.Bounds().HighWatermark)
	if !g.lacksIndexBelow(limit) {
		g.caughtUp = true
		return
	}
	from := state.Unindexed()
	g.indexing = true
	headersSuffice := !delivery.DecodesRecords(rules)
	recipient := r.recipient(g.name)
	r.read(c, span{offset: from, limit: limit, withAborted: rules.ReadCommitted, headersSuffice: headersSuffice},
		func(part delivery.Batches) any {
			part.For = recipient
			scanned := delivery.Scan(part, rules, now)
			return indexPart{scanned, delivery.FindGaps(part, from, scanned.Next)}
		},
		func(c stage.Context, value any, p message.Problem) {
			g.indexing = false
			// After a change of the settings the index begins anew, below this part.
			if g.state != state || g.settings.Index != rules || state.Unindexed() < from || !g.readSucceeded(c, r.partition, p) {
				return
			}
			part := value.(indexPart)
			state.DropGaps(c.Now().UnixMilli(), part.gaps)
			state.Index(c.Now().UnixMilli(), part.Scanned)
			g.caughtUp = part.Next >= limit
		})
}

// readSucceeded notes the outcome of a read. A failure is logged once, and the next read waits.
func (g *group) readSucceeded(c stage.Context, at *partition, p message.Problem) bool {
	// A partition that stops withdraws its view and closes the files, also during a read.
	isClosed := p.Code == message.KafkaStorageError && c.Published(message.PartitionAt(c.Self().Node, at.id)) == nil
	if p.Message != "" && p != g.problem && !isClosed {
		c.Log().Error("share group: the log cannot be read", "group", g.name, "topic", at.topicName(), "partition", at.id.Index, "err", p.Message)
	}
	g.problem = p
	if p.Code != message.OK {
		g.retryAt = c.Now().Add(retryDelay)
	}
	return p.Code == message.OK
}

// download reads the next records to deliver from the object store.
func (g *group) download(c stage.Context, r *reader, offset int64) {
	if g.downloading || c.Now().Before(g.retryAt) {
		return
	}
	g.downloading = true
	r.download(c, offset, r.view.Bounds().HighWatermark, func(c stage.Context, m *message.RemoteRead) {
		g.downloading = false
		g.readSucceeded(c, r.partition, message.Problem{Code: m.Code, Message: m.Message})
	})
}

// offersRecords reports whether a watcher should try to acquire.
func (g *group) offersRecords(c stage.Context, r *reader) bool {
	if g.state == nil || r.view == nil || g.settings.Paused || g.downloading || c.Now().Before(g.retryAt) {
		return false
	}
	return g.state.CanAcquire() && (g.caughtUp || !g.settings.Index.Priority || g.state.IndexFull())
}

func (g *group) considerTimes(next *nextTime) {
	if g.state != nil && g.state.Due() != 0 {
		next.consider(time.UnixMilli(min(g.state.Due(), next.at.UnixMilli()+1)))
	}
	if len(g.watchers.list) > 0 {
		next.consider(g.watchers.turnEnd)
		if g.settings.Paused {
			next.consider(next.now.Add(resumeInterval))
		}
	}
	g.trials.considerTimes(next)
	next.consider(g.keepAlive.askAt)
	next.consider(g.retryAt)
	next.consider(g.registration.retryAt)
	next.consider(g.letters.retryAt)
}
