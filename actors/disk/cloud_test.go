package disk

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// scale divides all sizes, so that a cloud's disk at its limit takes little CPU time. Times and
// counts are the real ones.
const (
	scale       = 16
	recordBytes = 1024 / scale
)

// limits are a disk's budgets before they are scaled.
type limits struct {
	operations, mib float64
	latency, burst  time.Duration
}

// records returns the most records that the disk can write in a second.
func (l limits) records() int { return int(l.mib * 1024) }

// cloud is a disk actor on a disk with budgets, and its producers.
type cloud struct {
	t     *testing.T
	world *stage.Scheduler
	stage *stage.Simulated
	disk  *vfs.MemoryFS
	files vfs.FS
	// bytes is the content of all batches.
	bytes     []byte
	producers []*producer
}

func newCloud(t *testing.T, l limits) *cloud {
	c := &cloud{t: t, world: stage.NewScheduler(1, time.Unix(1000, 0)), bytes: make([]byte, 1<<20)}
	c.disk = vfs.Memory(vfs.MemoryOptions{Now: c.world.Now,
		Latency: func(vfs.Op, string, int) time.Duration { return time.Microsecond }})
	c.files = vfs.Cached(c.disk, 10_000)
	c.stage = stage.NewSimulated(c.world, stage.Options{Node: 1, FS: c.files}, 1)
	c.stage.SetDelay(c.disk.TakeDelay)
	c.setLimits(l)
	c.stage.Spawn(message.DiskAt(1), New(Options{FileBytes: 64 << 20 / scale, Files: 6, RoundBytes: 8 << 20 / scale,
		BulkBytes: 256 << 10 / scale, NoZerosAhead: true,
		Tails: vfs.TailOptions{Bytes: 128 << 20 / scale, ChunkBytes: 16 << 10 / scale}}))
	t.Cleanup(c.stage.Close)
	return c
}

func (c *cloud) setLimits(l limits) {
	c.disk.SetBudget(vfs.Budget{Operations: l.operations, Bytes: l.mib * (1 << 20) / scale,
		OperationBytes: 256 << 10 / scale, Latency: l.latency, Burst: l.burst, Wait: c.stage.Queue})
}

// writeBackAll stands for the kernel, which writes all dirty pages every 30 s.
func (c *cloud) writeBackAll() {
	c.world.After(30*time.Second, func() {
		for _, p := range c.producers {
			for _, log := range p.logs {
				file, err := c.disk.Open(log.file.Path())
				if err != nil || errors.Join(vfs.WriteBack(file, 0), file.Close()) != nil {
					c.t.Fatalf("%s cannot be written back", log.file.Path())
				}
			}
		}
		c.disk.TakeDelay()
		c.writeBackAll()
	})
}

// metadataAt is what the broker actor publishes.
type metadataAt message.Level

func (m metadataAt) Level() message.Level { return message.Level(m) }

func (c *cloud) setLevel(level message.Level) {
	c.stage.Spawn(message.BrokerAt(1), func() stage.Actor {
		return stage.ActorFunc(func(at stage.Context) { at.Publish(metadataAt(level)) })
	})
}

// run lets the load settle, and then measures it.
func (c *cloud) run(settle, measure time.Duration) {
	c.world.RunFor(settle)
	for _, p := range c.producers {
		p.waits = nil
		p.acked = 0
		p.measured = measure
	}
	c.world.RunFor(measure)
}

// load describes a producer as Kafka's: a request has one batch for each partition with records.
type load struct {
	partitions int
	// rate is in records a second, and batch is the most records of a batch.
	rate, batch int
	// inFlight is the most requests without a response.
	inFlight int
}

const (
	linger = 5 * time.Millisecond
	// bufferRecords is the most records that a producer holds.
	bufferRecords = 64 << 10
)

