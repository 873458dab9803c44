package apply

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/topicuse"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	// sampledOffsets reaches past the markers of transactions at the end of a partition.
	sampledOffsets    = 16
	sampledPartitions = 4
	sampleTimeout     = 10 * time.Second
)

func prunedTopics(p *plan.Plan) (names []string) {
	for _, c := range p.Changes {
		if c.Phase == plan.DeleteTopics {
			names = append(names, c.Name)
		}
	}
	return names
}

// makePlan plans again after a look into the topics that would be pruned, and at the connectors. A
// consumer can give its dead-letter topic any name, and only the records show it.
func (r *reader) makePlan(ctx context.Context) (*plan.Plan, error) {
	p := plan.Make(r.files, &r.state, r.Options.Options)
	names := prunedTopics(p)
	if len(names) == 0 {
		return p, nil
	}
	survey, err := admin.NewClient(r.Kafka).Survey(ctx, admin.SurveyOptions{Topics: names, Offsets: true})
	if err != nil {
		return nil, fmt.Errorf("look into the topics to prune: %w", withCause(err))
	}
	r.state.Samples = map[string]plan.Sample{}
	for _, t := range survey.Topics {
		r.state.Samples[t.Name] = r.sample(ctx, t)
	}
	if r.state.Connectors == nil {
		r.state.Stored = r.readStoredConnectors(ctx)
	}
	return plan.Make(r.files, &r.state, r.Options.Options), nil
}

func (r *reader) sample(ctx context.Context, t *admin.Topic) (s plan.Sample) {
	switch records := countRecords(t); {
	case records == 0:
		return s
	case !t.Rights.Allow(kmsg.ACLOperationRead):
		return plan.Sample{IsForbidden: true}
	case records < 0:
		return plan.Sample{Err: errors.New("a partition has not answered")}
	}
	q := logscan.Request{Topic: t.Name, SkipDeleted: true}
	for i, l := range t.Logs {
		if l.Records() > 0 && len(q.Spans) < sampledPartitions {
			start := max(l.Start, l.End-sampledOffsets)
			q.Spans = append(q.Spans, logscan.Span{Partition: int32(i), Start: start, End: l.End})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	s.Err = logscan.Read(ctx, r.Kafka, q, func(record *kgo.Record) error {
		for _, h := range record.Headers {
			s.HasDeadLetters = s.HasDeadLetters || topicuse.MarksDeadLetter(t.Name, h.Key, h.Value)
		}
		return nil
	})
	return s
}

// undeleteHint returns how to get pruned topics back. It is empty if there are none, or if the
// cluster does not report that it keeps them.
func (r *reader) undeleteHint(ctx context.Context, p *plan.Plan) string {
	if len(prunedTopics(p)) == 0 {
		return ""
	}
	kept, _ := admin.NewClient(r.Kafka).DeletedTopicRetention(ctx)
	return hintFor(kept)
}

func hintFor(kept time.Duration) string {
	if kept == 0 {
		return ""
	}
	return "The records of a pruned topic stay for up to " + text.MillisInWords(kept.Milliseconds()) +
		": 'troupe topic undelete NAME' brings it back."
}

// warnOfDeleted warns of new topics that take the name of a deleted topic, as after a reverted
// commit. The run would succeed, and the old records would be purged unnoticed.
func warnOfDeleted(ctx context.Context, kafka *kgo.Client, p *plan.Plan) {
	created := map[string]*plan.Change{}
	for _, c := range p.Changes {
		if c.Kind == plan.Topic && c.Action == plan.Create {
			created[c.Name] = c
		}
	}
	if len(created) == 0 {
		return
	}
	deleted, _ := admin.NewClient(kafka).DeletedTopics(ctx, admin.DeletedOptions{}) // Kafka has none
	for _, t := range deleted {
		if c := created[t.Name]; c != nil {
			delete(created, t.Name)
			p.Warn(c.Place, "topic %s starts empty, but a deleted topic had this name: "+
				"see 'troupe topic undelete %[1]s'", t.Name)
		}
	}
}
