package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/rejoin"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// A topic that exists here becomes a copy if its logs are beginnings of the source's. A failback
// also takes one whose logs diverge, and sets their tails aside. Package rejoin decides, from the
// ends that the source has recorded at its takeover and from the records themselves.

const (
	// firstWindow is how many offsets before the end are compared first.
	firstWindow = 1000
	// comparisonsMax limits the partitions that are compared at once.
	comparisonsMax = 8
)

// adopter makes copies of the topics that exist here.
type adopter struct {
	link *link
	// tiersAside has the range of each tier that is set aside. The turn of the topics guards it.
	tiersAside map[message.PartitionID]aside.File
	// pass is replaced in that turn too, or by a survey, which has its own link.
	pass adoptionPass
}

func newAdopter(l *link) *adopter {
	return &adopter{link: l, tiersAside: map[message.PartitionID]aside.File{}}
}

// adoption is the result of comparing an existing topic with the source's.
type adoption struct {
	// partitions are those here.
	partitions []adoptedPartition
	// conflict is why the topic cannot become a copy, with the remedy.
	conflict string
}

// adoptedPartition is what becomes of a log.
type adoptedPartition struct {
	rejoin.Log
	rejoin.Plan
	// tier is what remains of a tier that is rewound; else it is zero.
	tier logview.Tier
}

// counts returns how many offsets are set aside, and how many others are removed and copied again.
func (a adoption) counts() (setAside, copiedAgain int64) {
	for _, p := range a.partitions {
		setAside += max(p.End-max(p.Shared, p.Start), 0)
		copiedAgain += max(p.Shared-max(p.Keep, p.Start), 0)
	}
	return setAside, copiedAgain
}

// change returns the request for an adoption, given the one that would create the topic.
func (a adoption) change(c message.MirrorTopicChange, local *image.Topic, isFailback bool) message.MirrorTopicChange {
	c.Op = message.MirrorRejoin
	c.ID = local.ID
	c.Diverged = isFailback
	for i, p := range a.partitions {
		c.Partitions[i].End = p.Keep
		c.Diverged = c.Diverged || p.Keep < p.End
		tail := message.MirrorTail{AsideFrom: p.Shared, Tier: p.tier}
		if p.tier.Version > 0 {
			tail.AsideFrom = max(p.Shared, local.Partitions[i].Tier.End)
		}
		c.Tails = append(c.Tails, tail)
	}
	return c
}

func (d *adopter) compareExisting(ctx context.Context, t *topic, local *image.Topic) (a adoption, err error) {
	remedy := fmt.Sprintf(". Delete it here with `troupe topic delete %s`, "+
		"or create the mirror with --exclude-topics %[1]s", t.name) + backupFirst(t.name)
	switch {
	case local.IsMirrored():
		return adoption{conflict: "the mirror " + local.Mirror.Mirror + " copies a topic of this name. Leave it out of one of them"}, nil
	case local.Restoring || local.Internal:
		return adoption{conflict: "this cluster is using a topic of this name for itself, or for a restore"}, nil
	case len(local.Partitions) > len(t.leaders) && d.link.Failback:
		return adoption{conflict: fmt.Sprintf("this cluster has a topic of this name with more partitions. "+
			"To have their records set aside, run `troupe topic alter %s --partitions %d` at the source",
			t.name, len(local.Partitions))}, nil
	case len(local.Partitions) > len(t.leaders):
		return adoption{conflict: "this cluster has a topic of this name with more partitions" + remedy}, nil
	}
	if isOurs, err := d.isCopyOfOurs(ctx, t, local); isOurs || err != nil {
		return adoption{conflict: "the source's topic is a mirror's copy of this one. Promote it there first, or leave it out"}, err
	}
	all, err := d.compareLogs(ctx, t, local)
	if err != nil {
		return a, err
	}
	isRelated, hasTail := local.ID == t.id, false
	for _, f := range all {
		plan := rejoin.Decide(f)
		a.partitions = append(a.partitions, adoptedPartition{Log: f.Here, Plan: plan})
		hasTail = hasTail || f.Here.End > max(plan.Shared, f.Here.Start)
		isRelated = isRelated || f.Takeover != nil || f.IsRecreated || f.Equal > f.Here.Start
	}
	switch {
	case !hasTail || (isRelated && d.link.Failback):
		err = d.planTiers(&a, local)
	case isRelated:
		a.conflict = "the topic here has records that the source lacks. To set them aside, use `troupe mirror failback` in place of `create`"
	default:
		a.conflict = "this cluster has a topic of this name with other records" + remedy
	}
	return a, err
}

// prepareAdoption does all that must precede the request to the controller.
func (d *adopter) prepareAdoption(ctx context.Context, t *image.Topic, a adoption) error {
	if d.link.Failback {
		shared := make([]int64, len(a.partitions))
		for i, p := range a.partitions {
			shared[i] = p.Shared
		}
		if err := d.prepareFailback(ctx, t, shared); err != nil {
			return err
		}
	}
	for i, p := range a.partitions {
		if p.tier.Version == 0 {
			continue
		}
		if err := d.setTierAside(ctx, t, int32(i), p.Shared); err != nil {
			return err
		}
	}
	return nil
}

