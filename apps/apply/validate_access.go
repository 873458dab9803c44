package apply

import (
	"context"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/security"
)

// validateAccess checks the right to change users and ACLs, and that new ACLs can match somebody.
func (w writer) validateAccess(ctx context.Context, changes []*plan.Change, done report) error {
	first := changes[0]
	if err := w.checkAlter(ctx, "users and ACLs"); err != nil || first.Kind != plan.ACL || first.Action != plan.Create {
		done(first, err)
		return nil
	}
	var rules []security.Rule
	for _, c := range changes {
		rules = append(rules, c.Step.(security.Rule))
	}
	refusals, err := security.ValidateRules(ctx, w.Kafka, rules)
	for i, refusal := range refusals {
		if !done(changes[i], refusal) {
			break
		}
	}
	return err
}
