package metadata

import (
	"maps"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// sizeLifetime is how long a reported size counts. A node reports at least twice in that time.
const sizeLifetime = 70 * time.Second

// SizeLedger has the sizes of partitions, as their leaders have last reported them. It is by
// partition, so that none counts twice after a change of leader. Only the quorum's leader has one,
// in memory. The zero value is empty.
type SizeLedger struct {
	sizes map[message.PartitionID]reportedSize
}

type reportedSize struct {
	bytes int64
	at    time.Time
}

// Add takes a report.
func (l *SizeLedger) Add(m *message.PartitionSizes, now time.Time) {
	if l.sizes == nil {
		l.sizes = map[message.PartitionID]reportedSize{}
	}
	for _, s := range m.Sizes {
		l.sizes[s.Partition] = reportedSize{max(s.Bytes, 0), now}
	}
}

// Sum adds up each budget. It forgets old sizes, unless their partition has no leader to renew
// them.
func (l *SizeLedger) Sum(img *image.Image, now time.Time) *BudgetSums {
	maps.DeleteFunc(l.sizes, func(id message.PartitionID, s reportedSize) bool {
		if now.Sub(s.at).Abs() <= sizeLifetime {
			return false
		}
		_, p := img.Partition(id)
		return p == nil || p.Leader != message.NoNode
	})
	all := &BudgetSums{}
	for b := range img.Budgets() {
		sum := budgetSum{Budget: b, isComplete: true}
		for t := range img.TopicsUnder(b) {
			for i := range int32(len(t.Partitions)) {
				size, isKnown := l.sizes[t.PartitionID(i)]
				sum.bytes += size.bytes
				sum.isComplete = sum.isComplete && (isKnown || t.Partitions[i].Leader == message.NoNode)
			}
		}
		all.sums = append(all.sums, sum)
	}
	return all
}

// BudgetSums is the controller's request to record which budgets are full. It must be decided on
// the image from which it was made, and has no answer.
type BudgetSums struct{ sums []budgetSum }

type budgetSum struct {
	image.Budget
	bytes int64
	// isComplete is false while a leader has not reported a partition. bytes is then a lower bound.
	isComplete bool
}

// Measured returns the sums that are complete.
func (m *BudgetSums) Measured() *message.BudgetsMeasured {
	measured := &message.BudgetsMeasured{}
	for _, s := range m.sums {
		if s.isComplete {
			measured.Sums = append(measured.Sums, message.BudgetSum{Prefix: s.Prefix, Bytes: s.bytes})
		}
	}
	return measured
}

// decide closes a budget on a lower bound, but opens it only on a complete sum. So a new leader of
// the quorum, which knows no sizes at first, lets no full budget take records.
func (m *BudgetSums) decide(t *task) {
	for _, s := range m.sums {
		of := message.Resource{Kind: message.ResourceBudget, Name: s.Prefix}
		switch isFull := s.Bytes > 0 && s.bytes >= s.Bytes; {
		case isFull && s.FullAt == 0:
			t.apply(&message.ConfigRecord{Resource: of, Key: message.BudgetFullAt,
				Value: new(strconv.FormatInt(s.bytes, 10))})
		case !isFull && s.FullAt > 0 && s.isComplete:
			t.apply(&message.ConfigRecord{Resource: of, Key: message.BudgetFullAt})
		}
	}
}
