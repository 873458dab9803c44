package tier

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/tier/garbage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const (
	// collectorPoll is how often the collector looks at the image, unless its interval is less.
	collectorPoll = 2 * time.Second
	// collectorJobs is how many requests the collector has open at the store.
	collectorJobs = 4
	// collectorJobCost is the time that the simulator lets a job take.
	collectorJobCost = 5 * time.Millisecond
	// collectorFailures is the number of errors after which a pass starts no further job.
	collectorFailures       = 8
	collectorBarrierTimeout = 10 * time.Second
)

// Collector deletes the objects that package garbage finds. It works only on the node that leads
// the metadata quorum. Safety does not depend on that, because garbage stays garbage.
type Collector struct {
	store  logview.Store
	static setting.Values
	ledger *garbage.Ledger // nil while another node leads
	pins   pinSet          // as last read
	pass   *collectorPass  // nil between passes
	stats  CollectorStats
}

// collectorPass runs the jobs of one step after the other.
type collectorPass struct {
	// waiting are the step's jobs that have not begun; the last is next.
	waiting []collectorJob
	running int
	// next begins the following step when all jobs have succeeded; nil: the pass is complete then.
	next   func(stage.Context)
	errors []error
	image  *image.Image // the first after the read barrier
	held   bool
	// damage is the first that was found. It stops only the sweeps that it concerns.
	damage error
	// probes counts the offsets that the reader was asked to try.
	probes int
	// deleted and forgotten count objects for the log, and firstForgotten is the least name.
	deleted, forgotten int
	firstForgotten     string
}

// collectorJob is work for the store. It runs off the actor, and returns one of the results in
// collector_jobs.go or an error.
type collectorJob func(logview.Store) any

type pollImage struct{}

// NewCollector returns the actor for message.CollectorAt. static is the node's configuration.
func NewCollector(store logview.Store, static setting.Values) *Collector {
	return &Collector{store: store, static: static}
}

// Receive implements stage.Actor.
func (k *Collector) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started, *pollImage:
		k.poll(c)
	case *stage.Stopping:
	case *message.ReadBarrierReached:
		k.pass.image = publishedImage(c)
		k.finishJob(c)
	case *stage.TimedOut, *stage.Down:
		k.pass.errors = append(k.pass.errors, errNotConfirmed)
		k.finishJob(c)
	case *jobDone:
		if k.pass != nil && m.pass == k.pass { // a restarted actor has no use for an older result
			k.applyResult(c, m.result)
			k.finishJob(c)
		}
	default:
		c.Unhandled()
	}
}

var errNotConfirmed = errors.New("the metadata quorum has not confirmed this node's metadata")

func publishedImage(c stage.Context) *image.Image {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	return img
}

func (k *Collector) poll(c stage.Context) {
	img := publishedImage(c)
	if img == nil {
		img = image.Empty() // it has no leader
	}
	interval := img.Layers(c.Self().Node, k.static).Millis("remote.storage.collect.interval.ms")
	c.After(min(interval, collectorPoll), &pollImage{})
	switch {
	case k.pass != nil:
	case img.Leader != c.Self().Node:
		k.ledger = nil
		k.pins = nil
	case k.ledger == nil:
		k.ledger = garbage.NewLedger(img, c.Now())
	default:
		if prefixes, begins := k.ledger.Begin(img, interval, c.Now()); begins {
			k.pass = &collectorPass{waiting: []collectorJob{surveyJob(prefixes, k.pins)}, next: k.askBarrier}
			k.runJobs(c)
		}
	}
}

func (k *Collector) askBarrier(c stage.Context) {
	c.Ask(message.ControllerAt(c.Self().Node), &message.ReadBarrier{}, collectorBarrierTimeout)
	k.pass.running++
	k.pass.next = k.checkBackups
}

func (k *Collector) checkBackups(stage.Context) {
	if k.pass.image == nil {
		k.pass.errors = append(k.pass.errors, errNotConfirmed)
		return
	}
	k.pass.waiting = append(k.pass.waiting, backupsJob(k.pins))
}

