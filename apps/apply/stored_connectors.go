package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// readStoredConnectors finds the topics that connectors name or use, without asking a worker. A
// pipeline may have no access to the workers, or they may be gone.
func (r *reader) readStoredConnectors(ctx context.Context) (stored plan.StoredConnectors) {
	names := slices.DeleteFunc(r.state.WorkerTopics(), func(name string) bool {
		_, contents := splitWorkerTopic(name)
		return strings.HasPrefix(contents, "offset")
	})
	if len(names) == 0 {
		return stored
	}
	survey, err := admin.NewClient(r.Kafka).Survey(ctx, admin.SurveyOptions{Topics: names, Offsets: true})
	if err != nil {
		return plan.StoredConnectors{Err: withCause(err)}
	}
	stored.ByGroup = map[string]map[string]plan.ConnectorState{}
	for _, t := range survey.Topics {
		rows, err := r.readRows(ctx, t)
		if err != nil {
			stored.Err = cmp.Or(stored.Err, fmt.Errorf("%s: %w", t.Name, err))
		}
		group, _ := splitWorkerTopic(t.Name)
		if stored.ByGroup[group] == nil {
			stored.ByGroup[group] = map[string]plan.ConnectorState{}
		}
		for key, value := range rows {
			addWorkerRow(stored.ByGroup[group], key, value)
		}
	}
	for _, connectors := range stored.ByGroup { // the rows of used topics can outlive their connector
		maps.DeleteFunc(connectors, func(_ string, c plan.ConnectorState) bool { return c.Stored == nil })
	}
	return stored
}

func splitWorkerTopic(name string) (group, contents string) {
	end := strings.LastIndexAny(name, "-_.") + 1
	return name[:end], name[end:]
}

// readRows returns the last value of each key. After an error it returns what it has read.
func (r *reader) readRows(ctx context.Context, t *admin.Topic) (map[string][]byte, error) {
	switch {
	case !t.Rights.Allow(kmsg.ACLOperationRead):
		return nil, errors.New("the user lacks the right READ")
	case countRecords(t) < 0:
		return nil, errors.New("a partition has not answered")
	}
	q := logscan.Request{Topic: t.Name, Committed: true, SkipDeleted: true}
	for i, l := range t.Logs {
		q.Spans = append(q.Spans, logscan.Span{Partition: int32(i), Start: l.Start, End: l.End})
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	rows := map[string][]byte{}
	err := logscan.Read(ctx, r.Kafka, q, func(record *kgo.Record) error {
		rows[string(record.Key)] = slices.Clone(record.Value)
		return nil
	})
	return rows, err
}

// addWorkerRow adds a row of Troupe's workers or of Java's, if it has the settings of a connector
// or a topic that one has used.
func addWorkerRow(connectors map[string]plan.ConnectorState, key string, value []byte) {
	type use struct{ Connector, Topic, Name string }
	var row struct {
		Settings map[string]string
		// Java's workers write these fields.
		Properties map[string]string
		Topic      use
	}
	if json.Unmarshal(value, &row) != nil { // a tombstone, or another kind of row
		return
	}
	var used use
	_ = json.Unmarshal([]byte(key), &used) // only the keys of Troupe's statuses are JSON
	name, settings, topic := used.Connector, row.Settings, used.Topic
	switch javaName, isJavas := strings.CutPrefix(key, "connector-"); {
	case settings != nil:
		name = key
	case isJavas && row.Properties != nil:
		name, settings = javaName, row.Properties
	case strings.HasPrefix(key, "status-topic-"):
		name, topic = row.Topic.Connector, row.Topic.Name
	}
	c := connectors[name]
	if settings != nil {
		c.Stored = settings
	}
	if topic != "" {
		c.Topics = append(c.Topics, topic)
	}
	connectors[name] = c
}
