package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func (p *planner) planUsers() {
	var unknown []string
	for _, u := range p.files.Users {
		p.users[u.Name] = true
		switch has, password := p.state.Users[u.Name], p.state.Passwords[u.Name]; {
		case u.External, len(has) > 0 && password.Value == "":
		case password.Value == "" && p.state.Caller == "User:"+u.Name:
			p.Warn(u.Place, "user %s is skipped: a generated password would replace the one that you log in with", u.Name)
		case password.Value == "" && password.File == "":
			p.Refuse(u.Place, "user %s is new and has no password: name its source, "+
				"or add --secrets-dir to have one generated", u.Name)
		case !p.planPassword(u, has, password) && password.Stored == Unknown:
			unknown = append(unknown, u.Name)
		}
	}
	if len(unknown) > 0 {
		p.Warn(manifest.Place{}, "the passwords of %s are left as they are, because only a listener with SCRAM can "+
			"compare them: connect to one, or set them with --reset-passwords", text.List(unknown))
	}
}

// pruneUsers deletes the passwords of undeclared and external users, and of unlisted mechanisms.
func (p *planner) pruneUsers() {
	callers, declared := p.callers(), map[string]manifest.User{}
	for _, u := range p.files.Users {
		declared[u.Name] = u
	}
	for _, name := range keys(p.state.Users) {
		u, has, principal := declared[name], p.state.Users[name], "User:"+name
		logsIn := p.users[name] && !u.External
		old := slices.DeleteFunc(slices.Clone(has), func(m string) bool { return slices.Contains(u.Mechanisms, m) })
		switch isCovered := p.Prune.Covers(User, name); {
		case logsIn && (len(u.Mechanisms) == 0 || len(old) == 0), matches(p.Prune.excluded, User, name):
		case logsIn && len(old) == len(has) && p.state.Passwords[name].Value == "":
			p.differ(u.Place, "user %s keeps %s: changing the mechanism needs its password", name, text.List(old))
		case logsIn && !isCovered:
			p.differ(u.Place, "user %s keeps its password for %s, until you add --prune --scope %s",
				name, text.List(old), text.Quote("user:"+name))
		case !isCovered:
			p.leave(User, name, name, p.typed.Covers(User, name))
		case callers[principal] || slices.Contains(p.state.Policy.SuperUsers, principal):
			p.keep(User, name, "it is a super user, or may be the one who runs this command")
			if p.users[name] {
				p.Remaining++
			}
		case p.users[name]:
			p.add(Change{Action: Update, Kind: User, Name: name, Phase: DeleteUsers, Place: u.Place,
				Details: []Detail{{"password for " + text.List(old), nil, new("removed")}}, Step: OldMechanisms(old)})
		default:
			p.add(Change{Action: Delete, Kind: User, Name: name, Phase: DeleteUsers})
		}
	}
}

// planPassword reports whether it has added a change. A new password replaces those of all stored
// mechanisms, or the old one would stay valid.
func (p *planner) planPassword(u manifest.User, has []string, password Password) bool {
	set := slices.Clone(u.Mechanisms)
	if len(set) == 0 {
		set = []string{manifest.SCRAM256, manifest.SCRAM512}
	}
	set = slices.DeleteFunc(set, func(m string) bool { return slices.Contains(has, m) })
	if password.Stored == Different || (password.Stored == Unknown && (p.ResetsPasswords || len(set) > 0)) {
		set = append(set, has...)
	}
	if len(set) == 0 {
		return false
	}
	slices.Sort(set)
	c := Change{Action: Update, Kind: User, Name: u.Name, Phase: SetPasswords, Place: u.Place,
		Details: []Detail{{"password for " + text.List(set), nil, new(setting.Hidden)}},
		Step:    NewPassword{password, has, set}}
	err := security.CheckTyped("name", u.Name)
	if password.Value == "" {
		c.Details[0].To = new("generated into " + password.File)
	} else {
		err = cmp.Or(err, security.CheckNewPassword(password.Value))
	}
	if len(has) == 0 {
		err = cmp.Or(err, protocol.CheckNewUser(u.Name))
	}
	if err != nil {
		p.Refuse(u.Place, "user %s: %v", u.Name, err)
	}
	if len(has) == 0 {
		c.Action = Create
	}
	if p.state.Caller == "User:"+u.Name {
		c.Phase = SetOwnPassword
	}
	p.add(c)
	return true
}

func (p *planner) planQuotas() {
	others := map[security.Entity]map[string]float64{}
	for _, q := range p.state.Quotas {
		others[q.Entity] = q.Limits
	}
	for _, q := range p.files.Quotas {
		c := Change{Action: Update, Phase: SetQuotas, Place: q.Place}
		if others[q.Entity] == nil {
			c.Action = Create
		}
		p.planQuota(c, q.Quota, others[q.Entity])
		delete(others, q.Entity)
	}
	for _, q := range p.state.Quotas {
		switch {
		case others[q.Entity] == nil, p.Prune.excludesOfUser(Quota, q.User, q.ClientID, q.IP):
		case !p.Prune.coversQuota(q.Entity):
			p.leave(Quota, cmp.Or(q.User, q.ClientID, q.IP), q.User, p.typed.coversQuota(q.Entity))
		default:
			p.planQuota(Change{Action: Delete, Phase: DeleteQuotas}, security.Quota{Entity: q.Entity}, q.Limits)
		}
	}
}

func (p *planner) planQuota(c Change, want security.Quota, has map[string]float64) {
	step := NewLimits{Quota: want}
	for _, l := range security.Limits {
		shown := func(limits map[string]float64) *string {
			if value, found := limits[l.Key]; found {
				return new(l.Format(value))
			}
			return nil
		}
		if has[l.Key] != want.Limits[l.Key] {
			c.Details = append(c.Details, Detail{l.Name, shown(has), shown(want.Limits)})
		}
		if shown(has) != nil && shown(want.Limits) == nil {
			step.Remove = append(step.Remove, l.Key)
		}
	}
	for _, part := range [][2]string{{"user", want.User}, {"client-id", want.ClientID}, {"ip", want.IP}} {
		if part[1] != "" {
			c.Name = strings.TrimSpace(fmt.Sprintf("%s %s=%s", c.Name, part[0], part[1]))
		}
	}
	c.Kind = Quota
	c.Step = step
	if len(c.Details) > 0 {
		p.add(c)
	}
}
