package apply

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// warnOfGrowth adds a warning for everything that the plan's new partitions can harm, and reports
// whether it has added any.
func warnOfGrowth(ctx context.Context, kafka *kgo.Client, p *plan.Plan) (hasWarned bool, err error) {
	values := alteredSettings(p)
	var changes []*plan.Change
	var topics []admin.SettingsChange
	for _, c := range p.Changes {
		if c.Phase == plan.AddPartitions {
			changes = append(changes, c)
			topics = append(topics, admin.SettingsChange{Topic: c.Name, Values: values[c.Name]})
		}
	}
	previews, err := admin.NewClient(kafka).PreviewGrowth(ctx, topics...)
	for i, preview := range previews {
		for _, warning := range preview.Warnings() {
			p.Warn(changes[i].Place, "topic %s: %s", preview.Topic, warning)
			hasWarned = true
		}
	}
	return hasWarned, err
}

// alteredSettings returns the settings that a plan changes before it adds partitions, by topic.
func alteredSettings(p *plan.Plan) map[string]map[string]*string {
	values := map[string]map[string]*string{}
	for _, c := range p.Changes {
		if c.Phase == plan.AlterTopics {
			values[c.Name] = c.Step.(plan.Overrides)
		}
	}
	return values
}
