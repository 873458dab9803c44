package partition

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A follower that starts where the tier ends is in sync within a moment. If its topic is a stream,
// it first lets that copy the index of the earlier records. It could otherwise become the leader,
// or the only replica, and would serve no NATS client until it has downloaded them all.

func (p *Partition) mayLackStreamIndex(c stage.Context) bool {
	l, start := p.replica.Leadership(), p.log.Start()
	return l.Tier.HasRecords() && l.Config.IsStream() && start > l.Tier.Start && start == p.log.End() &&
		start != p.fetcher.indexAwaitedAt && !slices.Contains(l.ISR, c.Self().Node)
}

// awaitStreamIndex asks once. Without an answer, the follower goes on as after a failed fetch.
func (p *Partition) awaitStreamIndex(c stage.Context) {
	p.fetcher.indexAwaitedAt = p.log.Start()
	p.fetcher.request = c.Ask(message.StreamAt(c.Self().Node, p.carried.ID), &message.AwaitStreamIndex{LogStart: p.log.Start()}, fetchTimeout)
	p.fetcher.indexRequest = p.fetcher.request
}

// awaitsStreamIndex reports whether the stream copies its index, for which it needs the log's view.
func (p *Partition) awaitsStreamIndex() bool {
	return p.fetcher.request != 0 && p.fetcher.request == p.fetcher.indexRequest
}

func (p *Partition) streamIndexAwaited(c stage.Context) {
	if c.Answers() == p.fetcher.request {
		p.fetcher.request = 0
		p.fetch(c)
	}
}