func (k *Collector) markTiers(c stage.Context, found *backupsRead) {
	p := k.pass
	held, abandoned := k.ledger.Held(found.holds, c.Now())
	for _, name := range abandoned {
		p.waiting = append(p.waiting, deleteHoldJob(name))
	}
	both := maps.Clone(k.pins)
	maps.Copy(both, found.pins)
	k.pins = found.pins
	p.held = held
	if held {
		return
	}
	var pinned []logview.Tier
	for _, name := range slices.Sorted(maps.Keys(both)) {
		pinned = append(pinned, both[name].tiers...)
	}
	for _, t := range k.ledger.Confirmed(p.image, pinned) {
		p.waiting = append(p.waiting, markJob(t))
	}
	p.next = k.sweepPartitions
}

func (k *Collector) sweepPartitions(stage.Context) {
	for _, s := range k.ledger.Sweeps() {
		k.pass.waiting = append(k.pass.waiting, sweepJob(s))
	}
}

func (k *Collector) applyResult(c stage.Context, result any) {
	p := k.pass
	switch r := result.(type) {
	case error:
		p.errors = append(p.errors, r)
	case *surveyed:
		k.pins = r.pins
		k.ledger.Listed(r.counts)
	case *backupsRead:
		k.markTiers(c, r)
	case *tierMarked:
		k.ledger.Marked(r.tier, r.marks)
	case *damageFound:
		p.damage = cmp.Or(p.damage, r.err)
		if d, ok := errors.AsType[*remote.Damaged](r.err); ok {
			n, _ := remote.ParseName(d.Object) // the reader ignores an unknown partition
			p.probe(c, n.Partition, min(n.Base, d.Next-1))
		}
		if r.tier != nil && !k.ledger.Unreadable(*r.tier) {
			p.errors = append(p.errors, r.err)
		}
	case *partitionSwept:
		p.countForgotten(r.found.Forgotten)
		for _, n := range r.found.Missing {
			p.probe(c, r.partition, n.Base)
		}
		for _, n := range k.ledger.Swept(r.partition, r.found, c.Now()) {
			p.waiting = append(p.waiting, deleteJob(n))
		}
	case remote.Name:
		p.deleted++
		k.stats.Deleted++
		c.Publish(k.stats)
		k.ledger.Deleted(r)
	}
}

// probe has the reader try an offset, which makes a finding of its damage before a client meets it.
func (p *collectorPass) probe(c stage.Context, id message.PartitionID, offset int64) {
	if p.probes < damagedMax {
		p.probes++
		c.Send(message.RemoteReaderAt(c.Self().Node), &probeOffset{id, offset})
	}
}

func (p *collectorPass) countForgotten(names []remote.Name) {
	p.forgotten += len(names)
	for _, n := range names {
		if name := n.String(); p.firstForgotten == "" || name < p.firstForgotten {
			p.firstForgotten = name
		}
	}
}

func (k *Collector) finishJob(c stage.Context) {
	k.pass.running--
	k.runJobs(c)
}

// runJobs starts jobs, or the next step, or ends the pass.
func (k *Collector) runJobs(c stage.Context) {
	p, store := k.pass, k.store
	for p.running < collectorJobs && len(p.waiting) > 0 && len(p.errors) < collectorFailures {
		job := p.waiting[len(p.waiting)-1]
		p.waiting = p.waiting[:len(p.waiting)-1]
		p.running++
		done := &jobDone{pass: p}
		c.Offload(collectorJobCost, func() any {
			done.result = job(store)
			return done
		})
	}
	switch step := p.next; {
	case p.running > 0:
	case step != nil && len(p.errors) == 0:
		p.next = nil
		step(c)
		k.runJobs(c)
	default:
		k.endPass(c)
	}
}

func (k *Collector) endPass(c stage.Context) {
	p := k.pass
	k.pass = nil
	k.ledger.End(len(p.errors) == 0 && !p.held, c.Now())
	if p.deleted > 0 {
		c.Log().Info("unused objects were deleted from the object store", "objects", p.deleted)
	}
	if p.forgotten > 0 {
		c.Log().Warn("objects are kept that may have records which the cluster has lost", "objects", p.forgotten, "first", p.firstForgotten)
	}
	if err := cmp.Or(append(p.errors, p.damage)...); err != nil {
		c.Log().Warn("unused objects cannot be deleted from the object store", "err", err)
	}
}
