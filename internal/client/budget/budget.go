// Package budget reads and changes the budgets of a cluster, and has the forms in which people
// write their limits. It is no stable API.
package budget

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// ErrUnsupported is the error of Kafka, and of releases without budgets.
var ErrUnsupported = errors.New("these brokers have no budgets: they need Troupe 0.8 or later")

var field = tagged.Field{Tag: protocol.BudgetsTag, Unsupported: ErrUnsupported, ReplyName: "the list of budgets"}

// List returns the budgets that the client may see, ordered by prefix.
func List(ctx context.Context, from kmsg.Requestor) ([]protocol.BudgetUse, error) {
	reply := protocol.BudgetReply{Budgets: []protocol.BudgetUse{}}
	if err := field.Ask(ctx, from, protocol.BudgetQuery{List: true}, &reply); err != nil {
		return nil, err
	}
	return reply.Budgets, fault.OfResponse(reply.Code, &reply.Message)
}

// Change gives some limits of a budget new values.
type Change struct {
	// Budget has the values. Those of Limits that are 0 are removed.
	protocol.Budget
	Limits []Limit
	// ValidateOnly has the cluster check the change, and not make it.
	ValidateOnly bool
}

// Alter makes a change. The caller has seen that the cluster has budgets.
func Alter(ctx context.Context, to kmsg.Requestor, c Change) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: protocol.BudgetResource,
		ResourceName: c.Prefix}
	for _, l := range c.Limits {
		op := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: l.setting,
			Op: kmsg.IncrementalAlterConfigOpDelete}
		if value := *l.In(&c.Budget); value != 0 {
			op.Op = kmsg.IncrementalAlterConfigOpSet
			op.Value = new(strconv.FormatInt(value, 10))
		}
		resource.Configs = append(resource.Configs, op)
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, resource)
	q.ValidateOnly = c.ValidateOnly
	r, err := q.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	if len(r.Resources) == 0 {
		return errors.New("the broker has not answered for the budget")
	}
	err = fault.OfResponse(r.Resources[0].ErrorCode, r.Resources[0].ErrorMessage)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("%w: changing a budget needs ALTER_CONFIGS on the cluster, so ask an operator", err)
	}
	return err
}
