package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// ErrOtherGroups stops a redrive whose records could reach groups that have handled them. See
// [RedriveOptions.RepeatForOthers].
var ErrOtherGroups = errors.New("they could get the records again, after newer values")

// otherGroup is a group that has offsets in a topic.
type otherGroup struct {
	name    string
	isShare bool
}

// checkOthers returns ErrOtherGroups if another group would not skip a topic's returned records.
// Nothing shows whether a consumer group's members would, so each of those counts.
func (r *redrive) checkOthers(ctx context.Context, topic string) error {
	if r.options.RepeatForOthers {
		return nil
	}
	if r.others == nil {
		if err := r.client.persist(ctx, r.findOthers); err != nil {
			return fmt.Errorf("the other groups of %s cannot be listed: %w", topic, err)
		}
	}
	var names []string
	for _, g := range r.others[topic] {
		if skips := g.isShare && r.brokerSkips && r.mayAddress(topic); !skips {
			names = append(names, g.name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return fmt.Errorf("other groups read %s (%s): %w", topic, text.List(names), ErrOtherGroups)
}

// findOthers notes the topics of all other groups that the user may describe.
func (r *redrive) findOthers(ctx context.Context) error {
	listed, err := r.admin.ListGroups(ctx)
	if err != nil {
		return fault.WithRemedy(err)
	}
	others := map[string][]otherGroup{}
	var consumers, shares []string
	for name, g := range listed {
		switch {
		case name == r.group, protocol.IsRedriveGroup(name, g.ProtocolType):
		case g.ProtocolType == "share":
			shares = append(shares, name)
		default:
			consumers = append(consumers, name)
		}
	}
	noteError := func(name string, ofGroup error) {
		if !fault.IsOneOf(ofGroup, kerr.GroupIDNotFound, kerr.GroupAuthorizationFailed) {
			offsets.RefreshCoordinator(ctx, r.client.producer, name, ofGroup)
			err = cmp.Or(err, ofGroup)
		}
	}
	for name, g := range r.admin.FetchManyOffsets(ctx, consumers...) {
		noteError(name, cmp.Or(g.Err, offsets.CheckNamed(g.Fetched)))
		for topic := range g.Fetched {
			others[topic] = append(others[topic], otherGroup{name: name})
		}
	}
	for _, name := range shares {
		described, ofRequest := r.admin.DescribeShareGroupOffsets(ctx, name)
		noteError(name, cmp.Or(ofRequest, described[name].Err))
		for topic := range described[name].Offsets {
			others[topic] = append(others[topic], otherGroup{name: name, isShare: true})
		}
	}
	if err == nil {
		r.others = others
	}
	return fault.WithRemedy(err)
}
