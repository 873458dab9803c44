package plan

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/manifest"
)

// The states that an operator can ask for.
const (
	Running = "RUNNING"
	Paused  = "PAUSED"
	Stopped = "STOPPED"
)

// target returns the state that was asked for. A connector that has failed is meant to run.
func (c ConnectorState) target() string {
	if c.State == Paused || c.State == Stopped {
		return c.State
	}
	return Running
}

// secretURL matches the URLs that workers show although they are secrets: with a token as the user
// or in the query, those of webhooks, and Oracle's.
var secretURL = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)https?://([^/@\s$]+@|hooks\.|\S*/webhook\w*/[^$])|` +
		`[?&;](code|auth|pwd|pass|\w*key)=[^$]|:thin:[^/@]+/[^$]`)
})

// Hide returns settings as they may be shown.
func (c ConnectorState) Hide(settings map[string]string) map[string]string {
	shown := client.Hide(settings, c.Definitions)
	for name, value := range shown {
		if IsHidden(value) || secretURL().MatchString(value) {
			shown[name] = setting.Hidden
		}
	}
	return shown
}

// IsHidden reports whether a secret has been taken out of a value.
func IsHidden(value string) bool { return strings.Contains(value, setting.Hidden) }

// Variable returns the name that an export gives to a secret of a connector.
func Variable(connector, name string) string {
	return strings.Map(func(r rune) rune {
		if (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') {
			return r
		}
		return '_'
	}, strings.ToUpper("connector_"+connector+"_"+name))
}

func (p *planner) planConnectors() {
	for _, c := range p.files.Connectors {
		p.planConnector(c, p.state.Connectors[c.Name])
	}
	for _, name := range keys(p.state.Connectors) {
		if p.prunesConnector(name) {
			p.add(Change{Action: Delete, Kind: Connector, Name: name, Phase: DeleteConnectors})
		}
	}
}

func (p *planner) prunesConnector(name string) bool {
	return p.state.Connectors[name].Wanted == nil && p.Prune.Covers(Connector, name)
}

func (p *planner) planConnector(file manifest.Connector, has ConnectorState) {
	c := Change{Action: Update, Kind: Connector, Name: file.Name, Phase: PutConnectors, Place: file.Place,
		Settings: file.Config}
	var step NewConnector
	from, to := has.Hide(has.Stored), has.Hide(has.Wanted)
	for _, name := range keys(from, to) {
		if name == "name" || !p.settingDiffers(file, has, name) {
			continue
		}
		d := Detail{name, lookUp(from, name), lookUp(to, name)}
		for _, value := range []*string{d.From, d.To} {
			if value != nil && file.Config[name].Secret != nil {
				*value = setting.Hidden
			}
		}
		c.Details = append(c.Details, d)
		step.Settings = has.Wanted
	}
	was := new(has.target())
	if has.Stored == nil {
		c.Action = Create
		step.Settings = has.Wanted
		was = nil
	}
	if cmp.Or(file.State, has.target()) != has.target() {
		step.State = file.State
		c.Details = append(c.Details, Detail{"state", was, &file.State})
	}
	c.Step = step
	if step.Settings != nil || step.State != "" {
		p.add(c)
	}
}

func (p *planner) settingDiffers(file manifest.Connector, has ConnectorState, name string) bool {
	was, is := lookUp(has.Stored, name), lookUp(has.Wanted, name)
	switch {
	case was == nil || is == nil:
		return true
	case *was == *is || !IsHidden(*was):
		return *was != *is
	case has.Changed != nil:
		return slices.Contains(has.Changed, name)
	}
	// The parts around a secret can still be compared.
	around := strings.ReplaceAll(regexp.QuoteMeta(*was), regexp.QuoteMeta(setting.Hidden), "([^$].*|\\$[^{].*)")
	if fits, _ := regexp.MatchString("(?s)^"+around+"$", *is); !fits || p.ResetsPasswords {
		return true
	}
	p.Warn(file.Config[name].Place, "connector %s: the worker has not compared the secret in %s: "+
		"upgrade it, or set the secret with --reset-passwords", file.Name, name)
	return false
}
