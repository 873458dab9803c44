package sdk

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

// partitionsFunc is the type of franz-go's callbacks for a rebalance.
type partitionsFunc = func(context.Context, *kgo.Client, map[string][]int32)

// adjustFunc is the type of kgo.AdjustFetchOffsetsFn's argument.
type adjustFunc = func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error)

// chosenOptions are the user's options of franz-go that a member needs to know.
type chosenOptions struct {
	parent       context.Context
	start, reset kgo.Offset
	isolation    int8
	instanceID   *string
	partitioner  kgo.Partitioner
	// probe is a closed client with these options.
	probe *kgo.Client
	// grace is how long a rebalance or a stop waits for running handlers.
	grace        time.Duration
	retryTimeout func(key int16) time.Duration
	// The member calls these after its own callbacks.
	assigned, revoked, lost partitionsFunc
	adjust                  adjustFunc
}

const (
	// drainTimeout is the longest grace.
	drainTimeout = 20 * time.Second
	// metadataAge is when a member notices new topics and partitions at the latest.
	metadataAge = 10 * time.Second
)

// kafkaOptions returns the options for a client of franz-go: the user's, and then own.
func (m *member) kafkaOptions(own ...kgo.Opt) []kgo.Opt {
	defaults := []kgo.Opt{kgo.MetadataMaxAge(metadataAge), kgo.RetryBackoffFn(requestBackoff.After), kgo.AllowAutoTopicCreation(), kgo.ConsumerGroup(m.group)}
	return slices.Concat(defaults, m.client.options, m.options, own)
}

// readOptions sets chosen, and refuses options that would break a guarantee. Only a client of
// franz-go can tell what options contain, so it makes one that cannot connect.
func (m *member) readOptions() error {
	if err := m.checkNames(); err != nil {
		return err
	}
	probe, err := kgo.NewClient(m.kafkaOptions(kgo.WithLogger(nil), kgo.DialTLSConfig(nil),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }))...)
	if err != nil {
		return err
	}
	defer probe.Close()
	if err := m.checkOptions(probe); err != nil {
		return err
	}
	c := &m.chosen
	c.parent = context.Background()
	if parent, ok := probe.OptValue(kgo.WithContext).(context.Context); ok {
		c.parent = parent
	}
	c.start, _ = probe.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
	c.reset, _ = probe.OptValue(kgo.ConsumeResetOffset).(kgo.Offset)
	if bounded.Resets(probe) {
		// Others skip records when a committed offset is not in the log. So does this one if the
		// offset is past the end and has no leader epoch: see session.checkStarts.
		c.reset = kgo.RewindOffset(time.Minute)
	}
	c.isolation, _ = probe.OptValue(kgo.FetchIsolationLevel).(int8)
	if id, _ := probe.OptValue(kgo.InstanceID).(string); id != "" {
		c.instanceID = &id
	}
	c.partitioner, _ = probe.OptValue(kgo.RecordPartitioner).(kgo.Partitioner)
	c.partitioner = partitioner.Over(c.partitioner)
	c.probe = probe
	rebalance, _ := probe.OptValue(kgo.RebalanceTimeout).(time.Duration)
	c.grace = min(drainTimeout, rebalance/3)
	c.retryTimeout, _ = probe.OptValue(kgo.RetryTimeoutFn).(func(int16) time.Duration)
	c.assigned, _ = probe.OptValue(kgo.OnPartitionsAssigned).(partitionsFunc)
	c.lost, _ = probe.OptValue(kgo.OnPartitionsLost).(partitionsFunc)
	c.revoked, _ = probe.OptValue(kgo.OnPartitionsRevoked).(partitionsFunc)
	c.adjust, _ = probe.OptValue(kgo.AdjustFetchOffsetsFn).(adjustFunc)
	if id, _ := probe.OptValue(kgo.TransactionalID).(string); m.transactionalID == "" {
		m.transactionalID = id
	}
	return nil
}

