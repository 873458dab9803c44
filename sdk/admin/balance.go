package admin

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// BalanceProgress is how far a balance is. Moves and Bytes rise if it plans again.
type BalanceProgress struct {
	// Done counts the moves that have ended, also those that others have cancelled or replaced.
	Moves int `json:"moves"`
	Done  int `json:"done"`
	// Bytes is the number of bytes that the moves copy in all.
	Bytes  int64 `json:"bytes"`
	Copied int64 `json:"copied"`
	// Paused is the reason why no move starts now; empty if moves can start.
	Paused string `json:"paused,omitempty"`
	// Err is the failure of the last step, which will be tried again.
	Err error `json:"-"`
}

const (
	// plansMax is how often one balance plans. Loads change while replicas are copied.
	plansMax = 3
	// restFactor is how many times as long as a step took a balance rests. So a large cluster is
	// looked at less often.
	restFactor = 5
	// unevenChecksMin is at how many checks in a row the nodes must be uneven before KeepBalanced
	// acts, unless there are other nodes than at its last balance.
	unevenChecksMin = 10
	// firstCheckInterval is the interval of KeepBalanced until it has read the setting.
	firstCheckInterval = time.Second
)

// Balance makes a plan like [Client.PlanBalance] and carries it out, a few moves at a time and
// under a throttle. It plans again at its end. It also finishes the moves that an earlier balance
// has left. progress may be nil.
//
// It is refused with [ErrUnsettled] while a node is down, a replica is out of sync, or other moves
// are in progress; if that happens later, it pauses. After an error the moves in progress continue,
// until they end or [Client.CancelBalance] cancels them. It needs ALTER and ALTER_CONFIGS on the
// cluster besides the rights for a plan.
func (c *Client) Balance(ctx context.Context, options BalanceOptions, progress func(BalanceProgress)) (BalanceProgress, error) {
	b := &balancer{client: c, options: options, report: progress}
	err := b.run(ctx)
	return b.progress, err
}

// ApplyBalance is [Client.Balance] for a plan from [Client.PlanBalance]. It starts no other moves.
//
// It skips a move whose partition has other replicas by now, and all remaining moves if the nodes
// have changed. It then returns [ErrPlanOutdated] after the other moves have ended. A deleted topic
// is no error.
func (c *Client) ApplyBalance(ctx context.Context, plan *BalancePlan, options BalanceOptions,
	progress func(BalanceProgress)) (BalanceProgress, error) {
	if plan == nil {
		return BalanceProgress{}, errors.New("there is no plan to apply")
	}
	b := &balancer{client: c, options: options, report: progress, given: plan}
	err := b.run(ctx)
	return b.progress, err
}

// KeepBalanced balances whenever nodes have changed or stay uneven, until its context ends. It is
// what a node runs for auto.balance.enable. progress is called at least once for each check.
func (c *Client) KeepBalanced(ctx context.Context, progress func(BalanceProgress)) {
	b := &balancer{client: c, report: progress, isAutomatic: true}
	_ = b.run(ctx) // the context has ended
}

// CancelBalance cancels the moves that a balance has in progress, and removes its throttles.
// Replicas that have moved stay where they are.
func (c *Client) CancelBalance(ctx context.Context) error {
	state, err := c.describeBalance(ctx)
	if err != nil {
		return err
	}
	var cancelled []Move
	for _, s := range state.StoredPartitions() {
		if state.isThrottled(s) {
			cancelled = append(cancelled, Move{Topic: s.Topic, Partition: s.Partition})
		}
	}
	if len(cancelled) > 0 {
		results, _ := c.StartMoves(ctx, cancelled, MoveOptions{}) // each result has the error
		for _, r := range results {
			if r.Err != nil && !errors.Is(r.Err, kerr.NoReassignmentInProgress) {
				return r.Err
			}
		}
	}
	for id, t := range state.throttles {
		if len(t.partitions) > 0 {
			err = cmp.Or(err, c.setThrottle(ctx, id, nodeThrottle{}))
		}
	}
	return err
}

// restMax bounds the rest after a step that has waited for a silent node.
const restMax = 10 * time.Second
