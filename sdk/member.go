package sdk

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// memberConfig has the fields of a Group without its type.
type memberConfig struct {
	client  *Client
	group   string
	topics  []string
	pattern string // replaces topics
	members *members

	parallel              int
	timeout               time.Duration
	retries               retryPolicy
	deadLetters           string
	transactional         bool
	transactionalID       string
	onAssigned, onRevoked func(context.Context, []TopicPartition) error
	options               []kgo.Opt
}

// member is one member of a group. Its scheduler handles records, and its session gets them from
// the brokers. A session that cannot go on is replaced by another, which joins the group again.
type member struct {
	memberConfig
	chosen    chosenOptions
	log       *groupLog
	scheduler *scheduler
	// transactor is nil unless the member handles records in transactions.
	transactor *transactor
	stop       context.CancelFunc

	errOnce sync.Once
	err     error // has ended the member

	// The scheduler's lock guards these.
	troubles troubles
	// initial has the topics as the member first saw them. It is nil before.
	initial map[string]topicState
	// left has the partitions that were given up. Their progress can be ahead of the commits.
	left map[TopicPartition]*partition
}

// runMember handles records until ctx ends or an error has no cure.
func runMember(ctx context.Context, config memberConfig, h handler) error {
	m := &member{memberConfig: config, log: &groupLog{to: config.client.log, group: config.group}, left: map[TopicPartition]*partition{}}
	if err := m.readOptions(); err != nil {
		return fmt.Errorf("the options of group %s are not valid: %w", m.group, err)
	}
	ctx, m.stop = context.WithCancel(ctx)
	defer m.stop()
	defer context.AfterFunc(m.client.closed, func() {
		if ctx.Err() == nil {
			m.fail(fault.Explain("group "+m.group, kgo.ErrClientClosed))
		}
	})()
	h.giveUp = m.writeLetter
	if m.transactional {
		h.giveUp = m.letterAsOutput
		m.transactor = newTransactor(m)
		defer m.transactor.close()
	}
	m.scheduler = m.newScheduler(ctx, h)
	defer m.scheduler.close()
	m.troubles.join = errNotJoined
	m.members.add(m)
	defer m.members.remove(m)
	m.client.metrics.begin(m)
	defer m.client.metrics.end(m)

	for failures := 1; ctx.Err() == nil; failures++ {
		began := time.Now()
		err := runSession(ctx, m)
		if ctx.Err() != nil {
			break
		}
		if time.Since(began) > time.Minute {
			failures = 1
		}
		m.setTrouble(&m.troubles.join, err)
		m.log.warn("the member joins its group again", "err", err)
		delay.For(ctx, backoff(retryPause, failures))
	}
	m.fail(nil) // later errors do not count
	return m.err
}

// retryPause is the first pause before a session is repeated.
const retryPause = 100 * time.Millisecond

func (m *member) newScheduler(stopping context.Context, h handler) *scheduler {
	s := &scheduler{handler: h, parallel: m.parallel, timeout: m.timeout, log: m.log, stopping: stopping, fail: m.fail,
		partitions: map[TopicPartition]*partition{}, retries: m.retries, buffer: buffer{room: make(chan struct{}, 1)}}
	s.work = sync.NewCond(&s.mu)
	s.jobEnded = sync.NewCond(&s.mu)
	s.limitMetadata(metadataBytesMax)
	if m.transactional {
		s.outbox = &outbox{added: make(chan struct{}, 1)}
	}
	return s
}

// fail ends the member. The first error counts.
func (m *member) fail(err error) {
	m.errOnce.Do(func() { m.err = err })
	m.stop()
}
