package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/promotion"
	"github.com/troupe-broker/troupe/apps/mirror/readiness"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// promotionPause is the time between two attempts.
const promotionPause = 100 * time.Millisecond

// promoter takes the steps of one promotion, which makes topics writable once they have all records
// of the source, and moves groups. promotion.Decide chooses each step.
type promoter struct {
	link    *link
	topics  *topicSync
	groups  *groupSync
	cuts    *cutSync
	watcher *watcher
	caller  caller
	named   selection
	// keepsSourceWritable is the job's.
	keepsSourceWritable bool

	state promotion.State
	facts promotion.Facts
	// atStart is the mirror when the attempt began, and atCheck when the ends were last read.
	atStart, atCheck *image.Mirror
	// seen has those ends.
	seen *observation
	// ahead are the groups that the job moves with a higher offset here than at the source.
	ahead []string
	// unread are the groups whose offsets could not be compared.
	unread []string
	// gaps are from before the last step, and released has the notes on replaced streams.
	gaps     readiness.Gaps
	released []string
	// stillOpen has the notes on promoted topics that the source could not close.
	stillOpen []string
	// isInspected: the job has read the source for its gaps, which further attempts do not repeat.
	isInspected bool
}

func (c *conductor) promote(ctx context.Context, q *protocol.MirrorJob,
	by caller) (*protocol.MirrorPromotion, readiness.Gaps, error) {
	p := &promoter{link: c.link, topics: c.topics, groups: c.groups, cuts: c.cuts, watcher: c.watcher,
		caller: by, named: selection{q.Topics, q.Groups}, keepsSourceWritable: q.KeepSourceWritable}
	s := c.watcher.standby
	if q.DryRun {
		s.refresh(ctx)
	}
	result, err := p.run(ctx, promotion.Job{NamesTopics: len(q.Topics) > 0, NamesGroups: len(q.Groups) > 0,
		DryRun: q.DryRun, Quiet: q.Quiet})
	if err == nil && q.DryRun {
		p.gaps = s.gapsOf(p.named)
		p.released, err = s.releaseSubjects(ctx, p.named, true)
		err = cmp.Or(err, s.refusePromotion(p.gaps))
	}
	if result != nil {
		result.Notes = slices.Concat(result.Notes, p.released, p.stillOpen)
		if len(p.unread) > 0 {
			result.Notes = append(result.Notes, "Not checked: the offsets of "+nameSome("group", p.unread)+
				", which could not be read. Compare them on both clusters.")
		}
	}
	return result, p.gaps, err
}

func (p *promoter) run(ctx context.Context, job promotion.Job) (*protocol.MirrorPromotion, error) {
	p.state = promotion.Begin(job, time.Now())
	name, lagMax := p.link.name, int64(0)
	for {
		err := p.takeStep(ctx)
		p.facts.Err = err
		_, p.facts.IsFinal = errors.AsType[final](err)
		var d promotion.Decision
		p.state, d = promotion.Decide(p.state, p.facts, time.Now())
		if len(d.Reasons) > 0 && d.Reasons[0].Kind == promotion.EndUnknown {
			delay.Wake(p.topics.wake)
		}
		switch d.Verdict {
		case promotion.Continue, promotion.Promote: // the state has the next step
		case promotion.Wait:
			lagMax = max(lagMax, d.Lag)
			waiting := sentences(name, d.Reasons)
			p.caller.report(protocol.MirrorProgress{Waiting: waiting, Done: lagMax - d.Lag, Total: lagMax})
			if !delay.For(ctx, promotionPause) {
				return nil, ctx.Err()
			}
		case promotion.Refuse:
			return nil, refusalError(name, d.Reasons[0], d.GivesUp)
		case promotion.Preview:
			p.findAhead(ctx)
			result := p.result(job.Notes(promotion.Mirror{}, nil, p.ahead))
			result.Waiting = sentences(name, d.Reasons)
			return result, nil
		case promotion.Done:
			return p.result(p.notes(ctx)), nil
		case promotion.NothingLeft:
			return p.result(nil), nil
		}
	}
}

