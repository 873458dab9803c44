package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/readiness"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// differencesMax limits those that a verification reports.
const differencesMax = 1000

// verification compares every record that both clusters have.
type verification struct {
	*conductor
	img    *image.Image
	caller caller
	// found has the facts that only a comparison of all offsets gives.
	found readiness.Facts
	// unread has the groups whose offsets could not be read on one of the sides.
	unread map[string]error

	mu       sync.Mutex
	result   protocol.MirrorVerification
	progress protocol.MirrorProgress
}

// rangePair is a partition on both sides, and the offsets that both have.
type rangePair struct {
	topic        *image.Topic
	here, source side
	from, to     int64
}

// verifyStandby counts each known gap as a difference.
func (c *conductor) verifyStandby(ctx context.Context, q *protocol.MirrorJob,
	by caller) (*protocol.MirrorVerification, readiness.Gaps, error) {
	c.watcher.standby.refresh(ctx)
	v, err := c.verify(ctx, q.Topics, by)
	if err != nil {
		return nil, c.watcher.standby.gapsOf(selection{topics: q.Topics}), err
	}
	gaps := append(c.watcher.standby.gapsOf(selection{topics: q.Topics}), readiness.Assess(v.found)...)
	v.result.Differences = append(v.result.Differences, gaps.From(readiness.FailsChecks).Sentences()...)
	return &v.result, gaps, nil
}

