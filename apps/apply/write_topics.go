package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply/plan"
)

const (
	// batchRecords keeps a request well below the 10,000 metadata records that a controller takes.
	batchRecords = 2000
	// usualPartitions is a guess at the default of a broker.
	usualPartitions = 12
)

// results are those of a request, by name.
type results map[string]error

// batchSize returns how many changes fit into the next request.
func batchSize(changes []*plan.Change) (count int) {
	for records := 0; count < len(changes); count++ {
		switch step := changes[count].Step.(type) {
		case plan.NewTopic:
			records += 1 + int(cmp.Or(step.Partitions, usualPartitions)) + len(step.Settings)
		case plan.Overrides:
			records += len(step)
		default:
			records += usualPartitions
		}
		if records > batchRecords {
			break
		}
	}
	return max(count, 1)
}

// sendBatches repeats the changes that a quota or an election has held up, while any succeeds.
func sendBatches(ctx context.Context, changes []*plan.Change,
	request func(context.Context, []*plan.Change) (results, error), done report) error {
	for progressed, goesOn, n := time.Now(), true, 0; len(changes) > 0 && goesOn; {
		size := batchSize(changes)
		all, err := request(ctx, changes[:size])
		if err != nil {
			return err
		}
		var again []*plan.Change
		for _, c := range changes[:size] {
			err, isAnswered := all[c.Name]
			switch {
			case !isAnswered:
				return fmt.Errorf("the broker has not answered for the %s", c)
			case err == nil:
				progressed = time.Now()
			case kerr.IsRetriable(err) && time.Since(progressed) < patience:
				again = append(again, c)
				continue
			}
			goesOn = done(c, err) && goesOn
		}
		changes = append(again, changes[size:]...)
		n += len(again)
		if len(again) > 0 && !pauses.Wait(ctx, min(n, 10)) {
			return ctx.Err()
		}
	}
	return nil
}

func (w writer) createTopics(ctx context.Context, changes []*plan.Change) (results, error) {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.ValidateOnly = w.validates
	for _, c := range changes {
		step := c.Step.(plan.NewTopic)
		t := kmsg.CreateTopicsRequestTopic{Topic: c.Name, NumPartitions: cmp.Or(step.Partitions, -1),
			ReplicationFactor: cmp.Or(step.Replicas, -1)}
		for _, name := range slices.Sorted(maps.Keys(step.Settings)) {
			t.Configs = append(t.Configs,
				kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(step.Settings[name])})
		}
		q.Topics = append(q.Topics, t)
	}
	response, err := q.RequestWith(ctx, w.Kafka)
	if err != nil {
		return nil, err
	}
	all := results{}
	for _, t := range response.Topics {
		all[t.Topic] = cmp.Or(refusal(t.ErrorCode, t.ErrorMessage, "CREATE, or DESCRIBE if the topic exists"),
			refusal(t.ConfigErrorCode, nil, "DESCRIBE_CONFIGS"))
		if t.ErrorCode == kerr.TopicAlreadyExists.Code {
			all[t.Topic] = errors.New("it has just been created, or the user lacks the right DESCRIBE")
		}
	}
	return all, nil
}

func (w writer) alterSettings(ctx context.Context, changes []*plan.Change) (results, error) {
	q, kind := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: w.validates}, kmsg.ConfigResourceTypeGroupConfig
	if changes[0].Kind == plan.Topic {
		kind = kmsg.ConfigResourceTypeTopic
	}
	for _, c := range changes {
		step := c.Step.(plan.Overrides)
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: c.Name}
		for _, name := range slices.Sorted(maps.Keys(step)) {
			one := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: step[name]}
			if one.Value == nil {
				one.Op = kmsg.IncrementalAlterConfigOpDelete
			}
			resource.Configs = append(resource.Configs, one)
		}
		q.Resources = append(q.Resources, resource)
	}
	response, err := q.RequestWith(ctx, w.Kafka)
	if err != nil {
		return nil, err
	}
	all := results{}
	for _, r := range response.Resources {
		all[r.ResourceName] = refusal(r.ErrorCode, r.ErrorMessage, "ALTER_CONFIGS")
	}
	return all, nil
}

func (w writer) addPartitions(ctx context.Context, changes []*plan.Change) (results, error) {
	q := kmsg.NewPtrCreatePartitionsRequest()
	q.ValidateOnly = w.validates
	for _, c := range changes {
		count := c.Step.(plan.NewTopic).Partitions
		q.Topics = append(q.Topics, kmsg.CreatePartitionsRequestTopic{Topic: c.Name, Count: count})
	}
	response, err := q.RequestWith(ctx, w.Kafka)
	if err != nil {
		return nil, err
	}
	all := results{}
	for _, t := range response.Topics {
		all[t.Topic] = refusal(t.ErrorCode, t.ErrorMessage, "ALTER")
	}
	return all, nil
}

func (w writer) deleteTopics(ctx context.Context, changes []*plan.Change) (results, error) {
	q := kmsg.NewPtrDeleteTopicsRequest()
	for _, c := range changes {
		q.TopicNames = append(q.TopicNames, c.Name)
		q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &c.Name})
	}
	response, err := q.RequestWith(ctx, w.Kafka)
	if err != nil {
		return nil, err
	}
	all := results{}
	for _, t := range response.Topics {
		if t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			t.ErrorCode = 0
		}
		all[*cmp.Or(t.Topic, new(""))] = refusal(t.ErrorCode, t.ErrorMessage, "DELETE")
	}
	return all, nil
}
