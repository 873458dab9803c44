package apply

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply/plan"
)

// ReadRisk returns the warning that a plan has for a change of a topic's or a group's settings.
func ReadRisk(ctx context.Context, from kmsg.Requestor, kind kmsg.ConfigResourceType, name string,
	change plan.Overrides) (string, error) {
	all, err := readSettings(ctx, from, kind, []string{name})
	if err := cmp.Or(err, all[name].Err); err != nil {
		return "", err
	}
	return all[name].Risk(kind, change), nil
}
