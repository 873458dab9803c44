//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const jobTopic, deadJobTopic = "jobs", "dlq.jobs"

// A job's ID modulo jobFates decides what becomes of it.
const (
	jobForTomorrow = iota
	jobRejected
	jobInASecond
	jobAtOnce
	jobFates
)

var jobDelays = [jobFates]time.Duration{jobForTomorrow: 24 * time.Hour, jobInASecond: time.Second, jobAtOnce: 0}

func init() {
	register(kind{name: "queue", title: "Queue with delayed and dead jobs", topics: []string{jobTopic},
		promise: "Each job is done, still delayed or a dead letter. None runs early, or again once it is finished.",
		build:   func(s *site) workload { return &jobQueue{site: s, jobs: deliveries{ledger: s.newLedger()}} }})
}

type jobQueue struct {
	site   *site
	jobs   deliveries
	client *kgo.Client
	// failedAcks counts the acknowledgements that the brokers have not confirmed.
	failedAcks atomic.Int64
	// endWork stops the worker, and abandon its client's requests.
	endWork, abandon context.CancelFunc
	working          sync.WaitGroup
}

func (q *jobQueue) create(ctx context.Context) error {
	_, err := q.site.troupe(ctx, "queue", "create", jobTopic, "--partitions", "2")
	return err
}

func (q *jobQueue) start(context.Context) (err error) {
	var life, work context.Context
	life, q.abandon = context.WithCancel(context.Background())
	work, q.endWork = context.WithCancel(life)
	q.client, err = q.site.client(kgo.WithContext(life), kgo.ShareGroup(jobTopic), kgo.ConsumeTopics(jobTopic),
		kgo.FetchMaxWait(time.Second), kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if slices.ContainsFunc(results, func(r kgo.ShareAckResult) bool { return r.Err != nil }) {
				q.failedAcks.Add(1)
			}
		}))
	if err == nil {
		q.working.Go(func() { q.work(work) })
	}
	return err
}

func (q *jobQueue) work(ctx context.Context) {
	// The client fetches ahead, so it can have asked for a poll's jobs during the poll before.
	for asked := time.Now(); ctx.Err() == nil; {
		polled := time.Now()
		jobs := q.client.PollFetches(ctx).Records()
		began, failed := time.Now(), q.failedAcks.Load()
		for _, job := range jobs {
			q.jobs.take(idOf(job), asked)
			job.Ack(q.handle(job))
		}
		if q.client.FlushAcks(ctx) == nil && q.failedAcks.Load() == failed {
			for _, job := range jobs {
				q.jobs.finish(idOf(job), began)
			}
		}
		asked = polled
		if len(jobs) == 0 && ctx.Err() == nil {
			time.Sleep(pace)
		}
	}
}

func (q *jobQueue) handle(job *kgo.Record) kgo.AckStatus {
	fate := idOf(job) % jobFates
	if early := time.Until(job.Timestamp.Add(jobDelays[fate])); early > time.Millisecond {
		q.jobs.fail(fmt.Errorf("job %d is delivered %v early", idOf(job), early))
	}
	if fate == jobRejected {
		return kgo.AckReject
	}
	return kgo.AckAccept
}

func (q *jobQueue) step(ctx context.Context) error {
	return q.jobs.record(func(id int) error {
		job := numbered(jobTopic, id)
		if delay := jobDelays[id%jobFates]; delay > 0 {
			job.Headers = []kgo.RecordHeader{sdk.Delay(delay)}
		}
		return sendRecord(ctx, q.client, job)
	})
}

func (q *jobQueue) stop() {
	if q.client == nil {
		return
	}
	q.endWork()
	q.working.Wait()
	time.AfterFunc(3*time.Second, q.abandon)
	q.client.Close()
	q.client = nil
}

func (q *jobQueue) check(ctx context.Context) error {
	seen, err := q.jobs.delivered()
	if err != nil {
		return err
	}
	seen = slices.DeleteFunc(seen, func(id int) bool { return id%jobFates == jobRejected })
	dead, deadErr := q.site.read(ctx, deadJobTopic)
	delayed, err := admin.NewClient(q.site.admin).PeekQueue(ctx, jobTopic,
		admin.PeekOptions{State: admin.RecordDelayed, Count: admin.PeekCountMax})
	if err := cmp.Or(deadErr, err); err != nil {
		return err
	}
	for _, id := range idsOf(dead) {
		if id%jobFates != jobRejected {
			return final{fmt.Errorf("the good job %d is dead", id)}
		}
	}
	for _, job := range delayed {
		if job.Record != nil && time.Until(job.Until) > time.Hour && idOf(job.Record)%jobFates == jobForTomorrow {
			seen = append(seen, idOf(job.Record))
		}
	}
	return q.jobs.atLeastOnce(append(seen, idsOf(dead)...))
}

func (q *jobQueue) remove(ctx context.Context) error {
	return cmp.Or(insist(ctx, func() error { return admin.NewClient(q.site.admin).DeleteQueue(ctx, jobTopic) }),
		q.site.deleteTopics(ctx, jobTopic, deadJobTopic))
}

// plantLoss deletes the delayed jobs.
func (q *jobQueue) plantLoss(ctx context.Context) error { return q.site.dropRecords(ctx, jobTopic) }
