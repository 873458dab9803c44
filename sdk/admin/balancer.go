package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const (
	// runningMax bounds the moves in progress, and copiesMax those to one node.
	runningMax = 1000
	copiesMax  = 100
	// A node gets further moves while those in progress copy less than it can in copyAhead.
	copyAhead = 10 * time.Second
	// startPatience is how long a node may take to show a move that the controller has accepted.
	startPatience = 5 * time.Second
)

// balancer balances once, or again and again if it is automatic. Each step looks at the cluster,
// and continues from what it finds there.
type balancer struct {
	client  *Client
	options BalanceOptions
	report  func(BalanceProgress)
	// given is the only plan to carry out; nil if the balancer makes its own plans.
	given *BalancePlan
	// isAutomatic is set if it runs for auto.balance.enable.
	isAutomatic bool
	// interval is auto.balance.interval.ms, once a step has read it.
	interval time.Duration
	// balancedNodes are the nodes of the last round that has ended well, and unevenChecks counts the
	// rounds that were put off since.
	balancedNodes []int32
	unevenChecks  int

	balanceRound
}

// balanceRound is one balance, from its first plan to the end of its moves.
type balanceRound struct {
	// plans counts the plans so far. nodes are those of the last, and waiting its moves that have not
	// started.
	plans   int
	nodes   []int32
	waiting []BalanceMove
	running map[partitionRef]runningMove
	// endedBytes is the sum of the moves that have ended.
	endedBytes int64
	progress   BalanceProgress
	// isPutOff is set if the nodes have not been uneven for long enough.
	isPutOff bool
}

type runningMove struct {
	BalanceMove
	started time.Time
}

// run takes steps until the round ends, or until the context does if the balancer is automatic.
func (b *balancer) run(ctx context.Context) error {
	b.beginRound()
	for {
		began, pause, hasEnded := time.Now(), movePollInterval, true
		err := panics.Try(func() error {
			isDone, err := b.step(ctx)
			hasEnded = isDone || b.endsRound(err)
			return err
		})
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case hasEnded && !b.isAutomatic:
			return err
		case hasEnded:
			if err == nil && !b.isPutOff {
				b.balancedNodes = b.nodes
				b.unevenChecks = 0
			}
			b.beginRound()
			pause = cmp.Or(b.interval, firstCheckInterval)
		}
		b.reportStep(err)
		if !delay.For(ctx, max(pause, min(restFactor*time.Since(began), restMax))) {
			return ctx.Err()
		}
	}
}

func (b *balancer) beginRound() {
	b.balanceRound = balanceRound{running: map[partitionRef]runningMove{}}
}

// endsRound reports whether an error does. A round that has moves outlasts failures that can pass.
func (b *balancer) endsRound(err error) bool {
	refused, isRefused := errors.AsType[*kerr.Error](err)
	return err != nil && (b.progress.Moves == 0 || isRefused && !refused.Retriable || errors.Is(err, ErrBalanceAutomatic))
}

func (b *balancer) reportStep(err error) {
	b.progress.Paused = ""
	b.progress.Err = err
	if errors.Is(err, ErrUnsettled) || errors.Is(err, ErrNoMajority) {
		b.progress.Paused = err.Error()
		b.progress.Err = nil
	}
	if b.report != nil {
		b.report(b.progress)
	}
}

func (b *balancer) step(ctx context.Context) (isDone bool, err error) {
	state, err := b.client.describeBalance(ctx)
	if err != nil {
		return false, err
	}
	b.interval = state.interval
	if state.isAutomatic && !b.isAutomatic {
		return false, ErrBalanceAutomatic
	}
	if b.options.Throttle > 0 {
		state.throttle = b.options.Throttle
	}
	b.followDeletions(state)
	b.adoptMoves(state)
	unelected := b.endMoves(state)
	unsettled := state.unsettled(func(s Partition) bool { return b.running[s.key()].Replicas != nil })
	var next []Move
	if unsettled == "" {
		next = b.chooseMoves(state)
	}
	// A move's throttle comes before it in the metadata.
	if err := b.updateThrottles(ctx, state); err != nil {
		b.putBack(next)
		return false, err
	}
	if err := errors.Join(b.startMoves(ctx, next), b.elect(ctx, unelected)); err != nil {
		return false, err
	}
	switch {
	case unsettled != "":
		return false, refuse(ErrUnsettled, "%s", unsettled)
	case len(b.running)+len(b.waiting) > 0:
		return false, nil
	}
	return b.planAgain(ctx, state)
}

