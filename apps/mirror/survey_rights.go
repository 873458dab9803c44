package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// checkUserOptions refuses those that have no effect or are invalid.
func (d *definition) checkUserOptions() error {
	if d.SkipACLs && !d.CopyUsers && len(d.RenameUsers) > 0 {
		return errors.New("--rename-user has no effect with --skip-acls")
	}
	return d.renames().Check()
}

func (s *survey) findACLs(ctx context.Context, source *listing) error {
	if s.SkipACLs {
		return nil
	}
	all, err := s.sourceACLs(ctx)
	r := &sourceRights{acls: s.renames().ACLs(all)}
	s.plan.ACLs = len(slices.DeleteFunc(slices.Clone(all), s.leavesOut))
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		s.plan.MissingRights = append(s.plan.MissingRights, "Describe on the cluster, for its ACLs (--skip-acls leaves them out)")
	case err != nil && !errors.Is(err, kerr.SecurityDisabled):
		return err
	}
	for _, principal := range s.renames().Merged(all) {
		s.leaveBehind("The separation of two users: the source has ACLs for %s too, which gets those of both.",
			principal)
	}
	unused := maps.Clone(s.RenameUsers)
	for _, a := range all {
		delete(unused, a.Principal)
	}
	if len(unused) > 0 {
		s.leaveBehind("No ACL of the source is for %s yet.", nameSome("renamed user", sortedKeys(unused)))
	}
	if err != nil {
		return nil
	}
	if err := s.findPolicy(ctx); err != nil || !s.Failback {
		return err
	}
	return s.findFirstACLs(ctx, source, r)
}

// checkEnforced refuses copies that would lose the protection of their ACLs.
func (s *survey) checkEnforced() error {
	if s.plan.ACLs == 0 || access.NewPolicy(s.img.Layers(s.node.ID, s.node.Static)) != nil {
		return nil
	}
	return fmt.Errorf("the source has %s, and this cluster has no authorizer.class.name, so every client could "+
		"read the copies: set it, or accept that with --skip-acls", text.Plural(s.plan.ACLs, "ACL"))
}

// findPolicy reports the settings by which the copied ACLs would give other rights here.
func (s *survey) findPolicy(ctx context.Context) error {
	if access.NewPolicy(s.img.Layers(s.node.ID, s.node.Static)) == nil {
		return nil
	}
	p := &rightsReport{link: s.link, img: s.img, source: new(s.rights.last)}
	if err := s.rights.readACLs(ctx, s.img, p.source); err != nil {
		return err
	}
	p.comparePolicies()
	for _, gap := range p.gaps {
		s.leaveBehind("%s", gap.Problem)
	}
	return nil
}

// findFirstACLs finds those with which a failback begins, and lists the ones that the source lacks.
func (s *survey) findFirstACLs(ctx context.Context, source *listing, r *sourceRights) error {
	former, err := s.rights.askRights(ctx, s.img)
	if err := cmp.Or(err, s.rights.readGroupsHere(ctx, nil, r)); err != nil {
		return err
	}
	former = cmp.Or(former, &mirroring.Rights{})
	topics := slices.DeleteFunc(sortedKeys(source.topics), func(name string) bool { return !s.selectsTopic(name) })
	f := rights.Failback{Here: aclsOf(s.img).Sorted(), Source: r.acls,
		HasMirror: former.HasMirror, HasFailedOver: former.HasFailedOver, Copied: s.renames().ACLs(former.ACLs),
		Shared: rights.Resources{kmsg.ACLResourceTypeTopic: topics, kmsg.ACLResourceTypeGroup: s.plan.Groups}}
	s.rights.first = slices.DeleteFunc(f.First(), s.leavesOut)
	facts := s.rights.aclFacts(s.img, &message.Mirror{ACLs: s.rights.first}, r)
	first, next, there := rights.SetOf(s.rights.first), rights.SetOf(facts.Next()), rights.SetOf(r.acls)
	for _, a := range f.Here {
		switch {
		case first[a] && !next[a]:
			s.plan.OnlyHere = append(s.plan.OnlyHere, fmt.Sprintf("The ACL %q is removed.", access.Text(&a)))
		case !there[a] && !s.leavesOut(a):
			s.plan.OnlyHere = append(s.plan.OnlyHere, fmt.Sprintf("The ACL %q stays.", access.Text(&a)))
		}
	}
	for _, a := range r.acls {
		switch {
		case facts.Here[a] || s.leavesOut(a):
		case first[a]:
			s.leaveBehind("The ACL %q, which this cluster has removed since it was copied.", access.Text(&a))
		case !next[a]:
			s.leaveBehind("The ACL %q, for the resources that the filters leave out.", access.Text(&a))
		}
	}
	return nil
}