func (c *conductor) verify(ctx context.Context, patterns []string, caller caller) (*verification, error) {
	img, m := c.mirror()
	if m == nil {
		return nil, errDeleted
	}
	source, err := c.source.describe(ctx, false)
	if err != nil {
		return nil, c.unreachable(err)
	}
	v := &verification{conductor: c, img: img, caller: caller, result: protocol.MirrorVerification{Differences: []string{}}}
	var topics []*topic
	var names []string
	for _, t := range c.selected(source) {
		if len(patterns) > 0 && !matchesAny(patterns, t.name) {
			continue
		}
		names = append(names, t.name)
		topics = append(topics, t)
	}
	if missing := unmatched(patterns, names); len(missing) > 0 {
		return nil, fmt.Errorf("the mirror copies no topic %s that the source has", missing[0])
	}
	pairs := make([][]rangePair, len(topics))
	err = overlap(ctx, topics, func(ctx context.Context, i int, t *topic) (err error) {
		pairs[i], err = v.compareTopic(ctx, m, t)
		if err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	g, inner := errgroup.WithContext(ctx)
	g.SetLimit(comparisonsMax)
	for _, p := range slices.Concat(pairs...) {
		g.Go(func() error { return v.compareRecords(inner, p) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	if len(patterns) == 0 && m.State == message.MirrorRunning {
		err = v.compareOffsets(ctx, m)
	}
	slices.Sort(v.result.Differences)
	return v, err
}

func (v *verification) differs(format string, values ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.result.Differences) < differencesMax {
		v.result.Differences = append(v.result.Differences, fmt.Sprintf(format, values...))
	}
}

// compareTopic compares all but the records, and returns their ranges.
func (v *verification) compareTopic(ctx context.Context, m *image.Mirror, t *topic) (pairs []rangePair, err error) {
	local := v.copyOf(v.img, t.name)
	switch {
	case local == nil && (m.State >= message.MirrorFailedOver || slices.Contains(m.PromotedTopics, t.name)):
		return nil, nil
	case local == nil:
		if conflicts, _ := v.topics.lastProblems(); conflicts[t.name].reason == "" { // else it is a gap
			v.differs("%s has no copy.", t.name)
		}
		return nil, nil
	case !sameTopic(local.Mirror, t.id):
		v.differs("%s was deleted and created again at the source.", t.name)
		return nil, nil
	case v.watcher.standby.last().unreadable[t.name] && local.IsMirrored(): // it is a gap
		return nil, nil
	}
	var here, source []side
	err = insist(ctx, func() (err error) {
		here, err = v.local.sides(ctx, t.name) // first, or the copy could be ahead
		if err == nil {
			source, err = v.source.sides(ctx, t.name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if local.IsMirrored() {
		if len(here) != len(source) {
			v.differs("%s has %s here and %d at the source.", t.name, text.Plural(len(here), "partition"), len(source))
		}
		err = v.compareSettings(ctx, local)
	}
	for i := range min(len(here), len(source)) {
		p := rangePair{topic: local, here: here[i], source: source[i], from: max(here[i].start, source[i].start), to: here[i].end}
		if at := local.Partitions[i].Mirror; local.Mirror.Promoted && at != nil {
			p.to = min(p.to, at.End)
		}
		switch {
		case p.to > p.source.end:
			v.differs("%s/%d ends at offset %d here, and at %d at the source.", t.name, i, p.to, p.source.end)
		case local.Mirror.Promoted && p.to < p.source.end:
			v.differs("%s/%d has %s at the source that it was promoted without.", t.name, i, text.Plural(p.source.end-p.to, "record"))
		case local.IsMirrored() && p.here.start > p.source.start:
			err = cmp.Or(err, v.compareStart(ctx, p))
		}
		p.to = min(p.to, p.source.end)
		pairs = append(pairs, p)
	}
	v.countTopic(pairs)
	return pairs, err
}

func (v *verification) countTopic(pairs []rangePair) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.result.Topics++
	v.result.Partitions += len(pairs)
	for _, p := range pairs {
		v.result.Behind += p.source.end - p.to
		v.progress.Total += max(p.to-p.from, 0)
	}
}

// compareStart allows a copy to lack records that have expired at the source too.
func (v *verification) compareStart(ctx context.Context, p rangePair) error {
	starts, err := v.unexpiredStarts(ctx, p.topic.Name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) { // compareSettings reports it
		return nil
	}
	if at := (partition{p.topic.Name, p.here.index}); err == nil && p.here.start > starts[at] {
		v.differs("%s.", lateStart(at, p.here.start, max(starts[at], p.source.start)))
	}
	return err
}

func (v *verification) compareSettings(ctx context.Context, t *image.Topic) error {
	layers := v.img.Layers(v.node.ID, v.node.Static)
	source, err := v.source.settings(ctx, []string{t.Name}, layers, v.img.Level())
	if err != nil || source[t.Name].isUnknown {
		return err
	}
	if errors.Is(source[t.Name].err, kerr.TopicAuthorizationFailed) {
		if _, outdated := v.topics.lastProblems(); outdated[t.Name] == "" { // else it is a gap
			v.differs("The mirror's user lacks the right DescribeConfigs on %s at the source.", t.Name)
		}
		return nil
	}
	own := v.img.Config(message.ResourceTopic, t.Name)
	if slices.ContainsFunc(t.Mirror.Settings, func(e message.ConfigEntry) bool { return e.Name == "nats.stream" || e.Name == "nats.subjects" }) {
		return nil // a stream gets its settings with its promotion
	}
	for _, e := range source[t.Name].kept {
		if value, has := own[e.Name]; !has || value != *e.Value {
			v.differs("%s has %s=%s at the source, and not here.", t.Name, e.Name, *e.Value)
		}
	}
	for _, name := range inherited {
		atSource := func(e message.ConfigEntry) bool { return e.Name == name }
		if value, has := own[name]; has && value != defaultOf(name, layers) && !slices.ContainsFunc(source[t.Name].kept, atSource) {
			v.differs("%s has %s=%s here, and not at the source.", t.Name, name, value)
		}
	}
	return source[t.Name].err
}

// compareRecords allows a compacted topic records that only one side has, since each compacts by
// itself.
func (v *verification) compareRecords(ctx context.Context, p rangePair) error {
	advanced := func(offsets int64) {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.progress.Done += offsets
		v.caller.report(v.progress)
	}
	c, err := compare(p.here.read(ctx, p.from, p.to, advanced), p.source.read(ctx, p.from, p.to, nil))
	at, isOvertaken := partition{p.topic.Name, p.here.index}, errors.Is(err, kerr.OffsetOutOfRange)
	switch isCompacted := tombstoneLife(p.topic, v.img.Layers(v.node.ID, v.node.Static)) >= 0; {
	case err != nil && !isOvertaken:
		return fmt.Errorf("%s: %w", p.topic.Name, err)
	case c.different >= 0:
		v.differs("%s has another record at offset %d.", at, c.different)
	case c.firstUnmatched >= 0 && !isCompacted:
		v.differs("%s has %s only here and %d only at the source, from offset %d on.", at, text.Plural(c.onlyHere, "record"), c.onlyAtSource, c.firstUnmatched)
	}
	v.mu.Lock()
	v.result.Records += c.equal
	v.mu.Unlock()
	if isOvertaken {
		return v.compareRest(ctx, p, err)
	}
	return nil
}

// compareRest goes on at the log start after either side has deleted records that were not compared
// yet. It returns the error of the fetch if no start has moved.
func (v *verification) compareRest(ctx context.Context, p rangePair, outOfRange error) error {
	at, from := partition{p.topic.Name, p.here.index}, p.from
	err := insist(ctx, func() error {
		here, hereErr := v.local.offsets(ctx, logStart, []partition{at})
		source, sourceErr := v.source.offsets(ctx, logStart, []partition{at})
		p.from = max(from, here[at], source[at])
		if p.from == from {
			return cmp.Or(hereErr, sourceErr, outOfRange)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", p.topic.Name, err)
	}
	return v.compareRecords(ctx, p)
}

// compareOffsets compares the groups that are at rest. Their last offsets may be on their way.
func (v *verification) compareOffsets(ctx context.Context, m *image.Mirror) error {
	atSource, err := v.source.groups(ctx)
	if err != nil {
		return fmt.Errorf("the source's groups cannot be listed: %w", err)
	}
	groups := slices.DeleteFunc(sortedKeys(atSource), func(name string) bool { return atSource[name] || !v.selectsGroup(name) || hasMoved(m, name) })
	v.result.Groups = len(groups)
	var lower, higher []string
	_ = insist(ctx, func() error { // the lists have the result
		lower, higher, v.unread = v.compareGroups(ctx, v.node.Image(), groups)
		if len(lower) > 0 && v.result.Behind == 0 {
			return errors.New("offsets are behind")
		}
		return worthRetrying(v.unread)
	})
	for _, name := range higher {
		v.differs("The group %s has a higher offset here than at the source.", name)
	}
	if v.result.Behind == 0 {
		for _, name := range lower {
			v.differs("The group %s has a lower offset here than at the source, or none.", name)
		}
	}
	err = insist(ctx, func() error { return v.findDeletedOffsets(ctx, m, atSource) })
	for _, name := range sortedKeys(v.unread) {
		v.differs("The offsets of the group %s cannot be read %v.", name, v.unread[name])
	}
	return err
}

// findDeletedOffsets finds the groups at rest with an offset in a copy that the source lacks. One
// that the mirror does not know may as well belong to a reader of the standby.
func (v *verification) findDeletedOffsets(ctx context.Context, m *image.Mirror, atSource map[string]bool) error {
	running, err := v.local.groups(ctx)
	if err != nil {
		return fmt.Errorf("the groups of this cluster cannot be listed: %w", err)
	}
	groups := slices.DeleteFunc(sortedKeys(running), func(name string) bool {
		return running[name] || !v.selectsGroup(name) || hasMoved(m, name)
	})
	var deleted, others map[string]bool
	var unread map[string]error
	isKnown := func(group string) bool {
		_, isListed := atSource[group]
		return isListed || slices.Contains(m.CopiedGroups, group)
	}
	_ = insist(ctx, func() error { // the mirror may be about to follow a deletion
		deleted, others = map[string]bool{}, map[string]bool{}
		var here, source map[groupPartition]position
		here, source, unread = v.readBothSides(ctx, groups)
		// The mirror's user needs no rights on the standby's own groups.
		maps.DeleteFunc(unread, func(name string, err error) bool {
			return errors.Is(err, kerr.GroupAuthorizationFailed) && !isKnown(name)
		})
		for key := range here {
			_, hasOffset := source[key]
			switch t := v.copyOf(v.img, key.topic); {
			case hasOffset || unread[key.group] != nil || t == nil || !t.IsMirrored():
			case t.Mirror.Stopped != "" || v.watcher.last().isDeleted(t), isHidden(v.watcher.last().topics[t.Name]):
			case isKnown(key.group):
				deleted[key.group] = true
			default:
				others[key.group] = true
			}
		}
		if len(deleted) > 0 {
			return errors.New("offsets are left over")
		}
		return worthRetrying(unread)
	})
	maps.Copy(v.unread, unread)
	const remedy = "it has offsets here that the source lacks, and would skip records. Run `troupe group delete` here"
	for _, name := range sortedKeys(deleted) {
		v.found.Groups = append(v.found.Groups, readiness.Group{Name: name, Differs: []string{remedy}})
	}
	if len(others) > 0 {
		v.found.Unchecked = []string{nameSome("group", sortedKeys(others)) +
			", which only this cluster has. Delete a group here if it was deleted at the source"}
	}
	return nil
}

// readBothSides returns the offsets of groups. A group in unread can lack some, and its error
// begins with the side.
func (l *link) readBothSides(ctx context.Context,
	groups []string) (here, source map[groupPartition]position, unread map[string]error) {
	here, failedHere := l.local.committed(ctx, groups, false)
	source, unread = l.source.committed(ctx, groups, false)
	for name, err := range unread {
		unread[name] = fmt.Errorf("at the source: %w", err)
	}
	for name, err := range failedHere {
		unread[name] = fmt.Errorf("here: %w", err)
	}
	return here, source, unread
}

// worthRetrying returns an error of a lookup that may succeed the next time, or nil.
func worthRetrying(unread map[string]error) error {
	for _, err := range unread {
		if !errors.Is(err, kerr.GroupAuthorizationFailed) {
			return err
		}
	}
	return nil
}

// compareGroups returns the groups with a lower offset here than at the source, those with a higher
// one, and those that could not be compared.
func (l *link) compareGroups(ctx context.Context, img *image.Image,
	groups []string) (lower, higher []string, unread map[string]error) {
	here, source, unread := l.readBothSides(ctx, groups)
	isLower, isHigher := map[string]bool{}, map[string]bool{}
	for key, at := range source {
		switch local, exists := here[key]; {
		case unread[key.group] != nil, l.copyOf(img, key.topic) == nil, !l.selectsTopic(key.topic):
		case !exists || local.offset < at.offset:
			isLower[key.group] = true
		case local.offset > at.offset:
			isHigher[key.group] = true
		}
	}
	return sortedKeys(isLower), sortedKeys(isHigher), unread
}
