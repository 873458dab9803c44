package setting

import (
	"regexp"
	"slices"
	"strings"
)

// Kafka ignores a setting that it does not know. If that was meant to keep somebody out, the broker
// is open and nobody notices. This file recognises such names.

// protectiveName matches the settings in the table that keep somebody out.
var protectiveName = regexp.MustCompile(`^(ssl|sasl|cluster\.tls|max\.connections?|delegation)\b|security\.protocol|\.class\.name$|` +
	`^console\.|^(super\.users|allow\.everyone\..*|cluster\.secret|connections\.max\.reauth\.ms|nats\.private\.inboxes|nats\.websocket\.origins)$`)

// protectiveWords matches unknown names that can only be meant to keep somebody out.
var protectiveWords = regexp.MustCompile(`(?i)authori[sz]er|super.?user|client.?auth(entication)?$|` +
	`^console\.(oidc|roles|mask)|^principal\.build|^listeners?\..*(ssl|sasl)\.|` +
	`^(ssl|sasl|tls)\..*(groups?\.claim|crl|ocsp|revocation|audience|issuer|validator|server\.callback|protocols|cipher|\.auth$)`)

// notProtective matches settings of Kafka and its clients whose names resemble protective ones, and
// that do not decide who may use a broker.
var notProtective = regexp.MustCompile(`^(zookeeper|confluent|sasl\.kerberos|sasl\.login|sasl\.client|sasl\.mechanisms?)\b|` +
	`^sasl\.oauthbearer\.(token|client|assertion|header|jwt\.retriever|jwks\.endpoint\.retry)\.|` +
	`^(security\.protocol|ssl\.protocol|ssl\.provider|delegation\.token\.master\.key)$`)

// RegistryProtections is the remedy for a protection of Confluent's registry.
const RegistryProtections = "protect the schema registry with registry.security.protocol and authorizer.class.name: see docs/operate/security.md"

// The settings with which Confluent's registry keeps somebody out. Those of the second list are
// also Kafka's, or too general, unless they follow "registry.".
var (
	registryProtections = []string{"authentication.method", "authentication.realm", "authentication.roles",
		"rest.servlet.initializor.classes", "resource.extension.class", "resource.extension.classes"}
	prefixedRegistryProtections = []string{"auth.mechanism", "authorizer.class", "ssl.keystore.location", "ssl.client.auth",
		"ssl.client.authentication"}
)

// ProtectsConfluentRegistry reports whether a setting would protect Confluent's registry, also with
// the prefixes that it may be given in a broker's file.
func ProtectsConfluentRegistry(name, value string) bool {
	name, isPrefixed := strings.CutPrefix(strings.TrimPrefix(strings.TrimPrefix(name, "confluent."), "schema."), "registry.")
	value = strings.ToLower(strings.TrimSpace(value))
	if name == "mode.mutability" {
		return value == "false"
	}
	return value != "" && value != "none" && value != "false" &&
		(slices.Contains(registryProtections, name) || isPrefixed && slices.Contains(prefixedRegistryProtections, name))
}

// Protective reports whether a name that is not in the table is meant to keep somebody out. near is
// the setting that it resembles, with the listener of the name; empty if there is none.
func Protective(name string) (near string, ok bool) {
	own := ParseListenerSetting(name)
	_, inTable := Lookup(OfBroker, own.Base)
	if _, decided := unsupportedRule(own.Base); decided && !inTable || notProtective.MatchString(own.Base) {
		return "", false
	}
	near = Nearest(OfBroker, own.Base)
	if !protectiveName.MatchString(near) {
		return "", protectiveWords.MatchString(own.Base) || misspelledMechanism(own)
	}
	if own.Listener != "" && !slices.Contains(perListener, near) && !isSecurity(near) {
		return near, true // it can be set for all listeners only
	}
	return strings.TrimSuffix(name, own.Base) + near, true
}

// misspelledMechanism reports whether a listener's setting would be a protective one without the
// words after the listener, as in listener.name.a.scram.sasl.jaas.config.
func misspelledMechanism(own ListenerSetting) bool {
	for base := own.Base; own.Listener != "" && base != ""; _, base, _ = strings.Cut(base, ".") {
		if isSecurity(base) {
			return true
		}
	}
	return false
}

// CheckDynamic refuses a broker's setting in the metadata that would be stored and protect nothing.
// It also refuses a reference, by which a client could have a broker read any file and show it.
func CheckDynamic(name, value string) error {
	if HasReference(name, value) {
		return kafkaErrorf("Cannot set %s: a config provider can only be used in a node's own configuration: "+
			"write the value itself", name)
	}
	if why, refuse := Unsupported(name, value); refuse {
		return kafkaErrorf("Cannot set %s: %s", name, why)
	}
	_, known := Lookup(OfBroker, name)
	if _, protective := Protective(name); protective && !known {
		return kafkaErrorf("Cannot set %s: there is no such setting, so it would protect nothing", name)
	}
	if respelled := RespellListener(name, nil); respelled != name {
		return kafkaErrorf("Cannot set %s: write %s", name, respelled)
	}
	return nil
}
