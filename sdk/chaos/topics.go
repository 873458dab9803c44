package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// RecreateTopic deletes a topic, and creates it again with the same partitions and settings. Its
// records and the offsets that groups have committed for it are gone.
func (c *Cluster) RecreateTopic(topic string) {
	c.t.Helper()
	c.changeTopic(topic, func(ctx context.Context, e *topicEditor) error {
		return e.recreate(ctx, func() { c.reportRecreation(topic) })
	})
}

// AddPartitions gives a topic count more partitions.
func (c *Cluster) AddPartitions(topic string, count int) {
	c.t.Helper()
	if count < 1 {
		c.t.Fatalf("topic %s cannot get %d more partitions: add at least one", topic, count)
	}
	c.changeTopic(topic, func(ctx context.Context, e *topicEditor) error {
		c.reportGrowth(topic, count)
		return e.grow(ctx, len(e.before.Partitions)+count)
	})
}

func (c *Cluster) reportRecreation(topic string) {
	c.report.moment("topic "+topic, RecreateTopic, fmt.Sprintf("topic %s is deleted, to be created again", topic))
}

func (c *Cluster) reportGrowth(topic string, count int) {
	c.report.moment("topic "+topic, AddPartitions, fmt.Sprintf("topic %s gets more partitions: %d", topic, count))
}

// changeTopic changes a topic for the test. An error ends the test.
func (c *Cluster) changeTopic(topic string, change func(context.Context, *topicEditor) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), c.Patience)
	defer cancel()
	if err := editTopic(ctx, c.ownOptions(), topic, change); err != nil {
		c.t.Fatalf("change topic %s: %v", topic, err)
	}
}

// changeTopic carries out a drawn fault of a topic. Half of the deleted topics are away for up to 5
// s.
func (d *drawnFaults) changeTopic(f drawnFault) {
	c := d.cluster
	topic := c.plan.Topics[f.choice%len(c.plan.Topics)]
	err := editTopic(d.alive, c.ownOptions(), topic, func(ctx context.Context, e *topicEditor) error {
		if f.kind == AddPartitions {
			count := 1 + f.amount%3
			c.report.drawn(f.number, func() { c.reportGrowth(topic, count) })
			return e.grow(ctx, len(e.before.Partitions)+count)
		}
		return e.recreate(ctx, func() {
			c.report.drawn(f.number, func() { c.reportRecreation(topic) })
			delay.For(d.allowed, min(f.duration, time.Duration(f.amount-50)*100*time.Millisecond))
		})
	})
	switch {
	case err == nil || d.alive.Err() != nil:
	case errors.Is(err, errNoTopic):
		c.report.event("topic "+topic, fmt.Sprintf("there is no topic %s for the fault %q", topic, f.kind))
	default:
		c.t.Errorf("the fault %q of topic %s: %v", f.kind, topic, err)
	}
}

// topicEditor changes a topic while other faults happen. Each of its requests may be repeated.
type topicEditor struct {
	client *kgo.Client
	admin  *kadm.Client
	// before is the topic as it was found.
	before kadm.TopicDetail
}

var errNoTopic = errors.New("there is no such topic")

const (
	// controllerTimeout is how long a controller may take. One that is cut off does not answer.
	controllerTimeout = time.Second
	editPause         = 100 * time.Millisecond
	// unknownMax is how often a topic may be reported as unknown. A node may not know it yet.
	unknownMax = 20
)

