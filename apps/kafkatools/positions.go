package kafkatools

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// commitTimeout is how long Java's consumer waits for its last commit.
const commitTimeout = 30 * time.Second

// positions has the next offset of each partition that a group's consumer owns, and commits them.
// The methods of a nil *positions do nothing.
//
// franz-go commits only partitions from which it has returned records. Java also commits the
// position at which it has started. Without that, a consumer that starts at the end and receives
// nothing would skip the records that arrive before its next run.
type positions struct {
	admin *cluster
	// reset is the timestamp at which a partition without a commit starts; zero: none.
	reset         int64
	onlyCommitted bool
	interval      time.Duration
	lastCommit    time.Time

	mu   sync.Mutex
	next map[topicPartition]kgo.EpochOffset
}

func newPositions(admin *cluster, p clientProperties, interval time.Duration) *positions {
	return &positions{
		admin: admin,
		reset: map[string]int64{"earliest": earliest,
			"latest": latest}[strings.ToLower(p["auto.offset.reset"])],
		onlyCommitted: strings.EqualFold(p["isolation.level"], "read_committed"),
		interval:      interval,
		lastCommit:    time.Now(),
		next:          map[topicPartition]kgo.EpochOffset{},
	}
}

// options returns the callbacks for the consuming client.
func (p *positions) options() []kgo.Opt {
	return []kgo.Opt{
		kgo.AdjustFetchOffsetsFn(p.start),
		kgo.OnPartitionsLost(p.forget),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, revoked map[string][]int32) {
			p.commit(client)
			p.forget(ctx, client, revoked)
		}),
	}
}

// start gives each new partition without a commit an exact offset, and notes that as its position.
func (p *positions) start(ctx context.Context,
	assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	var uncommitted []topicPartition
	for topic, partitions := range assigned {
		for partition, offset := range partitions {
			if offset.EpochOffset().Offset < 0 && p.reset != 0 {
				uncommitted = append(uncommitted, topicPartition{topic, partition})
			}
		}
	}
	session := *p.admin
	session.ctx = ctx
	offsets, err := session.listOffsets(uncommitted, p.reset, p.onlyCommitted)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, offset := range offsets {
		assigned[key.topic][key.partition] = kgo.NewOffset().At(offset)
		p.next[key] = kgo.EpochOffset{Epoch: -1, Offset: offset}
	}
	return assigned, nil
}

func (p *positions) forget(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for topic, partitions := range lost {
		for _, partition := range partitions {
			delete(p.next, topicPartition{topic, partition})
		}
	}
}

// advance moves the positions past some records.
func (p *positions) advance(records []*kgo.Record) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range records {
		p.next[topicPartition{r.Topic, r.Partition}] = kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
	}
}

// commitIfDue commits once in each interval. Only the polling goroutine calls it.
func (p *positions) commitIfDue(client *kgo.Client) {
	if p != nil && time.Since(p.lastCommit) >= p.interval {
		p.commit(client)
		p.lastCommit = time.Now()
	}
}

// commit stores all positions, also after a signal. A failure is only logged.
func (p *positions) commit(client *kgo.Client) {
	if p == nil {
		return
	}
	offsets := map[string]map[int32]kgo.EpochOffset{}
	p.mu.Lock()
	for key, next := range p.next {
		if offsets[key.topic] == nil {
			offsets[key.topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[key.topic][key.partition] = next
	}
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
	defer cancel()
	client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest,
		r *kmsg.OffsetCommitResponse, err error) {
		if err == nil {
			err = commitError(r)
		}
		if err != nil {
			p.admin.warnf("WARN Offset commit failed: %v", err)
		}
	})
}

func commitError(r *kmsg.OffsetCommitResponse) (err error) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, responseError(p.ErrorCode, nil))
		}
	}
	return err
}