// planAgain fills the waiting moves, and reports whether there are none.
func (b *balancer) planAgain(ctx context.Context, state *balanceState) (isDone bool, err error) {
	if b.progress.Moves > 0 && b.report != nil {
		b.report(b.progress)
	}
	if b.given != nil {
		return b.queueGiven(state)
	}
	if nodes := state.takingReplicas(); !slices.Equal(b.nodes, nodes) {
		b.nodes = nodes
		b.plans = 0
	}
	if b.plans == plansMax {
		return true, nil
	}
	plan, err := b.client.planBalance(ctx, state, b.options)
	if err != nil || len(plan.Moves) == 0 {
		return err == nil, err
	}
	if b.isAutomatic && b.progress.Moves == 0 {
		b.unevenChecks++
		b.isPutOff = b.unevenChecks < unevenChecksMin && slices.Equal(b.nodes, b.balancedNodes)
	}
	if b.isPutOff {
		return true, nil
	}
	b.plans++
	b.waiting = plan.Moves
	b.progress.Moves += len(plan.Moves)
	b.progress.Bytes += plan.Bytes
	return false, nil
}

// queueGiven is planAgain for a given plan. Later calls repeat the moves that have not taken
// effect, as after a lost request.
func (b *balancer) queueGiven(state *balanceState) (isDone bool, err error) {
	b.nodes = state.takingReplicas()
	hasSameNodes := slices.EqualFunc(b.given.Nodes, b.nodes, func(n NodeBalance, id int32) bool { return n.ID == id })
	skipped := 0
	for _, m := range b.given.Moves {
		s := state.partition(m.key())
		switch {
		case s == nil, b.plans > 0 && slices.Equal(s.Replicas, m.Replicas):
		case hasSameNodes && m.fits(*s) && b.plans < plansMax:
			b.waiting = append(b.waiting, m)
			b.progress.Moves++
			b.progress.Bytes += m.Bytes
		case !slices.Equal(s.Replicas, m.Replicas):
			skipped++
		}
	}
	b.plans++
	if len(b.waiting) == 0 && skipped > 0 {
		return true, fmt.Errorf("%w: %d of %d moves were not made", ErrPlanOutdated, skipped, len(b.given.Moves))
	}
	return len(b.waiting) == 0, nil
}

// followDeletions keeps the running moves whose topics were deleted, under their aliases.
func (b *balancer) followDeletions(state *balanceState) {
	for _, s := range state.deleted {
		name, _, _ := protocol.SplitAlias(s.Topic)
		key := partitionRef{name, s.Partition}
		m, isRunning := b.running[key]
		if live := state.partition(key); isRunning && state.isThrottled(s) && (live == nil || !live.Moving()) {
			delete(b.running, key)
			m.Topic = s.Topic
			b.running[s.key()] = m
		}
	}
}

// adoptMoves takes over the moves that an earlier balance has started.
func (b *balancer) adoptMoves(state *balanceState) {
	for _, s := range state.StoredPartitions() {
		if _, known := b.running[s.key()]; known || !state.isThrottled(s) {
			continue
		}
		b.running[s.key()] = runningMove{BalanceMove: BalanceMove{Move: Move{s.Topic, s.Partition, s.targetReplicas()}, From: s.originReplicas()}}
		b.progress.Moves++
	}
}

// endMoves forgets the moves that are complete, or that somebody has cancelled or replaced. It
// returns those that lack only their election.
func (b *balancer) endMoves(state *balanceState) (unelected kadm.TopicsSet) {
	for key, m := range b.running {
		s := state.partition(key)
		switch {
		case s == nil:
		case s.Moving() && slices.Equal(s.targetReplicas(), m.Replicas):
			continue
		case !s.Moving() && slices.Equal(s.Replicas, m.Replicas):
			leader := state.preferredLeader(s.Replicas)
			if s.Leader != leader && slices.Contains(s.ISR, leader) && state.isFit(leader) {
				unelected.Add(s.Topic, s.Partition)
				continue
			}
		case (s.Repairing || !s.Moving() && slices.Equal(s.Replicas, m.From)) && time.Since(m.started) < startPatience:
			continue
		}
		delete(b.running, key)
		b.progress.Done++
		b.endedBytes += m.Bytes
	}
	return unelected
}

