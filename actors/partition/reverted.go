package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// holdsDeletions reports whether a recovery has reverted the topic's settings, and the log is not
// set aside yet. Retention, compaction, DeleteRecords and the leader's log start all wait for that.
func (p *Partition) holdsDeletions() bool {
	return p.replica.Leadership().SetAsideFirst && !p.carried.logSetAside
}

// setLogAside begins the copy if it is due. It reports whether deletions still wait. After an error
// the next call tries again.
func (p *Partition) setLogAside(c stage.Context) (waits bool) {
	switch {
	case !p.holdsDeletions():
	case p.log.Start() == p.log.End():
		p.logSetAside(c)
	default:
		p.setAside.begin(c, p.localLog(), p.log.Start(), true)
	}
	return p.holdsDeletions()
}

// logSetAside ends the wait.
func (p *Partition) logSetAside(c stage.Context) {
	p.carried.logSetAside = true
	c.Send(message.BrokerAt(c.Self().Node), &message.LogSetAside{Partition: p.carried.ID})
}
