package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// rightsReport collects the gaps of a standby in ACLs and users.
type rightsReport struct {
	link   *link
	img    *image.Image
	source *sourceRights
	gaps   []protocol.MirrorGap
}

// The kinds of gaps. A note is a difference that can be intended, and fails no command.
const (
	gapACL  = "acl"
	gapUser = "user"
	gapNote = protocol.GapUnknown
	// gapRevocation is reported as a note, since older clients fail on any other kind.
	gapRevocation = "revocation"
)

// comparedRights are gaps with the facts that they depend on.
type comparedRights struct {
	basis rightsBasis
	gaps  []protocol.MirrorGap
}

type rightsBasis struct {
	source  *sourceRights
	acls    image.ACLVersion
	logins  image.LoginVersion
	version int64
}

// gapsPerCause limits the gaps that name one user each.
const gapsPerCause = 20

// rightsGaps compares this cluster with the source. Without r, it takes what the metadata has of
// the source.
func (s *rightsSync) rightsGaps(img *image.Image, r *sourceRights) []protocol.MirrorGap {
	m := img.Mirror(s.link.name)
	if m == nil || m.State == message.MirrorPromoted {
		return nil
	}
	basis, last := rightsBasis{r, img.ACLVersion(), img.LoginVersion(), m.Version}, s.compared.Load()
	if last == nil || last.basis != basis {
		last = &comparedRights{basis, s.compareRights(img, m, r)}
		s.compared.Store(last)
	}
	return slices.Clone(last.gaps)
}

func (s *rightsSync) compareRights(img *image.Image, m *image.Mirror, r *sourceRights) []protocol.MirrorGap {
	l := s.link
	if r == nil {
		r = &sourceRights{acls: m.ACLs, seen: img.AccountNotes(l.sourceCluster, message.AccountSeen),
			policy: security.Policy{HidesDefault: true, HidesSuperUsers: true}}
	}
	p := &rightsReport{link: s.link, img: img, source: r}
	var moved map[string]bool
	switch {
	case l.SkipACLs:
	case errors.Is(r.aclsErr, kerr.ClusterAuthorizationFailed):
		p.add(gapACL, "", "The ACLs are not copied: allow the mirror's user Describe on the source's cluster.")
	case r.aclsErr == nil:
		facts := s.aclFacts(img, &m.Mirror, r)
		moved = facts.MovedPrincipals()
		p.compareACLs(facts)
		fallthrough
	default:
		p.comparePolicies()
	}
	if l.hasCuts || l.node.HasSCRAM {
		p.compareUsers(moved)
	}
	return p.gaps
}

func (p *rightsReport) add(kind, name, format string, values ...any) {
	gap := protocol.MirrorGap{Kind: kind, Name: name, Problem: fmt.Sprintf(format, values...)}
	if kind == gapRevocation {
		gap.Kind = gapNote
		gap.IsRevocation = true
	}
	p.gaps = append(p.gaps, gap)
}

func (p *rightsReport) addACLs(kind, format string, all []message.ACL) {
	var texts []string
	own := "User:" + p.link.login()
	for _, a := range all {
		if a.Principal != own {
			texts = append(texts, strconv.Quote(access.Text(&a)))
		}
	}
	if len(texts) > 0 {
		p.add(kind, "", format, nameSome("ACL", texts))
	}
}

func (p *rightsReport) addUsers(kind, format string, names []string) {
	own := p.link.login()
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == own })
	for i, name := range names {
		if i == gapsPerCause {
			p.add(kind, "", format, nameSome("user", names[i:]))
			break
		}
		p.add(kind, name, format, "the user "+name)
	}
}

func (p *rightsReport) compareACLs(facts rights.ACLs) {
	var copies []string
	for t := range p.img.TopicsOfMirror(p.link.name) {
		if t.IsMirrored() {
			copies = append(copies, t.Name)
		}
	}
	d := facts.Compare(rights.Resources{kmsg.ACLResourceTypeTopic: copies})
	p.addACLs(gapACL, "Only the source has %s: add the same here, or remove it there.", d.Missing)
	p.addACLs(gapACL, "Only this cluster denies access by %s: remove it here, or add it at the source.",
		d.Denials)
	p.addACLs(gapNote, "Only this cluster allows access by %s: check that this is intended.", d.Extra)
	p.addACLs(gapRevocation, "The source has dropped %s, which a moved service may need: "+
		"to revoke it, remove it here too.", d.Kept)
	p.addACLs(gapRevocation, "The mirror leaves out %s, which would stop a moved service: "+
		"add it here if it should apply.", d.Withheld)
}

