package runner

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// layout has the topics of a session, and the tasks that follow from them. It does not change.
type layout struct {
	topics map[string]link.Topic
	// partitions is the number of tasks of each part.
	partitions map[*graph.Part]int32
	tasks      []task.ID
	// fingerprint is equal for copies that have the same tasks with the same topics.
	fingerprint string
	// unread has the repartition topics of other versions of the topology.
	unread []string
	// lateRecords is the topic that gets them.
	lateRecords string
}

// prepareTopics checks the user's topics and creates the internal ones. It waits during an outage.
func (r *Runner) prepareTopics(ctx context.Context) (l *layout, err error) {
	err = r.persist(ctx, "its topics", func() error {
		l, err = r.tryTopics(ctx)
		r.starting.set(err)
		return err
	})
	return l, err
}

func (r *Runner) tryTopics(ctx context.Context) (*layout, error) {
	inputs, outputs, internal := r.userInputs(), r.userOutputs(), r.internalTopics()
	topics, err := r.describe(ctx, slices.Concat(inputs, outputs, slices.Collect(maps.Keys(internal)), []string{manifest.TopicOf(r.plan.App)}))
	if err != nil {
		return nil, err
	}
	existing := map[string]int32{}
	for name, t := range topics {
		existing[name] = t.Partitions
	}
	for _, name := range inputs {
		if existing[name] > 0 {
			continue
		}
		err := fmt.Errorf("the input topic %s does not exist: create it with 'troupe topic create %s'", name, name)
		if r.started {
			return nil, err
		}
		return nil, fatal(err)
	}
	claimed, err := r.claimTopics(ctx, topics)
	if err != nil {
		return nil, err
	}
	partitions, err := r.plan.Partitions(existing)
	if err != nil {
		return nil, fatal(err)
	}
	var missing []kmsg.CreateTopicsRequestTopic
	for _, name := range outputs {
		if existing[name] == 0 {
			missing = append(missing, r.newTopic(name, -1, nil))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(internal)) {
		if existing[name] == 0 {
			missing = append(missing, r.newTopic(name, partitions[internal[name].part], internal[name].settings))
		}
	}
	if len(missing) > 0 {
		return nil, cmp.Or(r.create(ctx, missing), errCreated)
	}
	l := r.newLayout(topics, partitions)
	if err := r.prepareLateRecords(ctx, l); err != nil {
		return nil, err
	}
	return l, claimed.finish(ctx, l)
}

// prepareLateRecords creates the default topic for late records. A default must not end an
// application, so they go to the dead letters if an ACL or a policy forbids that topic.
func (r *Runner) prepareLateRecords(ctx context.Context, l *layout) error {
	name := r.config.LateRecords
	l.lateRecords = name
	if l.topics[name].Partitions > 0 {
		return nil
	}
	topic, err := r.client.Describe(ctx, name)
	err = fault.ExplainWrite(name, err)
	if err == nil && topic.Partitions == 0 {
		err = cmp.Or(r.create(ctx, []kmsg.CreateTopicsRequestTopic{r.newTopic(name, -1, nil)}), errCreated)
	}
	if isFatal(err) {
		r.warn("late records go to the dead letters, because their topic cannot be used", "err", err)
		l.lateRecords = r.config.DeadLetters
		return nil
	}
	l.topics[name] = topic
	return err
}

var errCreated = errors.New("the brokers do not have the new topics yet")

func (r *Runner) userInputs() (names []string) {
	for _, part := range r.plan.Parts {
		for _, in := range part.Inputs {
			if in.Repartition == nil {
				names = append(names, in.Topic)
			}
		}
	}
	for _, global := range r.plan.Globals {
		names = append(names, global.Topic)
	}
	return names
}

func (r *Runner) userOutputs() []string {
	names := slices.Concat(r.plan.Outputs, []string{r.config.DeadLetters})
	if !r.config.LateRecordsByDefault {
		names = append(names, r.config.LateRecords)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// internalTopic is a changelog or a repartition topic.
type internalTopic struct {
	part     *graph.Part
	settings map[string]string
}

// internalTopics returns the changelogs and repartition topics.
func (r *Runner) internalTopics() map[string]internalTopic {
	all := map[string]internalTopic{}
	for _, part := range r.plan.Parts {
		for _, in := range part.Inputs {
			if in.Repartition != nil {
				all[in.Topic] = internalTopic{part, internalSettings("delete")}
			}
		}
		for _, s := range part.Stores {
			policy := "compact"
			if s.Retention > 0 {
				policy = "compact,delete"
			}
			all[s.Changelog(r.plan.App)] = internalTopic{part, internalSettings(policy)}
		}
	}
	return all
}

func (r *Runner) describe(ctx context.Context, names []string) (map[string]link.Topic, error) {
	found, errs := make([]link.Topic, len(names)), make([]error, len(names))
	outputs := r.userOutputs()
	var all sync.WaitGroup
	for i, name := range names {
		all.Go(func() {
			found[i], errs[i] = r.client.Describe(ctx, name)
			if slices.Contains(outputs, name) {
				errs[i] = fault.ExplainWrite(name, errs[i])
			} else {
				errs[i] = fault.Explain(name, errs[i])
			}
		})
	}
	all.Wait()
	topics := map[string]link.Topic{}
	for i, name := range names {
		topics[name] = found[i]
	}
	return topics, cmp.Or(errs...)
}

func (r *Runner) newTopic(name string, partitions int32, settings map[string]string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = name
	t.NumPartitions = partitions
	t.ReplicationFactor = cmp.Or(r.config.Replicas, -1)
	for _, setting := range slices.Sorted(maps.Keys(settings)) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting, Value: new(settings[setting])})
	}
	return t
}