func (m *member) checkNames() error {
	switch {
	case m.group == "":
		return errors.New("a group needs a name")
	case m.pattern == "" && (len(m.topics) == 0 || slices.Contains(m.topics, "")):
		return errors.New("a group needs the name of a topic, or a pattern")
	case slices.Contains(m.topics, m.deadLetters):
		return fmt.Errorf("the group would read its own dead letters in %s: choose another topic for DeadLetters", m.deadLetters)
	}
	for _, topic := range m.topics {
		if slices.Contains(m.topics, m.deadLettersOf(topic)) {
			return fmt.Errorf("the group would read its own dead letters of %s: set DeadLetters to another topic", topic)
		}
	}
	_, err := regexp.Compile(m.pattern)
	return err
}

func (m *member) checkOptions(probe *kgo.Client) error {
	on := func(option any) bool { return probe.OptValue(option) == true }
	topics := probe.OptValue(kgo.ConsumeTopics).([]string)
	other := slices.ContainsFunc(topics, func(name string) bool { return !slices.Contains(m.topics, name) })
	switch {
	case other || on(kgo.ConsumeRegex):
		return errors.New("kgo.ConsumeTopics and kgo.ConsumeRegex cannot add topics: use sdk.NewGroup or sdk.NewPatternGroup")
	case probe.OptValue(kgo.ConsumerGroup) != m.group:
		return errors.New("kgo.ConsumerGroup names another group")
	case on(kgo.AutoCommitMarks), on(kgo.GreedyAutoCommit):
		return errors.New("the group commits by itself: leave out kgo.AutoCommitMarks and kgo.GreedyAutoCommit")
	case on(kgo.KeepControlRecords):
		return errors.New("kgo.KeepControlRecords would pass the markers of transactions to the handler")
	case m.transactional && probe.OptValue(kgo.FetchIsolationLevel) != int8(1):
		return errors.New("with read_uncommitted, Transact would commit the results of aborted records")
	case m.transactional && on(kgo.DisableIdempotentWrite):
		return errNotIdempotent
	}
	return nil
}

// options returns the options of a session's client.
func (s *session) options() []kgo.Opt {
	c := &s.chosen
	own := []kgo.Opt{
		kgo.WithContext(s.alive),
		kgo.ConsumeTopics(s.topics...),
		kgo.ConsumeStartOffset(c.start),
		kgo.ConsumeResetOffset(c.reset),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(both(s.assigned, c.assigned)),
		kgo.OnPartitionsRevoked(both(s.revoked, c.revoked)),
		kgo.OnPartitionsLost(both(s.lost, c.lost)),
		kgo.AdjustFetchOffsetsFn(s.begin),
		// An attempt that is given up could arrive after later commits. Each commit has one attempt,
		// so that the session learns of that.
		kgo.RetryTimeoutFn(func(key int16) time.Duration {
			if key == kmsg.OffsetCommit.Int16() {
				return time.Nanosecond
			}
			return c.retryTimeout(key)
		}),
	}
	if s.pattern != "" {
		own = append(own, kgo.ConsumeRegex(), kgo.ConsumeTopics("^(?:"+s.pattern+")$"),
			kgo.ConsumeExcludeTopics(regexp.QuoteMeta(deadLettersSuffix)+"$", "^"+regexp.QuoteMeta(s.deadLetters)+"$"))
	}
	return s.kafkaOptions(append(own, s.poller.Options()...)...)
}

// both returns a callback that calls the session's function and then the user's.
func both(own func([]TopicPartition), users partitionsFunc) partitionsFunc {
	return func(ctx context.Context, client *kgo.Client, all map[string][]int32) {
		var names []TopicPartition
		for topic, numbers := range all {
			for _, n := range numbers {
				names = append(names, TopicPartition{topic, n})
			}
		}
		slices.SortFunc(names, TopicPartition.compare)
		own(names)
		if users != nil {
			users(ctx, client, all)
		}
	}
}
