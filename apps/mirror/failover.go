package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/promotion"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// failover promotes topics as they are. It does not ask the source.
//
// The mirror ends first, which fixes its cut. The offsets of that cut are committed next, and the
// topics are promoted last. A conductor finishes a failover that it finds.
type failover struct {
	link    *link
	groups  *groupSync
	watcher *watcher
	// turn is held while a failover runs.
	turn turn
}

func (f *failover) run(ctx context.Context, q *protocol.MirrorJob, known caveats) (*protocol.MirrorPromotion, error) {
	if err := f.turn.take(ctx); err != nil {
		return nil, err
	}
	defer f.turn.release()
	job, named := promotion.Job{NamesTopics: len(q.Topics) > 0, DryRun: q.DryRun}, selection{topics: q.Topics}
	before := f.lastFacts(named)
	d := promotion.DecideFailover(job, before, time.Now())
	if d.Verdict == promotion.Refuse {
		return nil, refusalError(f.link.name, d.Reasons[0], false)
	}
	if d.EndsMirror {
		if err := f.link.setState(ctx, message.MirrorFailedOver); err != nil {
			return nil, mirrors.MayTakeEffect(q, err)
		}
	}
	report, img, err := f.assess(ctx, job, named, known)
	if err != nil {
		return nil, err
	}
	result := &protocol.MirrorPromotion{Topics: []string{}, Groups: []string{}, Loss: &report.Loss,
		Notes: sentences(f.link.name, d.Reasons)}
	for _, t := range before.Topics {
		if job.Chooses(t.IsNamed) {
			result.Topics = append(result.Topics, t.Name)
		}
	}
	if job.IsWhole() {
		result.Groups = append(result.Groups, f.movedGroups(ctx, img)...)
	}
	// Until the mirror ends, copies can go beyond the report of an interrupted attempt.
	earlier := storedReports(&img.Mirror(f.link.name).Mirror).Of(result.Topics)
	isFinal := len(report.Topics) == 0 || before.State == message.MirrorFailedOver
	isRepeated := isFinal && earlier.Cover(report.Topics)
	if isRepeated {
		repeatReports(result, earlier, known)
	} else {
		result.Notes = append(result.Notes, report.Notes...)
	}
	if d.Verdict == promotion.Preview {
		result.Ends = endsOf(img, result.Topics)
		return result, nil
	}
	if !isRepeated {
		if err := f.storeReport(ctx, report, known); err != nil {
			result.Notes = append(result.Notes, fmt.Sprintf("Keep this report, which may not be stored: %v.", err))
		}
	}
	return result, f.finish(ctx, q, job, result)
}

// finish promotes the job's topics, and adds their ends to the result.
func (f *failover) finish(ctx context.Context, q *protocol.MirrorJob, job promotion.Job,
	result *protocol.MirrorPromotion) (refusal error) {
	err := insist(ctx, func() error {
		err := f.promoteAsIs(ctx, job, selection{topics: q.Topics})
		if _, isFinal := errors.AsType[final](err); isFinal {
			refusal = err
			return nil
		}
		return err
	})
	if err != nil {
		return mirrors.MayTakeEffect(q, err)
	}
	if err := f.correctEnds(ctx, result.Topics); err != nil {
		result.Notes = append(result.Notes, fmt.Sprintf("Some ends may be too low. Repeat the command: %v.", err))
	}
	result.Ends = endsOf(f.link.node.Image(), result.Topics)
	return refusal
}

// resume finishes the failover of a mirror that has ended.
func (f *failover) resume(ctx context.Context) error {
	if !f.turn.tryTake() {
		return nil
	}
	defer f.turn.release()
	job, all := promotion.Job{}, selection{}
	if _, m := f.link.mirror(); m != nil && !storedReports(&m.Mirror).Cover(job.FailsOver(f.lastFacts(all).Topics)) {
		known := f.caveatsOf(all)
		report, _, err := f.assess(ctx, job, all, known)
		if err != nil {
			return err
		}
		if err := f.storeReport(ctx, report, known); err != nil {
			f.link.node.Log.Warn("the failover's report is not stored", "mirror", f.link.name, "err", err)
		}
	}
	return f.promoteAsIs(ctx, job, all)
}