// takeStep adds what the state's step finds to the facts.
func (p *promoter) takeStep(ctx context.Context) (err error) {
	switch p.state.Step {
	case promotion.ReadMirror:
		p.readMirror()
	case promotion.FindTopics:
		err = p.syncTopics(ctx)
	case promotion.ReadEnds:
		err = p.readEnds(ctx)
	case promotion.ReadTransactions:
		err = p.readTransactions(ctx)
	case promotion.ReadStarts:
		err = p.readStarts(ctx)
	case promotion.ListGroups:
		err = p.listGroups(ctx)
	case promotion.CopyRest:
		err = p.copyRest(ctx)
	case promotion.Confirm:
		err = p.caller.confirm(ctx)
	case promotion.Finish:
		err = p.finish(ctx)
	}
	return err
}

func (p *promoter) readMirror() {
	_, p.atStart = p.link.mirror()
	p.facts = promotion.Facts{Mirror: promotion.Mirror{IsDeleted: p.atStart == nil}}
	if p.atStart != nil {
		p.facts.State = p.atStart.State
		p.facts.Groups = p.lastGroups(p.atStart)
	}
}

// lastGroups returns the groups as the last round of their copying has found them.
func (p *promoter) lastGroups(m *image.Mirror) []promotion.Group {
	return p.watcher.groupFacts(m, p.groups.last(), p.named)
}

func (p *promoter) syncTopics(ctx context.Context) error {
	if err := p.topics.sync(ctx, true); err != nil {
		return fmt.Errorf("the source's topics cannot be read: %w", err)
	}
	return nil
}

// readEnds replaces all facts, so that the second check uses none of the first.
func (p *promoter) readEnds(ctx context.Context) error {
	o, img := p.watcher.observe(ctx, true)
	if img == nil {
		p.facts.IsDeleted = true
		return nil
	}
	if o.sourceErr != nil {
		return fmt.Errorf("the source does not answer: %w", o.sourceErr)
	}
	p.seen = o
	p.atCheck = img.Mirror(p.link.name)
	p.facts = promotion.Facts{Mirror: p.watcher.mirrorFacts(img, o, p.named), EndsAt: o.at, EndsErr: o.endsErr}
	return nil
}

// copied returns the partitions that still have to get records, and the facts of each.
func (p *promoter) copied() (partitions []partition, facts []*promotion.Partition) {
	for _, t := range p.facts.Topics {
		if !p.state.Copies(t) {
			continue
		}
		for i := range t.Partitions {
			partitions = append(partitions, partition{t.Name, int32(i)})
			facts = append(facts, &t.Partitions[i])
		}
	}
	return partitions, facts
}

func (p *promoter) readTransactions(ctx context.Context) error {
	partitions, facts := p.copied()
	stable, err := p.link.source.offsets(ctx, lastStable, partitions)
	if err != nil {
		return fmt.Errorf("the source's transactions cannot be read: %w", err)
	}
	for i, at := range partitions {
		facts[i].SourceStable = stable[at]
	}
	return nil
}