// chooseMoves makes the next waiting moves running ones, and returns them. It drops those that were
// planned for other nodes or other replicas than there are now.
func (b *balancer) chooseMoves(state *balanceState) (next []Move) {
	copies, bytes := map[int32]int{}, map[int32]int64{}
	count := func(m *BalanceMove) {
		for _, id := range m.added() {
			copies[id]++
			bytes[id] += m.Bytes
		}
	}
	for _, m := range b.running {
		count(&m.BalanceMove)
	}
	isBusy := func(id int32) bool {
		return copies[id] >= copiesMax || float64(bytes[id]) >= float64(state.throttle)*copyAhead.Seconds()
	}
	hasSameNodes := slices.Equal(b.nodes, state.takingReplicas())
	b.waiting = slices.DeleteFunc(b.waiting, func(m BalanceMove) bool {
		switch s := state.partition(m.key()); {
		case !hasSameNodes || s == nil || !m.fits(*s):
			b.progress.Moves--
			b.progress.Bytes -= m.Bytes
		case len(b.running) >= runningMax || slices.ContainsFunc(m.added(), isBusy):
			return false
		default:
			count(&m)
			b.running[m.key()] = runningMove{m, time.Now()}
			next = append(next, m.Move)
		}
		return true
	})
	return next
}

// fits reports whether a partition is still as the move's plan has found it. A rack repair that has
// begun since has changed the order of its replicas.
func (m *BalanceMove) fits(s Partition) bool {
	if s.Repairing {
		return slices.Equal(slices.Sorted(slices.Values(s.originReplicas())), slices.Sorted(slices.Values(m.From)))
	}
	return slices.Equal(s.Replicas, m.From)
}

// putBack lets chosen moves wait again.
func (b *balancer) putBack(moves []Move) {
	for _, m := range moves {
		key := partitionRef{m.Topic, m.Partition}
		b.waiting = append(b.waiting, b.running[key].BalanceMove)
		delete(b.running, key)
	}
}

// updateThrottles gives each node that is alive the throttle for its running moves, and measures
// them. The rate includes their new records, or a busy partition would never catch up.
func (b *balancer) updateThrottles(ctx context.Context, state *balanceState) error {
	loads, err := b.measure(ctx, state)
	if err != nil {
		return err
	}
	wanted := map[int32]nodeThrottle{}
	for key, m := range b.running {
		for _, id := range m.added() {
			t := wanted[id]
			t.partitions = append(t.partitions, Partition{Topic: key.topic, Partition: key.index}.Name())
			t.rate += loads.traffic[key].Written
			wanted[id] = t
		}
	}
	for id, has := range state.throttles {
		t := wanted[id]
		slices.Sort(t.partitions)
		t.rate = max(t.rate+state.throttle, state.throttle) // the sum can overflow
		isNear := len(t.partitions) == 0 || max(t.rate-has.rate, has.rate-t.rate) <= state.throttle/10
		if slices.Equal(t.partitions, has.partitions) && isNear {
			continue
		}
		if err := b.client.setThrottle(ctx, id, t); err != nil {
			return err
		}
	}
	return nil
}

// measure returns the loads of the running moves, and updates the copied bytes.
func (b *balancer) measure(ctx context.Context, state *balanceState) (*partitionLoads, error) {
	b.progress.Copied = b.endedBytes
	if len(b.running) == 0 {
		return &partitionLoads{}, nil
	}
	topics := map[string]bool{}
	for key := range b.running {
		topics[key.topic] = true
	}
	q := vitals.Query{Partitions: true, Sizes: true, Only: onlyIfFew(slices.Collect(maps.Keys(topics)))}
	loads, err := b.client.askForLoads(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("ask for the sizes of partitions: %w", err)
	}
	for key, m := range b.running {
		s := state.partition(key)
		switch p := loads.progressOf(*s); {
		case s.Moving():
			b.progress.Bytes += max(p.Bytes-m.Bytes, 0)
			m.Bytes = max(m.Bytes, p.Bytes)
			b.running[key] = m
			b.progress.Copied += p.Copied
		case slices.Equal(s.Replicas, m.Replicas):
			b.progress.Copied += m.Bytes
		}
	}
	return loads, nil
}

func (b *balancer) startMoves(ctx context.Context, moves []Move) error {
	if len(moves) == 0 {
		return nil
	}
	// Each result has the error of the request.
	results, _ := b.client.requestMoves(ctx, moves, MoveOptions{KeepReplicaCount: true}, protocol.PlannedMoves)
	for _, r := range results {
		if r.Err != nil && !errors.Is(r.Err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("move %s/%d: %w", r.Topic, r.Partition, r.Err)
		}
	}
	return nil
}

// elect asks for the preferred leaders. The next step sees which elections have failed.
func (b *balancer) elect(ctx context.Context, partitions kadm.TopicsSet) error {
	if len(partitions) == 0 {
		return nil
	}
	if _, err := b.client.kadm.ElectLeaders(ctx, kadm.ElectPreferredReplica, partitions); err != nil {
		return fmt.Errorf("elect leaders: %w", err)
	}
	return nil
}
