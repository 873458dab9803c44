package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	budgetQueryBytesMax = 1 << 10
	// measureBudgetsTimeout is how long a list waits for the quorum's leader. It then has no bytes.
	measureBudgetsTimeout = 2 * time.Second
)

func refuseBudgetQuery(c stage.Context, q ownRequest, p message.Problem) {
	q.envelope.respondLarge(c, q.Request, protocol.BudgetReply{Code: int16(p.Code), Message: p.Message})
}

// onListBudgets responds with the budgets and their use. A client that may not describe the cluster
// gets each budget whose prefix it may describe as a topic, as an ACL for that prefix allows.
func onListBudgets(q ownRequest, c stage.Context, _ *protocol.BudgetQuery) {
	respond := func(c stage.Context, answer any) {
		var sums []message.BudgetSum
		if m, ok := answer.(*message.BudgetsMeasured); ok {
			sums = m.Sums
		}
		all := q.Image.BudgetUses(sums)
		if !q.mayCluster(kmsg.ACLOperationDescribe) && !q.mayCluster(kmsg.ACLOperationDescribeConfigs) {
			all = slices.DeleteFunc(all, func(b protocol.BudgetUse) bool {
				return !q.maySee(kmsg.ACLResourceTypeTopic, b.Prefix)
			})
		}
		q.envelope.respondLarge(c, q.Request, protocol.BudgetReply{Budgets: all})
	}
	// Without a budget, the leader may be of a release that does not know the request.
	if !q.Image.HasBudgets() || q.Image.Leader == message.NoNode {
		respond(c, nil)
		return
	}
	q.Ask(c, message.ControllerAt(q.Image.Leader), &message.MeasureBudgets{}, measureBudgetsTimeout, respond)
}

// findTombstones sets onlyDeletes if a full budget has to take the valid batch. It reads the
// records again, but stops at the first that has a value.
func (r *batchValidation) findTombstones(decompressedMax int64) {
	if !r.takesOnlyDeletes {
		return
	}
	records := record.OpenStream(r.batch, decompressedMax)
	defer records.Close()
	var entry record.Entry
	for records.Next(&entry) {
		if entry.HasValue {
			return
		}
	}
	r.onlyDeletes = records.Err() == nil
}
