package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// copyBlocks makes this cluster's copies of the source's blocks follow them. Otherwise somebody who
// is blocked there could read the copied topics here, with the copied ACLs.
func (s *rightsSync) copyBlocks(ctx context.Context, img *image.Image) error {
	l := s.link
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	source, err := blocks.Ask(ctx, l.source.kafka, protocol.BlockQuery{List: true})
	if errors.Is(err, blocks.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return err
	}
	c := blockCopier{img: img, mark: fmt.Sprintf("mirror %s of %s", l.name, l.sourceCluster), names: l.renames(),
		superUsers: setting.SuperUsers(img.Layers(l.node.ID, l.node.Static).Text("super.users"))}
	changes, err := c.plan(source.Blocks)
	for _, q := range changes {
		_, failure := blocks.Ask(ctx, l.local.kafka, q)
		err = errors.Join(err, failure)
	}
	return err
}

// blockCopier decides how the blocks of a cluster follow those at a mirror's source.
type blockCopier struct {
	img *image.Image
	// mark stands in a copy for who has set it. The mirror lifts no other block.
	mark       string
	names      rights.Renames
	superUsers []string
}

// plan returns the changes. The error names a block that is left out, since the right to create a
// mirror must not let a client shut out this cluster's super users.
func (c blockCopier) plan(source []protocol.Block) (changes []protocol.BlockQuery, err error) {
	wanted := map[string]bool{}
	for _, b := range source {
		if strings.HasPrefix(b.By, "mirror ") && strings.HasSuffix(b.By, " of "+c.img.Cluster) {
			continue // it is a copy from here, and must not keep its original alive
		}
		b = c.copyOf(b)
		wanted[b.Name] = true
		have := c.img.Block(b.Name)
		covering := message.Block{Name: b.Name, Principals: b.Principals, Spared: b.Spared}
		isMissing := func(principal string) bool { return !slices.Contains(have.Principals, principal) }
		isCovered := func(principal string) bool { return covering.Covers(c.img.Person(principal)) }
		switch {
		case have != nil && !slices.ContainsFunc(b.Principals, isMissing):
		case slices.ContainsFunc(c.superUsers, isCovered):
			err = fmt.Errorf("%s is a super user here: run 'troupe user block' in this cluster too", b.Name)
		default:
			for _, principal := range c.superUsers {
				covering.Spare(principal)
			}
			b.Spared = covering.Spared
			changes = append(changes, protocol.BlockQuery{Set: &b})
		}
	}
	for b := range c.img.Blocks() {
		if b.By == c.mark && !wanted[b.Name] {
			changes = append(changes, protocol.BlockQuery{Lift: b.Name})
		}
	}
	return changes, err
}

func (c blockCopier) copyOf(b protocol.Block) protocol.Block {
	renamed := protocol.Block{Name: c.names.User(b.Name), Reason: b.Reason, By: c.mark, At: b.At}
	if strings.HasPrefix(b.Name, message.UserPrefix) {
		renamed.Name = c.names.Principal(b.Name)
	}
	for _, principal := range b.Principals {
		renamed.Principals = append(renamed.Principals, c.names.Principal(principal))
	}
	for _, principal := range b.Spared {
		renamed.Spared = append(renamed.Spared, c.names.Principal(principal))
	}
	return renamed
}
