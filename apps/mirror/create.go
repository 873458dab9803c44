package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// create surveys the source, stores the mirror, and returns when its first topics exist. The
// mirror has the job's id, so a job that begins again finds its own.
func (r *Runner) create(ctx context.Context, q *protocol.MirrorJob, caller caller) (*protocol.MirrorPlan, error) {
	img := r.node.Image()
	if q.Definition == nil || img == nil {
		return nil, errors.New("the mirror has no definition, or the node is stopping")
	}
	d, existing := &definition{MirrorDefinition: *q.Definition, name: q.Mirror, id: q.ID}, img.Mirror(q.Mirror)
	if existing != nil && existing.ID != d.id {
		if existing.State >= message.MirrorFailedOver {
			return nil, fmt.Errorf("the mirror %s exists already, and has ended: choose another name, "+
				"or run `troupe mirror delete %[1]s`, which keeps its promoted topics", q.Mirror)
		}
		return nil, fmt.Errorf("the mirror %s exists already: see `troupe mirror status %[1]s`", q.Mirror)
	}
	if err := d.check(img); err != nil {
		return nil, err
	}
	l := newLink(r.node, d)
	defer l.close()
	caller.report(protocol.MirrorProgress{Waiting: []string{"the source is being read"}})
	s := &survey{link: l, img: img}
	plan, err := s.runFor(ctx, q)
	if err != nil {
		return nil, err
	}
	stored, err := r.node.encode(d.MirrorDefinition)
	if err != nil {
		return nil, err
	}
	set := &message.SetMirror{Mirror: message.Mirror{Name: d.name, ID: d.id, Version: 1, Definition: stored,
		SourceCluster: plan.SourceCluster, HasCuts: plan.HasCuts, ACLs: l.rights.first}}
	switch err := s.assess(ctx, set); {
	case err != nil:
		return nil, err
	case len(plan.MissingRights) > 0:
		return plan, withInherited(s.missingRights(), plan.Inherited)
	case s.checkEnforced() != nil:
		return plan, s.checkEnforced()
	case q.DryRun:
		return plan, skippedError("the mirror would not copy", plan)
	}
	if existing == nil {
		err := l.local.decideOne(ctx, mirroring.Query{Set: set})
		if kerr.IsRetriable(err) || errors.Is(err, kerr.InvalidUpdateVersion) {
			return plan, errRestarted
		}
		if err != nil {
			return plan, err
		}
	}
	caller.report(protocol.MirrorProgress{Waiting: []string{"the topics are being created"}})
	if err := await(ctx, func() bool { return r.node.Image().Mirror(d.name) != nil }); err != nil {
		return plan, errRestarted
	}
	return plan, r.withConductor(ctx, d.name, func(ctx context.Context, c *conductor) error {
		return c.createTopics(ctx, plan)
	})
}

// createTopics makes the first round of a mirror, and puts its conflicts into the plan.
func (c *conductor) createTopics(ctx context.Context, plan *protocol.MirrorPlan) error {
	err := insist(ctx, func() error { return c.topics.sync(ctx, false) })
	conflicts, _ := c.topics.lastProblems()
	for i := range plan.Topics {
		plan.Topics[i].Conflict = conflicts[plan.Topics[i].Name].reason
	}
	if err != nil {
		return fmt.Errorf("the mirror %s is created and keeps trying, but some copies are missing: %w", c.name, err)
	}
	return skippedError("the mirror "+c.name+" is created, but does not copy", plan)
}

func (d *definition) check(img *image.Image) error {
	if err := d.checkUserOptions(); err != nil {
		return err
	}
	switch {
	case d.BytesPerSecond < 0 || d.ReplicationFactor < 0:
		return errors.New("the rate and the number of replicas cannot be negative")
	case int(d.ReplicationFactor) > img.BrokerCount():
		return fmt.Errorf("%d replicas need as many nodes, and the cluster has %d", d.ReplicationFactor, img.BrokerCount())
	}
	return checkPatterns(d.Topics, d.ExcludeTopics, d.Groups, d.ExcludeGroups)
}

// unreachable explains the first error of a source.
func (l *link) unreachable(err error) error {
	if fault.LoginRefused(err) {
		return fmt.Errorf("the source %s refuses the login: %w", l.Source["bootstrap.servers"], err)
	}
	return fmt.Errorf("node %d cannot use the source %s: %w", l.node.ID, l.Source["bootstrap.servers"], err)
}

// survey finds what a new mirror would copy. It changes nothing.
type survey struct {
	*link
	img  *image.Image
	plan protocol.MirrorPlan
	// settings are those of the plan's topics.
	settings map[string]topicSettings
}

func (s *survey) run(ctx context.Context) (*protocol.MirrorPlan, error) {
	source, err := s.source.describe(ctx, true)
	if err != nil {
		return nil, s.unreachable(err)
	}
	if source.cluster == s.img.Cluster {
		return nil, errors.New("the source is this cluster itself: --from names the cluster that is copied, and -b the one that gets the copy")
	}
	s.plan = protocol.MirrorPlan{SourceCluster: source.cluster, Topics: []protocol.MirrorPlannedTopic{}}
	for _, part := range []func(context.Context, *listing) error{s.findCuts, s.findTopics, s.findGroups, s.findACLs, s.findUsers} {
		if err := insist(ctx, func() error {
			before := s.plan
			err := part(ctx, source)
			if err != nil {
				s.plan = before
			}
			return err
		}); err != nil {
			return nil, s.unreachable(err)
		}
	}
	return &s.plan, nil
}

// missingRights returns nil if the plan has none.
func (s *survey) missingRights() error {
	if len(s.plan.MissingRights) == 0 {
		return nil
	}
	return fmt.Errorf("the mirror's user lacks rights at the source: %s",
		text.Clip(strings.Join(s.plan.MissingRights, "; "), 1000))
}

