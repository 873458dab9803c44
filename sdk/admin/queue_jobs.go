package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// JobID names a record of a queue.
type JobID struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// String returns the ID in the form jobs/0@42.
func (id JobID) String() string { return fmt.Sprintf("%s/%d@%d", id.Topic, id.Partition, id.Offset) }

// ParseJobID reads jobs/0@42. Blanks, slashes or colons may also separate the three parts.
func ParseJobID(s string) (JobID, error) {
	parts := regexp.MustCompile(`^\s*([\w.-]+)(?:[/:]|\s+)(\d+)(?:[/:@]|\s+)(\d+)\s*$`).FindStringSubmatch(s)
	if parts != nil {
		partition, partitionErr := strconv.ParseInt(parts[2], 10, 32)
		offset, offsetErr := strconv.ParseInt(parts[3], 10, 64)
		if partitionErr == nil && offsetErr == nil {
			return JobID{parts[1], int32(partition), offset}, nil
		}
	}
	return JobID{}, fmt.Errorf("%q is not a job ID: write topic, partition and offset, like jobs/0@42", s)
}

// JobOptions are the options of [Client.PurgeQueue], [Client.CancelJob] and [Client.RetryJobs].
type JobOptions struct {
	// Topic limits a purge or a retry to one of the group's topics.
	Topic string
	// Job is the job to cancel. It limits a retry to that job.
	Job *JobID
	// Discard purges or cancels without dead letters.
	Discard bool
	// DryRun counts the jobs, and changes none.
	DryRun bool
	// Preview is the result of a purge's dry run. Jobs that were sent after it are not purged.
	Preview *JobChanges
}

// JobChanges counts the jobs that a call has changed, also if it has failed in some partitions.
type JobChanges struct {
	Jobs int64 `json:"jobs"`
	// InFlight counts the jobs that a purge has left to their workers.
	InFlight int64 `json:"in_flight"`

	// last is the broker's last reply. That to a purge has the offsets at which the purge ends.
	last protocol.QueueChanged
}

// PurgeQueue ends all jobs that no worker has, including delayed ones. They become dead letters if
// the group has a dead-letter topic. Workers can keep running.
func (c *Client) PurgeQueue(ctx context.Context, group string, o JobOptions) (JobChanges, error) {
	return c.changeJobs(ctx, group, protocol.PurgeJobs, o)
}

// CancelJob is [Client.PurgeQueue] for the job in the options. It refuses a job that is finished,
// or that a worker has.
func (c *Client) CancelJob(ctx context.Context, group string, o JobOptions) (JobChanges, error) {
	return c.changeJobs(ctx, group, protocol.CancelJob, o)
}

// RetryJobs ends the backoff of jobs that have failed. It does not shorten a producer's delay.
func (c *Client) RetryJobs(ctx context.Context, group string, o JobOptions) (JobChanges, error) {
	return c.changeJobs(ctx, group, protocol.RetryJobs, o)
}

var errNoQueueChanges = refuse(kerr.UnsupportedVersion, "changing a running queue needs Troupe: this is Kafka")

// changeJobs repeats a request that is unfinished, as long as it makes progress.
func (c *Client) changeJobs(ctx context.Context, group string, action protocol.QueueAction, o JobOptions) (
	sum JobChanges, err error,
) {
	ask := protocol.QueueChange{Group: group, Action: action, Topic: o.Topic, Job: (*protocol.QueuedJob)(o.Job),
		Discard: o.Discard, DryRun: o.DryRun, Ends: cmp.Or(o.Preview, &JobChanges{}).last.Ends}
	for {
		err = untilCoordinated(ctx, func() (err error) {
			sum.last, err = c.requestChange(ctx, ask)
			return err
		})
		sum.Jobs += sum.last.Changed
		sum.InFlight = sum.last.InFlight
		if !errors.Is(err, kerr.RequestTimedOut) || sum.last.Changed == 0 || o.DryRun {
			return sum, err
		}
		ask.Ends = sum.last.Ends
	}
}

func (c *Client) requestChange(ctx context.Context, ask protocol.QueueChange) (reply protocol.QueueChanged, err error) {
	facts, g, err := c.findShareGroup(ctx, ask.Group)
	if err != nil {
		return reply, err
	}
	patient, err := openClient(c.kafka, kgo.SeedBrokers(facts.addresses[g.coordinator]),
		kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		return reply, err
	}
	defer patient.Close()
	field := tagged.Field{Tag: protocol.QueueChangeTag, Unsupported: errNoQueueChanges}
	if err := field.Ask(ctx, patient.SeedBrokers()[0], ask, &reply); err != nil {
		return reply, err
	}
	err = kerr.ErrorForCode(reply.Code)
	if err != nil && reply.Message != "" {
		err = refuse(err, "%s", reply.Message)
	}
	return reply, err
}