// editTopic finds a topic, and calls change with a client of its own.
func editTopic(ctx context.Context, options []kgo.Opt, topic string, change func(context.Context, *topicEditor) error) error {
	client, err := kgo.NewClient(append(options, kgo.DisableClientMetrics(), kgo.MetadataMinAge(10*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer client.Close()
	e := &topicEditor{client: client, admin: kadm.NewClient(client)}
	e.admin.SetTimeoutMillis(int32(controllerTimeout.Milliseconds()))
	unknown := 0
	err = persist(ctx, func() error {
		topics, err := e.admin.ListTopics(ctx, topic)
		e.before = topics[topic]
		if errors.Is(e.before.Err, kerr.UnknownTopicOrPartition) {
			unknown++
		}
		if unknown == unknownMax {
			return errNoTopic
		}
		return cmp.Or(err, e.before.Err)
	})
	if err != nil {
		return err
	}
	return change(ctx, e)
}

// persist repeats a request until it succeeds, is refused for good, or the context ends. Too few
// live nodes for the replicas are no reason to give up.
func persist(ctx context.Context, request func() error) error {
	for {
		err := request()
		code, refused := errors.AsType[*kerr.Error](err)
		final := refused && !code.Retriable && code != kerr.InvalidReplicationFactor || errors.Is(err, errNoTopic)
		if err == nil || final || !delay.For(ctx, editPause) {
			return err
		}
	}
}

// recreate deletes the topic, calls deleted, and creates the topic again.
func (e *topicEditor) recreate(ctx context.Context, deleted func()) error {
	var settings map[string]*string
	err := persist(ctx, func() (err error) {
		settings, err = e.settings(ctx)
		return err
	})
	if err == nil {
		err = persist(ctx, func() error { return e.delete(ctx) })
	}
	if err != nil {
		return err
	}
	deleted()
	partitions := e.before.Partitions
	err = persist(ctx, func() error {
		_, err := e.admin.CreateTopic(ctx, int32(len(partitions)), int16(partitions.NumReplicas()), settings, e.before.Topic)
		return err
	})
	if !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	// A client may have created the topic meanwhile, with the cluster's defaults.
	if err := e.grow(ctx, len(partitions)); err != nil {
		return err
	}
	return persist(ctx, func() error { return e.set(ctx, settings) })
}

// settings returns the settings that the topic has of its own.
func (e *topicEditor) settings(ctx context.Context) (map[string]*string, error) {
	all, err := e.admin.DescribeTopicConfigs(ctx, e.before.Topic)
	if err != nil {
		return nil, err
	}
	described, err := all.On(e.before.Topic, nil)
	own := map[string]*string{}
	for _, s := range described.Configs {
		if s.Source == kmsg.ConfigSourceDynamicTopicConfig {
			own[s.Key] = s.Value
		}
	}
	return own, cmp.Or(err, described.Err)
}

func (e *topicEditor) set(ctx context.Context, settings map[string]*string) error {
	var changes []kadm.AlterConfig
	for name, value := range settings {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: value})
	}
	if len(changes) == 0 {
		return nil
	}
	all, err := e.admin.AlterTopicConfigs(ctx, changes, e.before.Topic)
	if err != nil {
		return err
	}
	altered, err := all.On(e.before.Topic, nil)
	return cmp.Or(err, altered.Err)
}

// delete names the topic by its id, so that an attempt which arrives late spares the next topic.
func (e *topicEditor) delete(ctx context.Context) error {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.TimeoutMillis = int32(controllerTimeout.Milliseconds())
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: e.before.ID}}
	response, err := request.RequestWith(ctx, e.client)
	if err != nil || response.Topics[0].ErrorCode == kerr.UnknownTopicID.Code {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

// grow gives the topic at least so many partitions, also if its keys then move.
func (e *topicEditor) grow(ctx context.Context, partitions int) error {
	return persist(ctx, func() error {
		all, err := e.admin.UpdatePartitions(ctx, partitions, e.before.Topic)
		if errors.Is(all.Error(), kerr.InvalidPartitions) { // it has them already
			return nil
		}
		if strings.Contains(all[e.before.Topic].ErrMessage, "partitions.fixed=false") {
			err = e.set(ctx, map[string]*string{"partitions.fixed": new("false")})
			return cmp.Or(err, errors.New("partitions.fixed=false is not in force yet"))
		}
		return cmp.Or(err, all.Error())
	})
}
