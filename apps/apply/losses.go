package apply

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// measureLosses sets the Loss of each change by which a topic keeps fewer records, unless the topic
// is known to be empty. Records that are still young enough count, since they expire soon after.
func measureLosses(ctx context.Context, kafka *kgo.Client, p *plan.Plan) error {
	operator := admin.NewClient(kafka)
	values, changes := map[string]map[string]*string{}, map[string]*plan.Change{}
	for _, c := range p.Changes {
		if c.Phase == plan.AlterTopics {
			values[c.Name] = c.Step.(plan.Overrides)
			changes[c.Name] = c
		}
	}
	preview, err := operator.PreviewTopicRetention(ctx, values)
	if err != nil {
		return fmt.Errorf("find out what the changes delete: %w", err)
	}
	for _, loss := range preview.Topics {
		changes[loss.Topic].Risk = strings.TrimSpace(changes[loss.Topic].Risk + " " + loss.String())
	}
	options, isListed := admin.SurveyOptions{Offsets: true}, map[string]bool{}
	for _, c := range p.Changes {
		if c.Risk != "" && !isListed[c.Name] {
			isListed[c.Name] = true
			options.Topics = append(options.Topics, c.Name)
		}
	}
	if len(options.Topics) == 0 {
		return nil
	}
	survey, err := operator.Survey(ctx, options)
	if err != nil {
		return fmt.Errorf("find out what the changes delete: %w", err)
	}
	for _, c := range p.Changes {
		switch records := countRecords(survey.Topic(c.Name)); {
		case c.Risk == "" || records == 0:
		case records < 0:
			c.Loss = c.Risk + " Not all records of the topic could be counted."
		case c.Action == plan.Delete:
			c.Loss = "This deletes " + text.Plural(records, "record") + "."
		default:
			c.Loss = c.Risk
		}
	}
	return nil
}

// countRecords returns -1 if a partition has not answered.
func countRecords(t *admin.Topic) (records int64) {
	if t == nil || t.Err != nil {
		return -1
	}
	for i := range t.Logs {
		if t.Logs[i].Records() < 0 {
			return -1
		}
		records += t.Logs[i].Records()
	}
	return records
}