// create creates topics. It is no error if another copy was faster.
func (r *Runner) create(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic) error {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = topics
	response, err := request.RequestWith(ctx, r.client.Kafka())
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		err := kerr.ErrorForCode(t.ErrorCode)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			continue
		}
		// Too few brokers are up for the default number of replicas.
		passes := kerr.IsRetriable(err) || errors.Is(err, kerr.InvalidReplicationFactor) && r.config.Replicas == 0
		if t.ErrorMessage != nil {
			err = fmt.Errorf("%s (%w)", *t.ErrorMessage, err)
		}
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			err = fmt.Errorf("create it, or add an ACL that lets the user do so: %w", err)
		}
		if errors.Is(err, kerr.InvalidTopicException) {
			err = fmt.Errorf("choose a name that differs from others in more than '.' and '_': %w", err)
		}
		err = fmt.Errorf("the topic %s does not exist and cannot be created: %w", t.Topic, err)
		if passes {
			return err
		}
		return fatal(err)
	}
	return nil
}

func (r *Runner) newLayout(topics map[string]link.Topic, partitions map[*graph.Part]int32) *layout {
	l := &layout{topics: topics, partitions: partitions}
	hash := sha256.New()
	for _, part := range r.plan.Parts {
		for partition := range partitions[part] {
			l.tasks = append(l.tasks, task.ID{Part: part.Name, Partition: partition})
		}
		fmt.Fprintln(hash, part.Name)
		for _, in := range part.Inputs {
			fmt.Fprintln(hash, topics[in.Topic])
			if in.Sorted { // a copy that does not sort would process passed records again
				fmt.Fprintln(hash, "sorted")
			}
		}
		for _, s := range part.Stores {
			fmt.Fprintln(hash, topics[s.Changelog(r.plan.App)], s.Kind)
		}
	}
	l.fingerprint = fmt.Sprintf("%x", hash.Sum(nil)[:12])
	return l
}

// topicsAreUnchanged reports whether the topics are known to be as in the layout. If they are known
// to differ, change wraps errTopicsChanged.
func (r *Runner) topicsAreUnchanged(ctx context.Context, l *layout) (same bool, change error) {
	names := slices.Sorted(maps.Keys(l.topics))
	now, err := r.describe(ctx, names)
	if err != nil {
		return false, nil
	}
	for _, name := range names {
		// A broker with old metadata can report fewer partitions.
		if was := l.topics[name]; now[name].ID != was.ID || now[name].Partitions > was.Partitions || now[name].Partitions == 0 {
			return false, fmt.Errorf("%w: %s was deleted or has more partitions", errTopicsChanged, name)
		}
	}
	return true, nil
}
