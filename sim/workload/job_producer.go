package workload

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// jobProducer writes jobs with keys, priorities, delays and lives to the queue, in transactions if
// its Spec has a version of them. It sends no batch twice.
type jobProducer struct {
	transactor
	queue  *check.Queue
	done   bool // it has written jobs since the faults were over
	poison int  // how many poison jobs it has written
}

func newJobProducer(w World, h *check.History, s Spec) *jobProducer {
	c := &jobProducer{queue: h.Queue, transactor: transactor{id: s.Name, chainClient: chainClient{connection: newConnection(w, h, s.Name), spec: s,
		leaders: map[chainPartition]message.NodeID{}, coordinators: map[string]message.NodeID{}}}}
	c.start = func() { sendRequest(&c.chainClient, c.anyNode(), metadataRequest(), c.begin) }
	return c
}

// Start is part of Client.
func (c *jobProducer) Start() { c.later(c.pace(c.spec.PaceMillis), c.start) }

// Waiting is part of Client.
func (c *jobProducer) Waiting() string {
	if c.done {
		return ""
	}
	return c.name + " has written no jobs"
}

func (c *jobProducer) begin(r *kmsg.MetadataResponse) {
	c.noteLeaders(r)
	if c.spec.Version == 0 {
		c.writeNext()
		return
	}
	c.findCoordinators(map[string]int8{c.id: 1}, func() { c.initProducerID(c.writeNext) })
}

// writeNext writes a batch to one of the partitions.
func (c *jobProducer) writeNext() {
	p := c.queue.Topic.Partitions[c.chance.IntN(len(c.queue.Topic.Partitions))]
	to, last := chainPartition{p.Topic.Name, p.Index}, c.healing
	if c.leaders[to] == 0 {
		c.restart()
		return
	}
	jobs, batch := c.buildJobs(p, to)
	next := func() {
		c.done = last
		if !last {
			c.schedule(c.spec.PaceMillis, c.writeNext)
		}
	}
	if c.spec.Version == 0 {
		c.writeAlone(p, to, jobs, batch, next)
		return
	}
	c.addPartitions([]chainPartition{to}, func() {
		c.write(to, jobs, batch, func() {
			c.schedule(c.spec.PaceMillis, func() { c.finish(jobs, last || !c.oneIn(3), next) })
		})
	})
}

// write sends a batch, and records the offsets of its jobs. Outside of a transaction it names the
// topic by its id, since another one may have the name by now.
func (c *jobProducer) write(to chainPartition, jobs []*check.Job, batch record.Batch, then func()) {
	req := c.produceRequest(to, batch)
	if c.spec.Version == 0 {
		req.Version = 13
		req.Topics[0].TopicID = jobs[0].Partition.Topic.ID
	} else {
		req.TransactionID = &c.id
	}
	if c.isVersion2() {
		req.Version = 12
	}
	sendRequest(&c.chainClient, c.connectionTo(c.leaders[to]), req, func(r *kmsg.ProduceResponse) {
		c.handleCode(produceCode(r), func() { c.write(to, jobs, batch, then) }, func() {
			at := r.Topics[0].Partitions[0]
			if at.LogAppendTime < 0 {
				at.LogAppendTime = batch.MaxTimestamp()
			}
			c.queue.Written(jobs, at.BaseOffset, at.LogAppendTime)
			then()
		})
	})
}

// writeAlone writes a batch outside of a transaction.
func (c *jobProducer) writeAlone(p *check.Partition, to chainPartition, jobs []*check.Job, batch record.Batch, then func()) {
	node := c.leaders[to]
	leadership := c.queue.LeadershipOf(node, p)
	c.write(to, jobs, batch, func() {
		if leadership != c.queue.LeadershipOf(node, p) {
			leadership = check.Leadership{}
		}
		c.queue.Acked(jobs, leadership)
		then()
	})
}

func (c *jobProducer) finish(jobs []*check.Job, commit bool, then func()) {
	if commit {
		c.queue.CommitRequested(jobs)
	}
	c.endTxn(commit, func() {
		if commit {
			c.queue.Acked(jobs, check.Leadership{})
		}
		then()
	})
}

func (c *jobProducer) buildJobs(p *check.Partition, to chainPartition) (jobs []*check.Job, batch record.Batch) {
	b, count := record.NewBuilder(0), 1+c.chance.IntN(c.spec.Records)
	b.Codec = record.Codec(c.spec.Codec)
	if c.spec.Version > 0 {
		b.Flags = record.Transactional
		b.ProducerID = c.producer
		b.ProducerEpoch = c.epoch
		b.BaseSequence = c.sequences[to]
		c.sequences[to] += int32(count)
	}
	for range count {
		j, headers := c.queue.NewJob(p), []record.Header(nil)
		j.Transactional = c.spec.Version > 0
		if c.chance.IntN(count) < markedJobs {
			headers = c.drawMarks(j)
		}
		if p.Topic.Compacted && j.Key == nil {
			j.Key = []byte{byte('a' + c.chance.IntN(4*jobKeys))}
		}
		j.Poison = c.poison < c.spec.Poison && c.oneIn(5*c.spec.Records)
		if j.Poison {
			c.poison++
		}
		j.Headers = len(headers)
		b.Add(c.world.Millis(), j.Key, j.Value(), headers...)
		jobs = append(jobs, j)
	}
	batch, err := b.Build(nil)
	if err != nil {
		panic("workload: " + err.Error())
	}
	c.world.Note("%s writes the jobs %d to %d to %s", c.name, jobs[0].Number, jobs[count-1].Number, p)
	return jobs, batch
}

const (
	// markedJobs is how many jobs of a large batch have a key or headers, on average. Each of them
	// may take a fetch of its own.
	markedJobs = 6
	// jobKeys is the number of keys.
	jobKeys = 5
	// JobDelayMaxMillis is the longest delay of a job that is meant to run.
	JobDelayMaxMillis = 1000
)

// drawMarks gives a job its key, and returns its headers. A few of them are malformed.
func (c *jobProducer) drawMarks(j *check.Job) (headers []record.Header) {
	number := func(name string, value int64) int64 {
		text := strconv.FormatInt(value, 10)
		if c.oneIn(20) {
			value, text = check.Absent, "soon"
		}
		headers = append(headers, record.Header{Key: []byte(name), Value: []byte(text)})
		return value
	}
	if c.oneIn(2) {
		j.Key = []byte{byte('a' + c.chance.IntN(jobKeys))}
	}
	if c.oneIn(2) {
		j.Priority = number(protocol.PriorityHeader, []int64{0, 4, 9, protocol.PriorityMax}[c.chance.IntN(4)])
	}
	if c.oneIn(5) {
		j.TTLMillis = number(protocol.TTLHeader, c.chance.Int64N(JobDelayMaxMillis))
	}
	return append(headers, c.drawTimes(j)...)
}
