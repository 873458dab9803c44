package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// checkTopics refuses a source that would leave one of Java's active topics without records.
func (r *TakeoverReview) checkTopics(ctx context.Context, env *task.Environment, p *plan.Plan, active []string) {
	if len(active) == 0 || p.Java == nil || p.Java.Topics == nil {
		return
	}
	unrouted, err := p.Java.Topics(ctx, task.Outside(env, p))
	if err != nil {
		r.Problems = append(r.Problems, p.Problems(err)...)
		return
	}
	ours, isComplete := p.Destinations(unrouted)
	missing := slices.DeleteFunc(slices.Sorted(slices.Values(active)), func(topic string) bool { return ours[topic] })
	switch {
	case len(missing) == 0:
	case !isComplete:
		r.Differences = append(r.Differences, "a transform chooses topics by record: check that records still reach "+
			text.List(missing))
	default:
		r.Problems = append(r.Problems, connect.SettingError{Setting: "topics", Message: fmt.Sprintf(
			"Java has written to %s, and Troupe would not: correct the settings with --set, or if no more records "+
				"are expected there, send PUT /connectors/%s/topics/reset to Java's worker",
			strings.Join(missing, ", "), url.PathEscape(p.Name))})
	}
}

// checkTargets validates a sink for the topics that Java's has read, since their tables must exist.
func (r *TakeoverReview) checkTargets(ctx context.Context, env *task.Environment, p *plan.Plan,
	settings map[string]string, active []string,
) {
	const mustExist = "tables.must.exist"
	var read []string
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(active))) {
		if p.Reads(topic) {
			read = append(read, topic)
		} else {
			r.Differences = append(r.Differences, "Java has read "+topic+", which the settings do not select")
		}
	}
	if connect.FindSetting(p.Java.Adapt(p.Connector.Settings), mustExist) == nil {
		return
	}
	settings = maps.Clone(settings)
	delete(settings, "topics.regex")
	settings[mustExist] = cmp.Or(settings[mustExist], "true")
	const topicsPerCheck = 100 // each check has a time limit
	for topics := range slices.Chunk(read, topicsPerCheck) {
		settings["topics"] = strings.Join(topics, ",")
		_, err := task.Check(ctx, env, settings, p.Format)
		problems, _ := errors.AsType[Problems](err)
		r.Problems = append(r.Problems, problems...)
	}
}

// readWhole is [connect.Takeover.ReadTopic].
func readWhole(ctx context.Context, cluster *state.Cluster, topic string, visit func([]byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	ends, err := cluster.Admin.ListEndOffsets(ctx, topic)
	if err := cmp.Or(err, ends.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return errors.New("the brokers of Troupe's workers have no such topic")
	} else if err != nil {
		return err
	}
	consumer, err := cluster.NewKafka()
	if err != nil {
		return err
	}
	defer consumer.Close()
	end, _ := ends.Lookup(topic, 0)
	q := logscan.Request{Topic: topic, Spans: []logscan.Span{{End: end.Offset}}}
	err = logscan.Read(ctx, consumer, q, func(record *kgo.Record) error {
		if record.Value == nil {
			return nil
		}
		if err := visit(record.Value); err != nil {
			return fmt.Errorf("offset %d: %w", record.Offset, err)
		}
		return nil
	})
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return errors.New("its first records have been deleted")
	}
	return err
}
