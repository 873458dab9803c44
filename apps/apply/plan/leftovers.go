package plan

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/declare"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// leave records something that the files lack and the scope does not cover. user may be empty. fits
// is set if the scope would cover it, had the files its kind.
func (p *planner) leave(kind Kind, name, user string, fits bool) {
	p.surplus[holding{user, kind}]++
	if fits {
		p.unpruned[kind] = append(p.unpruned[kind], name)
	}
}

// holding stands for the passwords, ACLs or quotas of a user.
type holding struct {
	user string
	kind Kind
}

// warnOfSurplus names what declared users have beyond their files.
func (p *planner) warnOfSurplus() {
	for _, u := range p.files.Users {
		p.warnOfUser(u, u.Name)
		// A KafkaUser has another name with TLS than without.
		former, hasTLS := strings.CutPrefix(u.Name, "CN=")
		if !hasTLS {
			former = "CN=" + u.Name
		}
		if u.Strimzi && !p.users[former] {
			p.warnOfUser(u, former)
		}
	}
}

// warnOfUser counts ACLs and quotas as drift only for a KafkaUser, which lists them all. In
// Troupe's form they may be in another team's files.
func (p *planner) warnOfUser(u manifest.User, name string) {
	var all []string
	add := func(kind Kind, noun string) {
		if count := p.surplus[holding{name, kind}]; count > 0 {
			all = append(all, text.Plural(count, noun))
		}
	}
	add(User, "password")
	add(ACL, "ACL")
	add(Quota, "quota")
	warn := p.Warn
	if u.Strimzi || p.surplus[holding{name, User}] > 0 {
		warn = p.differ
	}
	if len(all) > 0 {
		warn(u.Place, "user %s keeps %s that the files lack, until you add --prune --scope %s",
			name, text.List(all), text.Quote("user:"+name))
	}
}

// warnOfOtherKinds names what stays only because the files lack its kind, as far as it was read.
func (p *planner) warnOfOtherKinds() {
	if p.typed.IsEmpty() {
		return
	}
	check := func(kind Kind, name string) {
		p.leave(kind, name, "", p.typed.Covers(kind, name) && !p.Prune.Covers(kind, name))
	}
	for _, name := range keys(p.state.Topics) {
		if !p.topics[name] && !p.deleted[name] && !p.state.isInternal(name) && p.ownerOf(name) == "" {
			check(Topic, name)
		}
	}
	for _, name := range keys(p.state.Groups) {
		switch own := p.state.Groups[name].Own; {
		case p.groups[name] || len(own) == 0:
		case !declare.IsQueue(own):
			check(Group, name)
		case !p.Prune.Covers(Topic, name): // or its topic has a warning
			check(Queue, name)
		}
	}
	for _, name := range keys(p.state.Connectors) {
		check(Connector, name)
	}
	for _, kind := range scopeKinds {
		report := p.Warn
		if kind == ACL { // removing the last one from the files must not leave access unnoticed
			report = p.differ
		}
		if names := p.unpruned[kind]; len(names) > 0 {
			report(manifest.Place{}, "%ss are not pruned, because the files have none (%s): "+
				"add '%[1]ss: []', or a scope that begins with %[1]s:", kind, firstFew(names))
		}
	}
}

func firstFew(names []string) string {
	const shown = 5
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}
