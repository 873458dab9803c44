package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
)

// ExplainTransaction reports why the transaction of a transactional ID is stuck, and whom it holds
// back. An unknown ID is kerr.TransactionalIDNotFound.
func (c *Client) ExplainTransaction(ctx context.Context, id string, o ExplainOptions) (*Explanation, error) {
	return c.explain(ctx, o, func(in *inquiry) (*Explanation, error) {
		t, node, err := in.transaction(ctx, id)
		if lacksCoordinator(err) {
			cause := in.noCoordinator(node, txnStateTopic, "Its producer can neither begin nor end a transaction.")
			return newExplanation("transaction", id, []Cause{cause}, ""), nil
		}
		if err != nil {
			return nil, err
		}
		e := in.explainProducer(ctx, id, t.Producer, t)
		e.Evidence = slices.Insert(e.Evidence, 0, fmt.Sprintf("Its state is %s, with producer %d in epoch %d. Node %d coordinates it.",
			nameText(t.State), t.Producer, t.Epoch, t.Coordinator))
		return e, nil
	})
}

// ExplainProducer is [Client.ExplainTransaction] for a producer ID, which is all that is known of a
// hanging transaction.
func (c *Client) ExplainProducer(ctx context.Context, producer int64, o ExplainOptions) (*Explanation, error) {
	return c.explain(ctx, o, func(in *inquiry) (*Explanation, error) {
		var t *Transaction
		if known, _ := in.listTransactions(ctx, []int64{producer}); len(known) > 0 {
			t = &known[0]
		}
		return in.explainProducer(ctx, fmt.Sprintf("of producer %d", producer), producer, t), nil
	})
}

// explainProducer explains all that a producer has open. t is nil if no coordinator knows it.
func (in *inquiry) explainProducer(ctx context.Context, name string, producer int64, t *Transaction) *Explanation {
	parts, _ := in.openParts(ctx, in.unstablePartitions(ctx))
	parts = slices.DeleteFunc(parts, func(p TransactionPart) bool { return p.Producer != producer })
	traced := in.traceParts(ctx, parts)
	if t != nil && t.IsOpen() && traced.owners[producer] == nil {
		traced.owners[producer] = t
	}
	causes := in.hangingCauses(traced)
	if t := traced.owners[producer]; t != nil && t.IsOpen() {
		causes = append(causes, in.openCause(ctx, t, traced.coordinated))
	}
	e := newExplanation("transaction", name, causes, "No transaction is open, so it holds back no consumer.")
	e.Evidence = append(e.Evidence, in.heldGroups(ctx, parts)...)
	return e
}

// transactionCauses returns a cause for each transaction that is open in some partitions.
func (in *inquiry) transactionCauses(ctx context.Context, partitions []partitionRef) []Cause {
	parts, _ := in.openParts(ctx, partitions)
	return in.tracedCauses(ctx, in.traceParts(ctx, parts))
}

func (in *inquiry) tracedCauses(ctx context.Context, traced tracedParts) []Cause {
	causes := in.hangingCauses(traced)
	for _, parts := range partsByProducer(traced.coordinated) {
		// Healthy producers nearly always have a transaction open.
		if t := traced.owners[parts[0].Producer]; t.Age() > in.Patience {
			causes = append(causes, in.openCause(ctx, t, parts))
		}
	}
	return causes
}

func partsByProducer(parts []TransactionPart) (grouped [][]TransactionPart) {
	byProducer := map[int64][]TransactionPart{}
	for _, p := range parts {
		byProducer[p.Producer] = append(byProducer[p.Producer], p)
	}
	for _, producer := range slices.Sorted(maps.Keys(byProducer)) {
		grouped = append(grouped, byProducer[producer])
	}
	return grouped
}

// describeParts returns the partitions of a transaction, a line for each, and the time since its
// newest record.
func describeParts(parts []TransactionPart) (partitions []partitionRef, evidence []string, idle time.Duration) {
	idle = unknownAge
	for _, p := range parts {
		partitions = append(partitions, p.place())
		idle = min(idle, time.Since(p.LastWritten))
		evidence = append(evidence, fmt.Sprintf("In %s it begins at offset %d. Its newest record there is %s old.",
			p.place(), p.StartOffset, spanText(time.Since(p.LastWritten))))
	}
	return partitions, evidence, idle
}

// hangingCauses returns the causes for transactions that no coordinator is known to end.
func (in *inquiry) hangingCauses(traced tracedParts) (causes []Cause) {
	for _, parts := range partsByProducer(traced.hanging) {
		partitions, evidence, _ := describeParts(parts)
		producer := strconv.FormatInt(parts[0].Producer, 10)
		c := Cause{Reason: ReasonHangingTransaction, Stuck: true, Evidence: evidence,
			Text: fmt.Sprintf("A transaction of producer %s hangs in %s: no coordinator knows it, so no timeout will end it. "+
				"Consumers with read_committed cannot read past its start.", producer, partitionsText(partitions)),
			Remedies: []Remedy{in.remedy("Nothing else ends it, so abort it. Consumers with read_committed then never get its records:", "txn end", nil, "--producer", producer)}}
		if t := traced.owners[parts[0].Producer]; t != nil {
			c.Transaction = t.ID
		}
		causes = append(causes, c)
	}
	for _, parts := range partsByProducer(traced.unknown) {
		if partitions, evidence, idle := describeParts(parts); idle > in.Patience {
			causes = append(causes, Cause{Reason: ReasonOpenTransaction, Stuck: true, isUnsure: true, Evidence: evidence,
				Text: fmt.Sprintf("Producer %d has a transaction open in %s, and has written nothing there for %s. "+
					"Consumers with read_committed cannot read past its start.", parts[0].Producer, partitionsText(partitions), spanText(idle)),
				Remedies: []Remedy{{Text: "Start the nodes that are down, or retry as a user who may describe all transactional IDs."}}})
		}
	}
	return causes
}