// commonEnd returns the offset below which a log here is the same as the source's. It compares ever
// larger windows before the end, until one has an equal batch. Without search, it compares one.
func commonEnd(start, end, sourceEnd int64, search bool, compareRange func(from, to int64) (comparison, error)) (int64, error) {
	for to, window := min(end, sourceEnd), int64(firstWindow); to > start; window *= 8 {
		from := max(start, to-window)
		c, err := compareRange(from, to)
		switch {
		case err != nil:
			return 0, err
		// Only empty batches follow the last equal one here. In a failback they may have been the tail.
		case c.commonEnd >= 0 && c.different < 0 && c.lastHere < c.commonEnd && to == end && !search:
			return end, nil
		case c.commonEnd >= 0:
			return c.commonEnd, nil
		case c.different >= 0 && !search, from == start:
			return 0, nil
		}
		to = max(from, c.different+1) // its batch can begin in the next window
	}
	return 0, nil
}

// isCopyOfOurs reports whether the source still mirrors a topic from this cluster. Neither side
// could be written if this one became a copy too.
func (d *adopter) isCopyOfOurs(ctx context.Context, t *topic, local *image.Topic) (bool, error) {
	if !d.link.hasCuts {
		return false, nil
	}
	all, err := d.pass.sourceMirrors(ctx)
	own := d.link.node.Image()
	return slices.ContainsFunc(all, func(m protocol.MirrorStatus) bool {
		return (own != nil && m.SourceCluster == own.Cluster || t.id == local.ID) &&
			slices.ContainsFunc(m.Topics, func(one protocol.MirrorTopicStatus) bool {
				return one.Name == t.name && one.IsCopy && one.State != protocol.MirrorPromoted
			})
	}), err
}

var errGroupRuns = errors.New("a consumer group still reads the topic here")

// prepareFailback ends what this cluster's clients did with a topic after the failover. Their
// transactions are aborted. Their offsets are deleted if the source has the group, and otherwise
// lowered to the common ends.
func (d *adopter) prepareFailback(ctx context.Context, t *image.Topic, common []int64) error {
	ctx, cancel := context.WithTimeout(ctx, 3*requestTimeout)
	defer cancel()
	if err := d.fenceProducers(ctx, t.Name); err != nil {
		return fmt.Errorf("its transactions are not aborted: %w", err)
	}
	here, err := d.link.local.groups(ctx)
	if err != nil {
		return err
	}
	atSource, err := d.pass.sourceGroups(ctx)
	if err != nil {
		return err
	}
	offsets, failed := d.link.local.committed(ctx, sortedKeys(here), true)
	for group, err := range failed {
		return fmt.Errorf("the offsets of the group %s: %w", group, err)
	}
	doomed := map[string]kadm.TopicsSet{}
	var lowered []offsetChange
	for key, at := range offsets {
		switch _, isAtSource := atSource[key.group]; {
		case key.topic != t.Name || int(key.index) >= len(common):
		case here[key.group]:
			return fmt.Errorf("%w: stop the members of %s, or wait until their sessions expire. The mirror then goes on by itself", errGroupRuns, key.group)
		case isAtSource && d.link.selectsGroup(key.group):
			set := doomed[key.group]
			set.Add(key.topic, key.index)
			doomed[key.group] = set
		case at.offset > common[key.index]:
			lowered = append(lowered, offsetChange{key, position{offset: common[key.index]}, at.offset})
		}
	}
	for _, group := range sortedKeys(doomed) {
		deleted, err := d.link.local.admin().DeleteOffsets(ctx, group, doomed[group])
		if err := errors.Join(err, deleted.Error()); err != nil {
			return fmt.Errorf("the offsets of the group %s: %w", group, err)
		}
	}
	for group, changes := range byGroup(lowered) {
		if _, err := d.link.commit(ctx, changes, offsets); err != nil {
			return fmt.Errorf("the offsets of the group %s: %w", group, err)
		}
	}
	return nil
}

// fenceProducers aborts the open transactions that have written to a topic, or have offsets.
func (d *adopter) fenceProducers(ctx context.Context, topic string) error {
	open, err := d.link.local.admin().ListTransactions(ctx, nil, []string{"Ongoing"})
	if err != nil || len(open) == 0 {
		return err
	}
	local := d.link.node.connect() // a client keeps a coordinator that has died
	defer local.close()
	described, err := local.admin().DescribeTransactions(ctx, open.TransactionalIDs()...)
	if err != nil {
		return err
	}
	for _, x := range described.Sorted() {
		if x.Topics[topic] == nil && x.Topics[message.OffsetsTopic] == nil {
			continue
		}
		q := kmsg.NewPtrInitProducerIDRequest()
		q.TransactionalID = &x.TxnID
		q.TransactionTimeoutMillis = x.TimeoutMillis
		err := insist(ctx, func() error {
			r, err := q.RequestWith(ctx, local.kafka)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(r.ErrorCode)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