// promoteAsIs keeps the groups' turn, so no cut moves between the offsets and the promotion.
func (f *failover) promoteAsIs(ctx context.Context, job promotion.Job, named selection) error {
	if err := f.groups.turn.take(ctx); err != nil {
		return err
	}
	defer f.groups.turn.release()
	if len(job.FailsOver(f.lastFacts(named).Topics)) == 0 {
		return nil
	}
	o, img := f.watcher.observeHere(ctx)
	if img == nil {
		return errDeleted
	}
	m := img.Mirror(f.link.name)
	changes, err := decodeChanges(m.Cut.Offsets)
	if err != nil {
		return fmt.Errorf("the offsets of the last cut cannot be read: %w", err)
	}
	changes = slices.DeleteFunc(changes, func(change offsetChange) bool {
		t := f.link.copyOf(img, change.topic)
		return t == nil || !t.IsMirrored() || hasMoved(m, change.group)
	})
	if err := firstPassing(f.groups.apply(ctx, offsetRound{changes: changes})); err != nil {
		return err
	}
	f.link.moveStartsToCut(ctx, img)
	// The source may have had elections since it last answered.
	return f.link.promoteTopics(ctx, img, o, job.FailsOver(f.facts(img, o, named).Topics), image.RecoveryEpochStep)
}

// lastFacts returns those of the present metadata and the watcher's last observation.
func (f *failover) lastFacts(named selection) promotion.FailoverFacts {
	img, m := f.link.mirror()
	if m == nil {
		return promotion.FailoverFacts{Mirror: promotion.Mirror{IsDeleted: true}}
	}
	return f.facts(img, f.watcher.last(), named)
}

// facts returns all but the transactions. img must have the mirror.
func (f *failover) facts(img *image.Image, o *observation, named selection) promotion.FailoverFacts {
	m := img.Mirror(f.link.name)
	facts := promotion.FailoverFacts{
		Mirror:        f.watcher.mirrorFacts(img, o, named),
		AskInterval:   watchInterval,
		IsFailback:    f.link.Failback,
		HasCuts:       m.HasCuts,
		HasReachedCut: m.Cut.Sequence > 0,
		IsCutOfCopies: m.Cut.OfCopies,
		IsCutMixed:    f.watcher.cuts.mayTear(img, m),
		OffsetsAt:     f.groups.last().at,
	}
	if o.sourceErr == nil {
		facts.AnsweredAt = o.at
	}
	return facts
}

// readTransactions asks the leaders of the copies. A partition without a leader reports none.
func (f *failover) readTransactions(ctx context.Context, img *image.Image, copies []string) []promotion.Transaction {
	var all []promotion.Transaction
	add := func(producer int64, at partition, x promotion.Transaction) {
		x.Producer = producer
		x.ID = f.watcher.transactionalID(producer)
		x.Partition = at.String()
		all = append(all, x)
	}
	progress, set := f.link.readProgress(ctx, img, true), kadm.TopicsSet{}
	for _, name := range copies {
		t := img.Topic(name)
		for i := range int32(len(t.Partitions)) {
			set.Add(name, i)
			for producer, millis := range progress[t.PartitionID(i)].Commits {
				add(producer, partition{name, i}, promotion.Transaction{CommitMillis: millis})
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	described, _ := f.link.local.admin().DescribeProducers(ctx, set)
	for _, p := range described.SortedProducers() {
		if producer := p.ProducerID &^ message.MirroredProducer; p.CurrentTxnStartOffset >= 0 {
			add(producer, partition{p.Topic, p.Partition}, promotion.Transaction{IsOpen: true})
		}
	}
	return all
}