// producer writes one topic, and stands for its replicas too.
type producer struct {
	load
	cloud *cloud
	logs  []*cloudLog
	began time.Time
	// sent and done count the records that were sent and acknowledged.
	sent, done int
	requests   []*request

	measured time.Duration
	acked    int
	// waits has for how long the first record of each request has waited.
	waits []time.Duration
}

type request struct {
	due              time.Time
	records, missing int
}

type cloudLog struct {
	id        message.PartitionID
	file      vfs.File
	tail      vfs.TailWriter
	end, size int64
	// requests has the request of each commit without an answer.
	requests []*request
}

func (c *cloud) produce(l load) *producer {
	p := &producer{load: l, cloud: c, began: c.world.Now()}
	c.producers = append(c.producers, p)
	for i := range l.partitions {
		log := &cloudLog{id: message.PartitionID{Topic: message.TopicID{7, byte(len(c.producers))}, Index: int32(i)}}
		var err error
		log.file, err = c.files.Create(fmt.Sprint("log", len(c.producers), "-", i))
		if err != nil {
			c.t.Fatal(err)
		}
		p.logs = append(p.logs, log)
		c.stage.Spawn(message.PartitionAt(1, log.id), func() stage.Actor {
			return stage.ActorFunc(func(at stage.Context) { p.receive(log, at.Message()) })
		})
	}
	c.world.After(linger, p.tick)
	return p
}

func (p *producer) tick() {
	for now := p.cloud.world.Now(); len(p.requests) < p.inFlight; {
		due := int(now.Sub(p.began).Seconds()*float64(p.rate)) - p.sent
		records := min(due, p.batch*p.partitions, bufferRecords-(p.sent-p.done))
		if records <= 0 {
			break
		}
		p.send(records)
	}
	p.cloud.world.After(linger, p.tick)
}

func (p *producer) send(records int) {
	c := p.cloud
	r := &request{records: records, missing: min(records, p.partitions),
		due: p.began.Add(time.Duration(p.sent+1) * time.Second / time.Duration(p.rate))}
	p.requests = append(p.requests, r)
	for i := range r.missing {
		log, n := p.logs[(p.sent+i)%p.partitions], (records-i+p.partitions-1)/p.partitions
		batch := c.bytes[:n*recordBytes]
		if !log.tail.Append(log.file, batch, log.size, c.world.Now()) {
			if _, err := log.file.WriteAt(batch, log.size); err != nil {
				c.t.Fatal(err)
			}
		}
		c.stage.Send(message.DiskAt(1), &message.Commit{Partition: log.id, Incarnation: 1, BaseOffset: log.end,
			LogEnd: log.end + int64(n), Batch: batch, Files: []logsync.Syncer{logFile{log.file}}})
		log.end += int64(n)
		log.size += int64(len(batch))
		log.requests = append(log.requests, r)
	}
	c.disk.TakeDelay() // the replicas' time is not the disk actor's
	p.sent += records
}

func (p *producer) receive(log *cloudLog, m any) {
	if m, ok := m.(*message.Synced); ok {
		for _, r := range log.requests[:m.Commits] {
			r.missing--
		}
		log.requests = log.requests[m.Commits:]
	}
	for len(p.requests) > 0 && p.requests[0].missing == 0 {
		r := p.requests[0]
		p.requests = p.requests[1:]
		p.done += r.records
		p.acked += r.records
		p.waits = append(p.waits, p.cloud.world.Now().Sub(r.due))
	}
}

// delivered returns the records that were acknowledged in a second.
func (p *producer) delivered() int { return int(float64(p.acked) / p.measured.Seconds()) }

func (p *producer) percentile(n int) time.Duration {
	if len(p.waits) == 0 {
		return p.measured
	}
	slices.Sort(p.waits)
	return p.waits[(len(p.waits)-1)*n/100].Round(100 * time.Microsecond)
}

func (p *producer) String() string {
	return fmt.Sprintf("%d of %d records a second, p50 %v, p99 %v", p.delivered(), p.rate, p.percentile(50), p.percentile(99))
}
