package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/promotion"
	"github.com/troupe-broker/troupe/apps/mirror/readiness"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// reportBytesMax limits the stored reports of a mirror.
const reportBytesMax = 1 << 20

// caveats are what a standby lacks besides the newest records.
type caveats struct {
	gaps readiness.Gaps
	// leftOut has a note for each copy that the filters leave out.
	leftOut []string
}

func (f *failover) caveatsOf(named selection) caveats {
	return caveats{f.watcher.standby.gapsOf(named), f.watcher.leftOutNotes(named)}
}

// assess returns the report on the job's topics that are still copies. Its notes lack the gaps.
func (f *failover) assess(ctx context.Context, job promotion.Job, named selection,
	known caveats) (promotion.Report, *image.Image, error) {
	o, img := f.watcher.observeHere(ctx)
	if img == nil {
		return promotion.Report{}, nil, errDeleted
	}
	facts := f.facts(img, o, named)
	copies := job.FailsOver(facts.Topics)
	if !facts.HasCuts && len(copies) > 0 {
		facts.Transactions = f.readTransactions(ctx, img, copies)
	}
	loss, reasons := promotion.EstimateLoss(job, facts)
	loss.WholeTransactions = loss.WholeTransactions && len(known.leftOut) == 0
	notes := slices.Concat(sentences(f.link.name, reasons), known.leftOut)
	return promotion.Report{At: time.Now(), Topics: copies, Loss: loss, Notes: notes}, img, nil
}

// storedReports leaves out a report that cannot be read, so its loss is unknown.
func storedReports(m *message.Mirror) (all promotion.Reports) {
	for _, encoded := range m.Reports {
		var r promotion.Report
		if json.Unmarshal([]byte(encoded), &r) == nil {
			all = append(all, r)
		}
	}
	return all
}

// storeReport comes before the promotion, after which the loss cannot be estimated.
func (f *failover) storeReport(ctx context.Context, r promotion.Report, known caveats) error {
	if len(r.Topics) == 0 {
		return nil
	}
	r.Notes = slices.Concat(r.Notes, known.gaps.AfterFailover().Sentences())
	var size int
	err := f.link.change(ctx, func(q *message.SetMirror) bool {
		all := storedReports(&q.Mirror).With(r)
		q.Mirror.Reports = nil
		size = 0
		for _, report := range all {
			encoded, _ := json.Marshal(report) // it has only texts, numbers and times
			q.Mirror.Reports = append(q.Mirror.Reports, string(encoded))
			size += len(encoded)
		}
		return size <= reportBytesMax
	})
	if size > reportBytesMax {
		return fmt.Errorf("the mirror's reports would have more than %d bytes", reportBytesMax)
	}
	return err
}

// repeatReports puts earlier reports into a result, without the gaps that it will get anyway.
func repeatReports(result *protocol.MirrorPromotion, earlier promotion.Reports, known caveats) {
	result.Loss = new(earlier.Loss())
	present := known.gaps.AfterFailover().Sentences()
	for _, r := range earlier {
		result.Notes = append(result.Notes, fmt.Sprintf("This repeats the report of %s on the failover of %s.",
			r.At.UTC().Format(time.RFC3339), text.Plural(len(r.Topics), "topic")))
		for _, note := range r.Notes {
			if !slices.Contains(present, note) {
				result.Notes = append(result.Notes, note)
			}
		}
	}
}
