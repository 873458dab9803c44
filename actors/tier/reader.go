package tier

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/tier/reading"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// downloadCost is the time that the simulator lets a download take.
const downloadCost = 10 * time.Millisecond

// Reader answers message.ReadRemote and message.SearchRemote, as package reading decides.
type Reader struct {
	store   logview.Store
	static  setting.Values
	machine *reading.Machine
	// rate is the limit on downloads in image.
	rate   int64
	image  *image.Image
	paused bool // a resumeDownloads is scheduled
	stats  ReaderStats
}

type resumeDownloads struct{}

// NewReader returns the actor for message.RemoteReaderAt. static is the node's configuration.
func NewReader(store logview.Store, static setting.Values, cacheBytes int64) *Reader {
	return &Reader{store: store, static: static, machine: reading.New(cacheBytes), image: image.Empty()}
}

// Receive implements stage.Actor.
func (r *Reader) Receive(c stage.Context) {
	if img := publishedImage(c); img != nil {
		r.machine.Image = img
		r.machine.IsOutdated = img.Outdated(c.Now())
	}
	switch m := c.Message().(type) {
	case *stage.Started, *stage.Stopping:
		return
	case *message.ReadRemote:
		r.machine.Read(c.Now(), c.Caller(), m)
	case *message.SearchRemote:
		r.machine.Search(c.Now(), c.Caller(), m)
	case *reading.Download:
		r.machine.Finish(c.Now(), m)
	case *recheckDamage:
		r.recheck(c, m)
	case *probeOffset:
		r.probe(c, m)
	case *resumeDownloads:
		r.paused = false
	default:
		c.Unhandled()
		return
	}
	effects := r.machine.Flush(c.Now(), r.currentRate(c))
	if _, isRead := c.Message().(*message.ReadRemote); isRead {
		r.stats.countRead(effects)
	}
	r.applyEffects(c, effects)
	r.stats.CacheBytes = r.machine.Bytes()
	c.Publish(r.stats)
}

func (r *Reader) currentRate(c stage.Context) int64 {
	if img := publishedImage(c); img != nil && img != r.image {
		r.image = img
		r.rate = 0
	}
	if r.rate == 0 {
		r.rate = r.image.Layers(c.Self().Node, r.static).Number("remote.log.manager.fetch.max.bytes.per.second")
	}
	return r.rate
}

func (r *Reader) applyEffects(c stage.Context, e reading.Effects) {
	for _, d := range e.Damage {
		c.Log().Error("records in the object store cannot be read", "partition", d.Partition, "err", d.Err)
		r.addDamage(c, d)
	}
	for _, a := range e.Answers {
		switch to := a.To.(type) {
		case *recheckDamage:
			r.rechecked(c, to, a.Message.(*message.RemoteRead))
		case stage.Caller:
			c.Answer(to, a.Message)
		}
	}
	store := r.store
	for _, d := range e.Start {
		c.Offload(downloadCost, func() any {
			d.Run(store)
			return d
		})
	}
	if e.Pause > 0 && !r.paused {
		r.paused = true
		c.After(e.Pause, &resumeDownloads{})
	}
}
