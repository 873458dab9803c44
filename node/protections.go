package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// A setting that keeps somebody out has an effect, or the node does not start. The checks in this
// file are for settings that are valid on their own, and that nothing would apply.

// checkProtections refuses such settings. Those that do nothing in Kafka either, and that working
// files often have, get a note.
func (c *Config) checkProtections(l setting.Layers) error {
	protocols, _ := parseProtocolMap(l.Text("listener.security.protocol.map")) // checked before
	for _, name := range c.Values.Names() {
		if own := setting.ParseListenerSetting(name); own.Listener != "" {
			if err := c.checkListenerSetting(l, name, own, protocols); err != nil {
				return err
			}
		}
	}
	for _, port := range []Listener{c.otherPorts.http, c.otherPorts.nats, c.otherPorts.registry} {
		mapped := protocols[port.Name]
		if port.Address != "" && mapped != "" && mapped != port.Protocol && len(c.listenersNamed(port.Name)) == 1 {
			return fmt.Errorf("listener.security.protocol.map does not apply to the %s port: set %s.security.protocol=%s",
				port.Name, strings.ToLower(port.Name), mapped)
		}
	}
	if err := cmp.Or(c.checkGroups(l), c.checkUnsignedTokens()); err != nil {
		return err
	}
	c.noteUnusedProtections(l)
	return c.checkBetweenNodes(l, protocols)
}

// checkGroups refuses a group among the super users, and a claim of groups that no listener reads.
// Without the claim, such a super user has always been accepted and has never matched.
func (c *Config) checkGroups(l setting.Layers) error {
	for _, principal := range setting.SuperUsers(l.Text("super.users")) {
		if !strings.HasPrefix(principal, message.GroupPrefix) {
			continue
		}
		problem := fmt.Errorf("super.users accepts no group: list users, or give %s ACLs", principal)
		if l.ReadsGroups() {
			return problem
		}
		c.note("%v", problem)
	}
	takes := func(kind vitals.TokenKind) bool {
		return slices.ContainsFunc(c.openListeners(), func(open Listener) bool { return open.tokens() == kind })
	}
	switch {
	case !l.ReadsGroups() || takes(vitals.TokensWithGroups):
	case takes(vitals.UnsignedTokens):
		c.noteUnused(setting.GroupsClaim, "unsigned tokens give no groups")
	default:
		return fmt.Errorf("%s would have no effect, since no listener that it applies to takes tokens: "+
			"add OAUTHBEARER to sasl.enabled.mechanisms", setting.GroupsClaim)
	}
	return nil
}

// openListeners returns the listeners for Kafka clients, and the other ports that are switched on.
func (c *Config) openListeners() []Listener {
	all := slices.Concat(c.Listeners, []Listener{c.otherPorts.http, c.otherPorts.nats, c.otherPorts.registry})
	return slices.DeleteFunc(all, func(one Listener) bool { return one.Address == "" })
}

// listenersNamed returns the open listeners with a name. A listener for Kafka clients may have that
// of another port.
func (c *Config) listenersNamed(name string) []Listener {
	return slices.DeleteFunc(c.openListeners(), func(one Listener) bool { return !strings.EqualFold(one.Name, name) })
}

// checkListenerSetting refuses a listener's own setting that no listener reads.
func (c *Config) checkListenerSetting(l setting.Layers, name string, own setting.ListenerSetting, protocols map[string]string) error {
	if instead := own.Instead(); instead != "" {
		return fmt.Errorf("%s would have no effect: write %s", name, instead)
	}
	listener := strings.ToUpper(own.Listener)
	named := c.listenersNamed(listener)
	if len(named) == 0 {
		// A file that several nodes share can have listeners of the others.
		declared := protocols[listener] != "" && !slices.Contains(setting.SecurityProtocols, listener)
		elsewhere := declared || slices.Contains(append(l.Strings("controller.listener.names"), "HTTP", "NATS", "REGISTRY"), listener)
		if elsewhere || strings.HasPrefix(own.Base, "ssl.key") {
			c.noteUnused(name, "this node opens no listener "+listener)
			return nil
		}
		var names []string
		for _, one := range c.openListeners() {
			names = append(names, strings.ToLower(one.Name))
		}
		return fmt.Errorf("%s would have no effect, since listeners has no %s: use one of %s", name, listener, strings.Join(names, ", "))
	}
	lacks := unmetNeed(named, own.Base)
	switch {
	case lacks == "":
	case strings.HasPrefix(own.Base, "ssl.key") || l.Text(name) == "none":
		c.noteUnused(name, listener+" has no "+lacks)
	default:
		return fmt.Errorf("%s would have no effect, since %s speaks %s: give it a protocol with %s, or leave the setting out",
			name, listener, named[0].Protocol, lacks)
	}
	return nil
}

// unmetNeed returns the part of a protocol that a setting needs and none of the listeners has:
// "SSL", "SASL", or nothing.
func unmetNeed(listeners []Listener, base string) string {
	family, _, _ := strings.Cut(strings.ToUpper(base), ".")
	if base == "connections.max.reauth.ms" {
		if slices.ContainsFunc(listeners, func(one Listener) bool { return one.realm().TakesCertificates() }) {
			return ""
		}
		family = "SASL"
	}
	has := func(one Listener) bool { return strings.Contains(one.Protocol, family) }
	if family != "SSL" && family != "SASL" || slices.ContainsFunc(listeners, has) {
		return ""
	}
	return family
}

// noteUnusedProtections notes protections for all listeners that apply to none.
func (c *Config) noteUnusedProtections(l setting.Layers) {
	open := c.openListeners()
	withoutSASL := func(one Listener) bool { return one.Protocol == "SSL" }
	if l.Text("ssl.client.auth") != "none" && !slices.ContainsFunc(open, withoutSASL) {
		c.noteUnused("ssl.client.auth", "it is for listeners with the protocol SSL: for SASL_SSL set listener.name.NAME.ssl.client.auth")
	}
	for _, name := range []string{"sasl.enabled.mechanisms", "sasl.jaas.config", "connections.max.reauth.ms", "ssl.keystore.location"} {
		if _, given := c.Values.Get(name); given && unmetNeed(open, name) != "" {
			c.noteUnused(name, "no listener has "+unmetNeed(open, name))
		}
	}
}

// checkBetweenNodes refuses Kafka's settings for encryption between nodes, if nodes would use none.
func (c *Config) checkBetweenNodes(l setting.Layers, protocols map[string]string) error {
	if c.Cluster.Listen == "" || c.Cluster.TLS != nil {
		return nil
	}
	for _, name := range []string{"security.inter.broker.protocol", "inter.broker.listener.name", "controller.listener.names"} {
		for _, listener := range setting.Elements(strings.ToUpper(l.Text(name))) {
			if strings.HasSuffix(protocols[listener], "SSL") {
				return fmt.Errorf("%s=%s: nodes speak TLS to each other with certificates of their own: add %s, %s and %s",
					name, listener, tlsCertificate, tlsKey, tlsAuthority)
			}
		}
	}
	return nil
}

// noteUnused records why a setting has no effect.
func (c *Config) noteUnused(name, why string) {
	c.unused[name] = why
	c.note("%s has no effect: %s", name, why)
}