// openCause describes a transaction that its coordinator has as open. parts are those that are
// known.
func (in *inquiry) openCause(ctx context.Context, t *Transaction, parts []TransactionPart) Cause {
	if !t.IsOngoing() {
		return in.markerCause(ctx, t)
	}
	return in.ongoingCause(t, parts, in.transactionFacts(ctx, t, parts))
}

// ongoingCause describes a transaction whose end is not decided.
func (in *inquiry) ongoingCause(t *Transaction, parts []TransactionPart, facts progress.Transaction) Cause {
	partitions, evidence, _ := describeParts(parts)
	state := facts.Judge(in.Patience)
	c := Cause{Reason: ReasonOpenTransaction, Transaction: t.ID, Evidence: evidence, Stuck: state.IsLate() && len(parts) > 0,
		isUnsure: state == progress.Overdue}
	c.Text = fmt.Sprintf("Transaction %s has been open for %s", nameText(t.ID), spanText(t.Age()))
	if len(parts) > 0 {
		c.Text += fmt.Sprintf(", and its producer last wrote %s ago. Consumers with read_committed cannot read past its start in %s",
			spanText(facts.Idle), partitionsText(partitions))
	}
	if left := t.Timeout() - t.Age(); left > 0 {
		c.Text += fmt.Sprintf(". The coordinator aborts it in %s, at its timeout of %s.", spanText(left), spanText(t.Timeout()))
	} else {
		c.Text += fmt.Sprintf(". Its timeout of %s has passed, so the coordinator is about to abort it.", spanText(t.Timeout()))
	}
	if len(t.Partitions[groupStateTopic]) > 0 {
		c.Evidence = append(c.Evidence, "It includes offsets of a group. A member that takes over their partitions waits for its end.")
	}
	if facts.Longest > 0 {
		c.Evidence = append(c.Evidence, "Its producer's recent transactions took up to "+spanText(max(facts.Longest, time.Second))+".")
	}
	if state.IsLate() {
		c.Remedies = []Remedy{{Text: "Look at the producer's log. If it has exited or hangs, restart it: it then ends its own transaction."},
			in.remedy("As a last resort, abort the transaction and fence the producer. Its records are discarded, "+
				"and lost if the producer has counted them as written, as Flink does at a checkpoint:", "txn end", []string{t.ID})}
	}
	return c
}

// deletedCauses returns a cause if a transaction has written to topics that were deleted since, and
// only their markers are missing.
func (in *inquiry) deletedCauses(partitions []partitionRef) []Cause {
	isLive := func(p partitionRef) bool { return !protocol.IsAlias(p.topic) }
	if len(partitions) == 0 || slices.ContainsFunc(partitions, isLive) {
		return nil
	}
	c := Cause{Text: "It has records in " + topicInWords(partitions[0].topic) + ", which takes no marker."}
	c.Remedies = []Remedy{{Text: "Start the nodes that have its replicas: see 'troupe partition list --troubled'."}}
	for _, alias := range slices.Sorted(maps.Keys(indexesByTopic(partitions))) {
		purge := purgeCommand(alias)
		c.Remedies = append(c.Remedies, in.remedy("If they are lost, purge the topic, which can then no longer be undeleted:",
			"topic delete", purge.Args, purge.Flags...))
	}
	return []Cause{c}
}

// markerCause describes a transaction whose end is decided.
func (in *inquiry) markerCause(ctx context.Context, t *Transaction) Cause {
	decision, partitions := "abort", partitionsIn(t.Partitions)
	if t.State == txnPrepareCommit {
		decision = "commit"
	}
	c := Cause{Reason: ReasonUnwrittenMarkers, Transaction: t.ID, Text: fmt.Sprintf(
		"The coordinator has decided to %s transaction %s, and is writing its markers.", decision, nameText(t.ID))}
	obstacles := slices.Concat(in.leaderCauses(partitions), in.minISRCauses(ctx, partitions))
	if len(obstacles) == 0 && t.Age() > in.Patience {
		obstacles = in.deletedCauses(partitions)
	}
	if len(obstacles) == 0 {
		c.tentative = true
		c.Stuck = in.Watch > 0 && t.Age() > in.Patience
		c.Evidence = []string{"Markers are missing in " + text.Plural(len(partitions), "partition") + ": " + partitionsText(partitions) + "."}
		return c
	}
	c.Stuck = true
	c.Text = fmt.Sprintf("The coordinator has decided to %s transaction %s, but cannot write all markers. %s "+
		"It keeps trying, and the producer cannot begin another transaction.", decision, nameText(t.ID), obstacles[0].Text)
	for _, o := range obstacles {
		c.Evidence = append(c.Evidence, o.Evidence...)
		c.Remedies = append(c.Remedies, o.Remedies...)
	}
	return c
}

// heldGroups names the groups that have not passed the start of transactions.
func (in *inquiry) heldGroups(ctx context.Context, parts []TransactionPart) []string {
	if len(parts) == 0 {
		return nil
	}
	groups, _ := in.listGroups(ctx) // the failure is noted
	in.loadCommitted(ctx, groups)
	var names []string
	for _, g := range groups {
		if slices.ContainsFunc(parts, func(p TransactionPart) bool {
			offset, ok := g.committed[p.place()]
			return ok && offset <= p.StartOffset
		}) {
			names = append(names, nameText(g.name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"These groups have not passed the transaction's start, and stop there with read_committed: " + text.List(names) + "."}
}