// comparePolicies reports the settings by which equal ACLs give other rights.
func (p *rightsReport) comparePolicies() {
	const name = "allow.everyone.if.no.acl.found"
	layers, source := p.img.Layers(p.link.node.ID, p.link.node.Static), p.source.policy
	here := access.NewPolicy(layers)
	switch isOpen := layers.Bool(name); {
	case here == nil && len(p.source.acls) > 0:
		kind := gapNote // a trial of a move from Kafka often has no security
		if p.link.hasCuts {
			kind = gapACL
		}
		p.add(kind, "", "This cluster does not enforce the source's ACLs: set authorizer.class.name, "+
			"or create the mirror with --skip-acls.")
		return
	case here == nil:
		return
	case p.source.aclsErr != nil && !isOpen:
		p.add(gapNote, "", "The source has no ACLs to copy, and this cluster requires them: "+
			"check that each client has its own here.")
	case p.source.aclsErr != nil:
	case source.HidesDefault && isOpen:
		p.add(gapNote, "", "%s is true here, and the source hides its value: check that it is equal.",
			name)
	case source.HidesDefault:
	case source.AllowsByDefault && !isOpen:
		p.add(gapACL, "", "Clients without ACLs would be locked out: set %s=true, as at the source.", name)
	case !source.AllowsByDefault && isOpen:
		p.add(gapACL, "", "Resources without ACLs are open to everyone: set %s=false, as at the source.",
			name)
	}
	at := slices.IndexFunc(p.source.acls, func(a message.ACL) bool { return a.IsForGroup() })
	if at >= 0 && !here.ReadsGroups() {
		p.add(gapNote, "", "The source's ACLs for groups such as %q allow nobody here, "+
			"and deny every login with a token: set %s.", p.source.acls[at].Principal, setting.GroupsClaim)
	}
	p.compareSuperUsers(layers)
}

func (p *rightsReport) compareSuperUsers(layers setting.Layers) {
	here, source := access.NewPolicy(layers), p.source.policy
	var lost, gained []string
	isSuper := map[string]bool{}
	for _, principal := range source.SuperUsers {
		principal = p.link.renames().Principal(principal)
		isSuper[principal] = true
		if !here.IsSuperUser(principal) {
			lost = append(lost, strings.TrimPrefix(principal, "User:"))
		}
	}
	for _, principal := range setting.SuperUsers(layers.Text("super.users")) {
		hasACL := slices.ContainsFunc(p.source.acls, func(a message.ACL) bool { return a.Principal == principal })
		if hasACL && !isSuper[principal] {
			gained = append(gained, strings.TrimPrefix(principal, "User:"))
		}
	}
	p.addUsers(gapUser, "Only the source has %s in super.users: add it here, or give it ACLs.",
		slices.DeleteFunc(lost, p.hasACL))
	kind := gapUser
	if source.HidesSuperUsers {
		kind = gapNote
	}
	p.addUsers(kind, "The source's ACLs do not limit %s here: check super.users on both sides.", gained)
}

func (p *rightsReport) hasACL(user string) bool {
	for a := range p.img.ACLs() {
		if a.Principal == "User:"+user {
			return true
		}
	}
	return false
}

func (p *rightsReport) compareUsers(moved map[string]bool) {
	r, back := p.source, p.link.renames().Inverse()
	switch {
	case r.copyErr != nil:
		p.add(gapUser, "", "Users and quotas are not copied: %v.", r.copyErr)
	case r.usersErr != nil && r.seen == nil:
		p.add(gapNote, "", "The source does not list its users: check that each can log in here.")
	}
	var missing, deleted, kept, revoked []string
	for _, key := range sortedKeys(r.seen) {
		name, mechanisms := strings.TrimPrefix(key, userKey), scramMechanisms
		if r.mechanisms[name] != nil {
			mechanisms = r.mechanisms[name]
		}
		isHere := hasPassword(p.img, name, mechanisms)
		switch isDeleted := r.seen[key] == rights.SeenDeleted; {
		case slices.Contains(p.link.node.ConfiguredUsers, name):
		case back.User(name) != name && strings.Contains(name, "="): // it has a certificate here
		case isDeleted && isHere && moved["User:"+name]:
			kept = append(kept, name)
		case isDeleted && isHere:
			deleted = append(deleted, name)
		case !isDeleted && p.link.hasDeleted(p.img, r.seenThere, back.User(name)):
			revoked = append(revoked, name)
		case !isDeleted && !isHere:
			missing = append(missing, name)
		}
	}
	p.addUsers(gapUser, "This cluster has no password for %s: set one with `troupe user add`.", missing)
	p.addUsers(gapUser, deletedHereProblem, revoked)
	p.addUsers(gapUser, "The source has deleted %s, who can still log in here: run `troupe user delete`.",
		deleted)
	p.addUsers(gapRevocation, "The source has deleted %s, who counts as moved and can still log in here: "+
		"to revoke that, run `troupe user delete` here too.", kept)
	p.addUsers(gapNote, "The password of %s was set here, and may differ from the source's: "+
		"delete the user here to have it copied.", r.otherPasswords)
}