// findUsers reports what it can see, since neither users nor quotas are needed for the copy.
func (s *survey) findUsers(ctx context.Context, _ *listing) error {
	if s.CopyUsers {
		return s.findAccounts(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var r sourceRights
	_ = s.rights.listUsers(ctx, &r) // the list is empty then
	own := s.login()
	missing := s.noteDeletedHere(ctx, slices.DeleteFunc(sortedKeys(r.mechanisms), func(name string) bool {
		return name == own || hasPassword(s.img, name, scramMechanisms) || slices.Contains(s.node.ConfiguredUsers, name)
	}))
	other := ""
	if s.hasCuts {
		other = ", or add --copy-users"
	}
	if len(missing) > 0 {
		s.leaveBehind("The passwords of %s: create each with `troupe user add`%s.", nameSome("user", missing), other)
	} else if len(r.mechanisms) == 0 && strings.HasPrefix(strings.ToUpper(s.Source["security.protocol"]), "SASL") {
		s.leaveBehind("Passwords: create each user here with `troupe user add`%s.", other)
	}
	if quotas, _ := s.source.admin().DescribeClientQuotas(ctx, false, nil); len(quotas) > 0 {
		s.leaveBehind("%s: set them here with `troupe quota set`%s.", text.Plural(len(quotas), "client quota"), other)
	}
	return nil
}

// noteDeletedHere reports the missing users that this cluster has deleted, and returns the others.
func (s *survey) noteDeletedHere(ctx context.Context, missing []string) (others []string) {
	if !s.Failback || len(missing) == 0 {
		return missing
	}
	former, _ := s.rights.askRights(ctx, s.img) // without an answer, they count as missing
	back := s.renames().Inverse()
	for _, name := range missing {
		if former != nil && s.hasDeleted(s.img, former.Seen, back.User(name)) {
			s.leaveBehind(deletedHereProblem, "the user "+name)
		} else {
			others = append(others, name)
		}
	}
	return others
}

func (s *survey) findAccounts(ctx context.Context) error {
	if !s.hasCuts {
		s.plan.MissingRights = append(s.plan.MissingRights,
			"reading password hashes, which only Troupe allows: leave out --copy-users")
		return nil
	}
	pairs, err := s.rights.pairAccounts(ctx, nil)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		s.plan.MissingRights = append(s.plan.MissingRights, "Alter on the cluster, for --copy-users "+
			"(and a place in super.users, if a super user has a stored password)")
		return nil
	}
	for _, p := range pairs {
		switch follows, _ := p.Decide(); {
		case follows && p.Source == "":
			s.plan.OnlyHere = append(s.plan.OnlyHere, fmt.Sprintf("The %s is deleted.", p.key))
		case follows || p.Source == "" || p.Source == p.Here:
		case p.IsProtected:
			s.leaveBehind("The %s, who is a super user here, or has a password in the configuration.", p.key)
		case p.Here == "" && p.source.credentials != nil:
			s.leaveBehind(deletedHereProblem, "the "+p.key)
		default:
			s.leaveBehind("The %s, which stays as it is here.", p.key)
		}
	}
	return err
}
