package partition

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// publish publishes a new view and notifies the connections that wait for it.
func (p *Partition) publish(c stage.Context) {
	p.publishBounds(c)
	p.notifyWatchers(c)
}

// publishBounds publishes a view with the present bounds. A leader publishes none before it knows
// its high watermark.
func (p *Partition) publishBounds(c stage.Context) {
	if p.replica.HighWatermark() < 0 && p.replica.Leads() {
		return
	}
	leadership := p.replica.Leadership()
	cut, stableCut := p.readableEnds()
	committed := max(min(p.replica.HighWatermark(), cut), p.log.Start())
	// The first records of a transaction may be deleted.
	stable := max(min(p.producers.LastStableOffset(committed), stableCut), p.log.Start())
	p.published = logview.Bounds{LogStart: p.log.Start(), HighWatermark: committed, LastStableOffset: stable, LogEnd: p.log.End(),
		Leader: leadership.Leader, LeaderEpoch: leadership.LeaderEpoch, IsLeader: p.replica.Leads(),
		Resigned: p.replica.Resigned()}
	p.repairs.describe(&p.published, leadership, p.damagedFollowers)
	p.published.SyncedEnd = p.replica.SyncedEnd()
	p.published.Tier = leadership.Tier
	p.published.AtCut = committed >= cut
	// An emptied log may have a new start that is not synced yet.
	if p.phase == truncating || p.truncation.Fully && p.published.SyncedEnd < p.log.Start() {
		p.published.SyncedEnd = min(p.published.SyncedEnd, p.truncation.keptEnd)
	}
	p.viewPublished = true
	p.publishView(c)
	p.tiers.checkSoon(c, p.tierLog())
}

// publishSynced publishes a sync of records that were committed before it.
func (p *Partition) publishSynced(c stage.Context) {
	if p.viewPublished && p.published.SyncedEnd < min(p.carried.committed, p.replica.SyncedEnd()) {
		p.published.SyncedEnd = min(p.replica.SyncedEnd(), p.published.LogEnd)
		p.publishView(c)
	}
}

// publishView publishes the log as it is now, with the last bounds.
func (p *Partition) publishView(c stage.Context) {
	view := p.log.View(p.published)
	p.published.LogStart = view.Bounds().LogStart // with any other, each WatchLog would return at once
	c.Publish(view)
}

// watchLog answers at once if the view differs from the one that the connection knows, else when it
// changes.
func (p *Partition) watchLog(c stage.Context, from stage.Caller, m *message.WatchLog) {
	if p.viewPublished && (m.HighWatermark != p.published.HighWatermark || m.LogStart != p.published.LogStart || m.LeaderEpoch != p.published.LeaderEpoch) {
		c.Answer(from, &message.LogChanged{})
		return
	}
	p.watchers.release(c, from.Address) // its earlier request has timed out
	p.watchers.add(from)
}

// unwatchLog removes a connection that no longer waits.
func (p *Partition) unwatchLog(c stage.Context, connection message.Address) {
	p.watchers.release(c, connection)
	p.waitingRequests = slices.DeleteFunc(p.waitingRequests, func(r request) bool {
		_, watches := r.message.(*message.WatchLog)
		watches = watches && r.from.Address == connection
		if watches {
			c.Answer(r.from, logChanged)
		}
		return watches
	})
}

// describeProducers answers with the state of all idempotent producers.
func (p *Partition) describeProducers(c stage.Context, from stage.Caller) {
	if !p.replica.Leads() {
		c.Answer(from, &message.ProducersDescribed{Code: message.NotLeaderOrFollower})
		return
	}
	c.Answer(from, &message.ProducersDescribed{Producers: p.producers.Describe()})
}
