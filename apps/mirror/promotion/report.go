package promotion

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Report is what a failover has found before it made topics writable. Its JSON is a stored format.
type Report struct {
	At     time.Time           `json:"at"`
	Topics []string            `json:"topics"`
	Loss   protocol.MirrorLoss `json:"loss"`
	Notes  []string            `json:"notes,omitempty"`
}

// Reports describe a mirror's failovers, the oldest first. No topic is in two of them.
type Reports []Report

// With adds a report. It replaces the reports of earlier attempts with any of its topics.
func (all Reports) With(next Report) Reports {
	return append(slices.DeleteFunc(slices.Clone(all), hasAny(next.Topics)), next)
}

// Of returns the reports that have any of some topics.
func (all Reports) Of(topics []string) Reports {
	has := hasAny(topics)
	return slices.DeleteFunc(slices.Clone(all), func(r Report) bool { return !has(r) })
}

func hasAny(topics []string) func(Report) bool {
	wanted := map[string]bool{}
	for _, name := range topics {
		wanted[name] = true
	}
	return func(r Report) bool {
		return slices.ContainsFunc(r.Topics, func(name string) bool { return wanted[name] })
	}
}

// Cover reports whether each of some topics has a report.
func (all Reports) Cover(topics []string) bool {
	covered := map[string]bool{}
	for _, r := range all {
		for _, name := range r.Topics {
			covered[name] = true
		}
	}
	return !slices.ContainsFunc(topics, func(name string) bool { return !covered[name] })
}

// Loss adds up the losses. Several failovers end at different cuts, which can tear transactions.
func (all Reports) Loss() (sum protocol.MirrorLoss) {
	for i, r := range all {
		if i == 0 || r.Loss.CompleteAt.Before(sum.CompleteAt) {
			sum.CompleteAt = r.Loss.CompleteAt
		}
		sum.Records += r.Loss.Records
		sum.SetAside += r.Loss.SetAside
		sum.WholeTransactions = r.Loss.WholeTransactions && i == 0
		sum.MayBeTorn = append(sum.MayBeTorn, r.Loss.MayBeTorn...)
	}
	return sum
}
