package setting

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// perListener lists the settings that can be set for one listener, besides those in brokerSecurity,
// as in listener.name.internal.max.connections.
var perListener = []string{"max.connections", "max.connection.creation.rate"}

// mechanisms are the SASL mechanisms in names of settings, as in
// listener.name.internal.plain.sasl.jaas.config.
var mechanisms = []string{"plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "gssapi"}

// listenerPrefix begins the name of a setting for one listener.
const listenerPrefix = "listener.name."

// ForListener returns the name of a broker's setting for one listener.
func ForListener(listener, name string) string {
	return listenerPrefix + strings.ToLower(listener) + "." + name
}

// ListenerSetting is the parts of a name such as listener.name.internal.plain.sasl.jaas.config.
type ListenerSetting struct {
	// Listener is empty for a setting of all listeners.
	Listener string
	// Mechanism is empty for a setting of all mechanisms.
	Mechanism string
	// Base is the name of the setting for all.
	Base string
}

// ParseListenerSetting splits the name of a broker's setting.
func ParseListenerSetting(name string) (s ListenerSetting) {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	if !ok {
		return ListenerSetting{Base: name}
	}
	s.Listener, s.Base, _ = strings.Cut(rest, ".")
	if m, base, _ := strings.Cut(s.Base, "."); slices.Contains(mechanisms, m) {
		s.Mechanism = m
		s.Base = base
	}
	return s
}

// Instead returns the name to use if nothing reads a setting under this one; otherwise it is empty.
func (s ListenerSetting) Instead() string {
	ofMechanisms := []string{"sasl.jaas.config", "sasl.server.callback.handler.class", "connections.max.reauth.ms"}
	switch {
	case s.Listener != "" && strings.HasPrefix(s.Base, "delegation."):
		return s.Base
	case s.Mechanism == "" || slices.Contains(ofMechanisms, s.Base):
		return ""
	case strings.HasPrefix(s.Mechanism, "scram-") && strings.HasPrefix(s.Base, "sasl.scram."):
		return ""
	case s.Mechanism == "oauthbearer" && (strings.HasPrefix(s.Base, "sasl.oauthbearer.") || strings.HasPrefix(s.Base, "ssl.truststore.")):
		return ""
	}
	return ForListener(s.Listener, s.Base)
}

// RespellListener returns the name under which a listener's own setting is looked up. listeners are
// the names that exist, in lower case and the longest first.
//
// Listeners are named in upper case everywhere else. A variable cannot distinguish dots from the
// underscore in SASL_SSL or the dashes in SCRAM-SHA-256.
func RespellListener(name string, listeners []string) string {
	lower := strings.ToLower(name)
	rest, ok := strings.CutPrefix(lower, listenerPrefix)
	if !ok {
		return name
	}
	first := ""
	for _, listener := range listeners {
		base, ok := cutWords(rest, listener)
		if !ok {
			continue
		}
		for _, m := range mechanisms {
			if ofMechanism, ok := cutWords(base, m); ok {
				base = m + "." + ofMechanism
			}
		}
		respelled := ForListener(listener, base)
		if _, known := listenerSetting(respelled); known {
			return respelled
		}
		first = cmp.Or(first, respelled)
	}
	return cmp.Or(first, lower)
}

var separators = strings.NewReplacer("_", ".", "-", ".")

// cutWords cuts words and a dot from the start of a name, whichever separator is between them.
func cutWords(name, words string) (rest string, ok bool) {
	if !strings.HasPrefix(separators.Replace(name), separators.Replace(words)+".") {
		return name, false
	}
	return name[len(words)+1:], true
}

// listenerSetting finds the setting for a name that ForListener returns. It has no default: unless
// it is set, there is no limit.
func listenerSetting(name string) (*Setting, bool) {
	own := ParseListenerSetting(name)
	if own.Listener == "" || !isSecurity(own.Base) && !slices.Contains(perListener, own.Base) {
		return nil, false
	}
	s := *byName[key{OfBroker, own.Base}]
	s.Name = name
	s.Doc = "The same for one listener. " + s.Doc
	return &s, true
}

func isSecurity(name string) bool {
	return slices.ContainsFunc(brokerSecurity, func(s Setting) bool { return s.Name == name })
}

// OfListener returns the value of a setting for a listener, and the name under which it is set.
func (l Layers) OfListener(listener, name string) (value, as string) {
	own := ForListener(listener, name)
	if l.IsSet(own) {
		return l.Text(own), own
	}
	return l.Text(name), name
}

// OfMechanism is OfListener for a SASL mechanism of the listener.
func (l Layers) OfMechanism(listener, mechanism, name string) (value, as string) {
	own := ForListener(listener, strings.ToLower(mechanism)+"."+name)
	if l.IsSet(own) {
		return l.Text(own), own
	}
	return l.OfListener(listener, name)
}

// IsSet reports whether an operator has given a broker setting a value.
func (l Layers) IsSet(name string) bool {
	for _, layer := range [...]Source{FromBroker, FromAllBrokers, FromStaticConfig} {
		if _, ok := l.get(layer, name); ok {
			return true
		}
	}
	return false
}

// Listeners lists the settings that are set for single listeners, by name.
func (l Layers) Listeners() (all []*Setting) {
	var names []string
	for _, layer := range []map[string]string{l.Broker, l.Cluster, l.Static.values} {
		for name := range layer {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if s, ok := listenerSetting(name); ok {
			all = append(all, s)
		}
	}
	return all
}

// ConnectionsPerIP is how many connections an address may have: max.connections.per.ip, or its
// override for the address.
func (l Layers) ConnectionsPerIP(address string) int64 {
	for _, e := range l.Strings("max.connections.per.ip.overrides") {
		if one, count, ok := parseAddressCount(e); ok && one == parseAddress(address) {
			return count
		}
	}
	return l.Number("max.connections.per.ip")
}

// validateAddressCounts refuses elements that are not ADDRESS:COUNT.
func validateAddressCounts(_ string, value []string) string {
	for _, e := range Elements(value[0]) {
		if _, _, ok := parseAddressCount(e); !ok {
			return "Write ADDRESS:COUNT with an IP address, as in 192.0.2.7:100, separated by commas"
		}
	}
	return ""
}

func parseAddressCount(element string) (address netip.Addr, count int64, ok bool) {
	i := strings.LastIndexByte(element, ':')
	if i < 0 {
		return address, 0, false
	}
	address = parseAddress(strings.Trim(element[:i], "[] "))
	count, err := strconv.ParseInt(strings.TrimSpace(element[i+1:]), 10, 32)
	return address, count, err == nil && count >= 0 && address.IsValid()
}

// parseAddress returns the zero address if the text is invalid.
func parseAddress(text string) netip.Addr {
	a, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Addr{}
	}
	return a.Unmap().WithZone("")
}

// ReadsGroups reports whether GroupsClaim is set, for all listeners or for one.
func (l Layers) ReadsGroups() bool {
	for name, value := range l.Static.values {
		if strings.HasSuffix(name, GroupsClaim) && strings.TrimSpace(value) != "" {
			return true
		}
	}
	return false
}