func (s *survey) leaveBehind(format string, values ...any) {
	s.plan.LeftBehind = append(s.plan.LeftBehind, fmt.Sprintf(format, values...))
}

func (s *survey) findTopics(ctx context.Context, source *listing) error {
	selected := s.selected(source)
	names := make([]string, len(selected))
	for i, t := range selected {
		names[i] = t.name
	}
	settings, err := s.source.settings(ctx, names, s.img.Layers(s.node.ID, s.node.Static), s.img.Level())
	if err != nil {
		return err
	}
	// A partition without a leader counts as empty.
	starts, _ := s.source.offsets(ctx, logStart, partitionsOf(selected...))
	ends, _ := s.source.offsets(ctx, highWatermark, partitionsOf(selected...))
	s.settings = settings
	sizes := s.sizes(ctx)
	s.addTiers(ctx, sizes, starts, ends, selected)
	lacking, dropped := map[string][]string{}, map[string][]string{}
	for _, t := range selected {
		one := protocol.MirrorPlannedTopic{Name: t.name, Partitions: len(t.leaders), Bytes: -1}
		for _, p := range partitionsOf(t) {
			one.Records += max(ends[p]-starts[p], 0)
			if size, isKnown := sizes[p]; isKnown {
				one.Bytes = max(one.Bytes, 0) + size
			}
		}
		if !t.mayRead() {
			lacking["Read"] = append(lacking["Read"], t.name)
		}
		if errors.Is(settings[t.name].err, kerr.TopicAuthorizationFailed) {
			lacking["DescribeConfigs"] = append(lacking["DescribeConfigs"], t.name)
		}
		for _, clause := range settings[t.name].leftBehind {
			dropped[clause] = append(dropped[clause], t.name)
		}
		s.plan.Topics = append(s.plan.Topics, one)
	}
	for _, right := range sortedKeys(lacking) {
		s.plan.MissingRights = append(s.plan.MissingRights, fmt.Sprintf("%s on %s", right, nameSome("topic", lacking[right])))
	}
	for _, clause := range sortedKeys(dropped) {
		name, why, _ := strings.Cut(clause, ": ")
		s.leaveBehind("The setting %s of %s: %s.", name, nameSome("topic", dropped[clause]), why)
	}
	s.noteOthers(source, names)
	return s.planAllExisting(ctx, selected)
}

// noteOthers reports the topics that an operator may expect among the selected ones.
func (s *survey) noteOthers(source *listing, selected []string) {
	reserved := slices.DeleteFunc(sortedKeys(source.topics), func(name string) bool {
		return s.selectsTopic(name) || matchesAny(s.ExcludeTopics, name) || len(s.Topics) > 0 && !matchesAny(s.Topics, name)
	})
	if len(reserved) > 0 {
		s.leaveBehind("Names that clusters use for themselves: %s. To copy one, add it to --topics '*'.", nameSome("topic", reserved))
	}
	s.noteOnlyHere(source)
	for _, pattern := range unmatched(s.Topics, selected) {
		s.leaveBehind("No topic that the user may describe matches %s yet.", pattern)
	}
	if len(source.topics) == 0 && len(s.Topics) == 0 {
		s.leaveBehind("The source has no topic that the user may describe.")
	}
	if !slices.Contains(selected, message.SchemasTopic) {
		s.leaveBehind("Schemas: no topic %s is copied. If the source has a registry, run `troupe schema copy`.",
			message.SchemasTopic)
	}
}

// nameSome returns a phrase such as "the topics a, b and 5 more".
func nameSome(noun string, names []string) string {
	const shown = 5
	if len(names) == 1 {
		return "the " + noun + " " + names[0]
	}
	if len(names) > shown+1 {
		names = append(slices.Clone(names[:shown]), fmt.Sprintf("%d more", len(names)-shown))
	}
	return "the " + noun + "s " + text.List(names)
}

// sizes returns that of the largest replica of each partition, as far as the source reports it.
func (s *survey) sizes(ctx context.Context) map[partition]int64 {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	dirs, _ := s.source.admin().DescribeAllLogDirs(ctx, nil)
	sizes := map[partition]int64{}
	dirs.Each(func(dir kadm.DescribedLogDir) {
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			at := partition{p.Topic, p.Partition}
			sizes[at] = max(sizes[at], p.Size)
		})
	})
	return sizes
}

func (s *survey) findGroups(ctx context.Context, _ *listing) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	listed, err := s.source.admin().ListGroups(ctx)
	if err != nil && len(listed) == 0 {
		return err
	}
	var groups, shares []string
	for _, g := range listed.Sorted() {
		switch {
		case !s.selectsGroup(g.Group):
		case g.ProtocolType == "share" && !s.hasCuts:
			shares = append(shares, g.Group)
		case g.ProtocolType == "share" || hasOffsets(g):
			groups = append(groups, g.Group)
		}
	}
	_, failed := s.source.committed(ctx, groups, false)
	hidden := slices.DeleteFunc(sortedKeys(failed), func(name string) bool { return !errors.Is(failed[name], kerr.GroupAuthorizationFailed) })
	if len(hidden) > 0 {
		s.plan.MissingRights = append(s.plan.MissingRights, "Describe on "+nameSome("group", hidden))
	}
	if len(shares) > 0 {
		s.leaveBehind("The progress of %s: reset each with `troupe queue reset` before its workers move.", nameSome("share group", shares))
	}
	for _, pattern := range unmatched(s.Groups, groups) {
		s.leaveBehind("No group that the user may describe matches %s yet.", pattern)
	}
	s.plan.Groups = append([]string{}, groups...)
	return nil
}
