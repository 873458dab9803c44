package mirror

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// sourceACLs returns the source's ACLs, with its names for users. A source without an authorizer
// or without the API gives the error SECURITY_DISABLED.
func (l *link) sourceACLs(ctx context.Context) (all []message.ACL, err error) {
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType = kmsg.ACLResourceTypeAny
	q.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	q.Operation = kmsg.ACLOperationAny
	q.PermissionType = kmsg.ACLPermissionTypeAny
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := q.RequestWith(ctx, l.source.kafka)
	if isUnsupported(err) || (err == nil && isUnsupported(kerr.ErrorForCode(r.ErrorCode))) {
		return nil, kerr.SecurityDisabled
	}
	if err != nil {
		return nil, err
	}
	for _, of := range r.Resources {
		for _, a := range of.ACLs {
			all = append(all, message.ACL{ResourceType: of.ResourceType, Pattern: of.ResourcePatternType, Name: of.ResourceName,
				Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType})
		}
	}
	return all, fault.OfResponse(r.ErrorCode, nil)
}

// leavesOut reports whether an ACL names only a topic or a group that the mirror does not copy.
func (d *definition) leavesOut(a message.ACL) bool {
	return a.Pattern == kmsg.ACLResourcePatternTypeLiteral && a.Name != "*" &&
		(a.ResourceType == kmsg.ACLResourceTypeTopic && !d.selectsTopic(a.Name) || a.ResourceType == kmsg.ACLResourceTypeGroup && !d.selectsGroup(a.Name))
}

func (d *definition) renames() rights.Renames { return d.RenameUsers }

func aclsOf(img *image.Image) rights.Set {
	all := make(rights.Set, img.ACLCount())
	for a := range img.ACLs() {
		all[*a] = true
	}
	return all
}

// aclFacts counts a copy that a changed filter leaves out as selected, since it can still be read.
func (s *rightsSync) aclFacts(img *image.Image, m *message.Mirror, r *sourceRights) rights.ACLs {
	l := s.link
	const topic, group = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup
	f := rights.ACLs{Stored: m.ACLs, Source: r.acls, Here: aclsOf(img), Inputs: r.inputs, IsCopied: r.areCopied,
		Moved:   rights.Resources{topic: m.PromotedTopics, group: m.MovedGroups},
		Foreign: rights.Resources{}, Shared: rights.Resources{},
		LeavesOut: func(a message.ACL) bool {
			return l.leavesOut(a) && (a.ResourceType != topic || l.copyOf(img, a.Name) == nil)
		}}
	add := func(kind kmsg.ACLResourceType, name string, isShared bool) {
		if isShared {
			f.Shared[kind] = append(f.Shared[kind], name)
		} else {
			f.Foreign[kind] = append(f.Foreign[kind], name)
		}
	}
	if l.Failback && len(l.Topics)+len(l.ExcludeTopics) > 0 {
		for t := range img.Topics() {
			if !t.Internal {
				add(topic, t.Name, l.selectsTopic(t.Name) || l.copyOf(img, t.Name) != nil)
			}
		}
	}
	for _, name := range r.groupsHere {
		add(group, name, l.selectsGroup(name))
	}
	return f
}

// readGroupsHere adds what the decisions need of this cluster's groups.
func (s *rightsSync) readGroupsHere(ctx context.Context, moved []string, r *sourceRights) error {
	l := s.link
	offsets, failed := l.local.committed(ctx, moved, false)
	if err := firstPassing(failed); err != nil {
		return err
	}
	r.inputs = map[string][]string{}
	for at := range offsets {
		r.inputs[at.group] = append(r.inputs[at.group], at.topic)
	}
	if !l.Failback || len(l.Groups)+len(l.ExcludeGroups) == 0 {
		return nil
	}
	groups, err := l.local.groups(ctx)
	r.groupsHere = sortedKeys(groups)
	return err
}

// copyACLs follows the source's additions and removals.
func (s *rightsSync) copyACLs(ctx context.Context, r *sourceRights) error {
	return s.link.change(ctx, func(q *message.SetMirror) bool {
		img, before := s.link.node.Image(), q.Mirror.ACLs
		if img == nil || q.Mirror.State != message.MirrorRunning {
			return false
		}
		q.Mirror.ACLs = s.aclFacts(img, &q.Mirror, r).Next()
		return !slices.Equal(before, q.Mirror.ACLs)
	})
}