func (p *promoter) readStarts(ctx context.Context) error {
	partitions, facts := p.copied()
	source, err := p.link.source.offsets(ctx, logStart, partitions)
	if err != nil {
		return fmt.Errorf("the source's log starts cannot be read: %w", err)
	}
	img := p.link.node.Image()
	here, _ := p.link.local.offsets(ctx, logStart, partitions) // one without a leader is missing
	for i, at := range partitions {
		facts[i].SourceStart = source[at]
		facts[i].Start, facts[i].HasStart = here[at]
	}
	unexpired := map[partition]int64{}
	for i, at := range partitions {
		if here[at] <= source[at] || !facts[i].IsConfirmed { // a rewind may be under way
			continue
		}
		if _, isRead := unexpired[at]; !isRead {
			starts, err := p.link.unexpiredStarts(ctx, at.topic)
			if err != nil {
				return fmt.Errorf("the source's oldest records cannot be found: %w", err)
			}
			maps.Copy(unexpired, starts)
		}
		if here[at] > unexpired[at] {
			facts[i].IsConfirmed = false // the promotion waits for it
			if err := p.copyAnew(ctx, img, at); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyAnew empties a partition that lacks the source's oldest records. Its own retention can delete
// those between the comparison of a failback and the adoption.
func (p *promoter) copyAnew(ctx context.Context, img *image.Image, at partition) error {
	t := p.link.copyOf(img, at.topic)
	if p.state.DryRun || t == nil || t.Partition(at.index) == nil {
		return nil
	}
	change := message.MirrorTopicChange{Op: message.MirrorStartOver, Name: t.Name, ID: t.ID,
		Partitions: []message.MirrorPosition{{Index: at.index, LeaderEpoch: t.Partition(at.index).LeaderEpoch}}}
	problems, err := p.link.local.alterTopics(ctx, p.link.definition, []message.MirrorTopicChange{change})
	if err != nil {
		return err
	}
	return problemError(problems[0])
}

// lateStart describes a copy that lacks the oldest records of its source.
func lateStart(at partition, here, source int64) string {
	return fmt.Sprintf("%s starts at offset %d here, and at %d at the source. "+
		"To copy it anew, run `troupe topic delete %s` here", at, here, source, at.topic) + backupFirst(at.topic)
}

func (p *promoter) listGroups(ctx context.Context) error {
	atSource, err := p.link.source.groups(ctx)
	if err != nil {
		return fmt.Errorf("the source's groups cannot be listed: %w", err)
	}
	maps.DeleteFunc(atSource, func(name string, _ bool) bool { return !p.link.selectsGroup(name) })
	p.facts.Groups = p.watcher.groupFacts(p.atCheck, groupsState{atSource: atSource}, p.named)
	p.facts.UnknownGroups = unmatched(p.named.groups, slices.Concat(p.atCheck.MovedGroups, sortedKeys(atSource)))
	return nil
}

// copyRest copies the ACLs, settings and offsets that the source has now.
func (p *promoter) copyRest(ctx context.Context) error {
	began, isRunning := time.Now(), p.atStart.State == message.MirrorRunning
	p.cuts.state.mustReread.Store(true)
	if isRunning {
		if err := p.syncTopics(ctx); err != nil {
			return err
		}
	}
	if err := p.groups.sync(ctx, true); err != nil {
		return fmt.Errorf("the source's groups cannot be read: %w", err)
	}
	if isRunning && p.atStart.HasCuts {
		p.facts.IsCutPending = await(ctx, func() bool { return p.cuts.lastApplied().After(began) }) != nil
	}
	p.facts.Groups = p.lastGroups(p.atCheck)
	for i, g := range p.facts.Groups {
		p.facts.Groups[i].IsBeyondSource = g.IsNamed && g.IsBehind && p.isBeyondSource(ctx, g.Name)
	}
	if p.facts.IsCutPending {
		return nil
	}
	return p.checkGaps(ctx)
}

// isBeyondSource reports whether a group lacks only offsets that are beyond the source's end too.
func (p *promoter) isBeyondSource(ctx context.Context, group string) bool {
	source, failed := p.link.source.committed(ctx, []string{group}, true)
	here, _ := p.link.local.committed(ctx, []string{group}, false)
	for key, at := range source {
		local, exists := here[key]
		if t := p.link.copyOf(p.link.node.Image(), key.topic); t == nil || !t.IsMirrored() {
			continue
		}
		if exists && local.offset >= at.offset {
			continue
		}
		ends, err := p.link.source.offsets(ctx, highWatermark, []partition{key.partition})
		isAtEnd := exists && local.offset >= known(p.seen.ends[key.partition])
		if err != nil || !isAtEnd || at.offset <= ends[key.partition] {
			return false
		}
	}
	return len(failed) == 0
}

// checkGaps refuses the promotion before it has changed anything.
func (p *promoter) checkGaps(ctx context.Context) error {
	s := p.watcher.standby
	if !p.isInspected {
		p.isInspected = s.readSource(ctx, true) == nil // else the gaps admit it
	}
	if _, err := s.replanStreams(true); err != nil {
		return err
	}
	p.gaps = s.gapsOf(p.named)
	if err := s.refusePromotion(p.gaps); err != nil {
		return final{err}
	}
	return nil
}

// compareGroups keeps the groups that it cannot compare for a note. A difference is a note too.
func (p *promoter) compareGroups(ctx context.Context, img *image.Image, groups []string) (lower, higher []string) {
	lower, higher, unread := p.link.compareGroups(ctx, img, groups)
	p.unread = slices.Compact(slices.Sorted(slices.Values(append(sortedKeys(unread), p.unread...))))
	return lower, higher
}

// findAhead leaves out the groups that have moved earlier, which are ahead by their own work.
func (p *promoter) findAhead(ctx context.Context) {
	if img, m := p.link.mirror(); m != nil {
		groups := slices.DeleteFunc(p.lastGroups(m), func(g promotion.Group) bool { return g.HasMoved })
		_, higher := p.compareGroups(ctx, img, p.state.Moves(groups))
		p.ahead = slices.Compact(slices.Sorted(slices.Values(append(higher, p.ahead...))))
	}
}

// finish moves the groups before the topics are promoted, so that none gets an offset afterwards.
func (p *promoter) finish(ctx context.Context) error {
	p.findAhead(ctx)
	released, err := p.watcher.standby.releaseSubjects(ctx, p.named, false)
	if err != nil {
		return err
	}
	p.released = append(p.released, released...)
	if err := p.groups.move(ctx, p.state.Moves(p.lastGroups(p.atCheck))); err != nil {
		return err
	}
	img, m := p.link.mirror()
	if m == nil {
		return final{errDeleted}
	}
	topics := p.watcher.mirrorFacts(img, p.seen, p.named).Topics
	err = p.link.promoteTopics(ctx, img, p.seen, p.state.Opens(topics), 0)
	p.closeSource(ctx, topics)
	if err != nil || !p.state.IsWhole() {
		return err
	}
	return p.link.setState(ctx, message.MirrorPromoted)
}

func (p *promoter) notes(ctx context.Context) []promotion.Reason {
	img, m := p.link.mirror()
	if m == nil {
		return nil
	}
	facts := p.watcher.mirrorFacts(img, p.seen, p.named)
	lower, _ := p.compareGroups(ctx, img, p.result(nil).Groups)
	return p.state.Notes(facts, lower, p.ahead)
}

// result lists the job's topics and groups, with those that were promoted earlier.
func (p *promoter) result(notes []promotion.Reason) *protocol.MirrorPromotion {
	r := &protocol.MirrorPromotion{Topics: []string{}, Groups: []string{}, Notes: sentences(p.link.name, notes)}
	img, m := p.link.mirror()
	if m == nil {
		return r
	}
	for t := range img.TopicsOfMirror(m.Name) {
		if p.state.Chooses(matchesAny(p.named.topics, t.Name)) {
			r.Topics = append(r.Topics, t.Name)
		}
	}
	if !p.state.DryRun {
		r.Ends = endsOf(img, r.Topics)
	}
	for _, g := range p.watcher.groupStatus(m) {
		wouldMove := p.state.DryRun && !g.AtSource
		movesWithAll := p.state.IsWhole() && (g.State == protocol.MirrorPromoted || wouldMove)
		if movesWithAll || matchesAny(p.named.groups, g.Name) {
			r.Groups = append(r.Groups, g.Name)
		}
	}
	return r
}
