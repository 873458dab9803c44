package node

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// The image bitnami/kafka has variables for certificates and users that are not named after a
// setting. They are weaker than those that are.

// bitnamiVariable matches them. With _FILE at its end, a variable names a file with the value.
var bitnamiVariable = regexp.MustCompile(
	`^KAFKA_(TLS_(?:(\w+)_)?CLIENT_AUTH|TLS_TYPE|TLS_TRUSTSTORE_FILE|CERTIFICATE_PASSWORD|CLIENT_USERS|CLIENT_PASSWORDS)(_FILE)?$`)

// bitnamiSettings are the settings that such a variable stands for. The type of a store is
// recognised by its content.
var bitnamiSettings = map[string][]string{
	"TLS_CLIENT_AUTH":      {"ssl.client.auth"},
	"TLS_TRUSTSTORE_FILE":  {"ssl.truststore.location"},
	"CERTIFICATE_PASSWORD": {"ssl.keystore.password", "ssl.key.password", "ssl.truststore.password"},
}

// bitnami is what these variables contain.
type bitnami struct {
	settings         []assignment
	users, passwords []string
	// tls is set if one of them is about certificates.
	tls bool
}

func readBitnami(env []string) (b bitnami, err error) {
	for _, e := range env {
		variable, value, _ := strings.Cut(e, "=")
		parts := bitnamiVariable.FindStringSubmatch(variable)
		if parts == nil || value == "" {
			continue
		}
		source := "the environment's " + variable
		if parts[3] != "" {
			content, err := readStoreFile(value)
			if err != nil {
				return b, fmt.Errorf("%s: %w", source, err)
			}
			value = strings.TrimRight(string(content), "\r\n")
		}
		b.tls = b.tls || !strings.HasPrefix(parts[1], "CLIENT_")
		names := bitnamiSettings[parts[1]]
		elements := strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(",; ", r) })
		switch {
		case parts[2] != "":
			names = []string{setting.ForListener(parts[2], "ssl.client.auth")}
		case parts[1] == "CLIENT_USERS":
			b.users = elements
		case parts[1] == "CLIENT_PASSWORDS":
			b.passwords = elements
		}
		for _, name := range names {
			b.settings = append(b.settings, assignment{name: name, value: value, source: source, fromKafka: true})
		}
	}
	if len(b.users) != len(b.passwords) {
		return b, fmt.Errorf("the environment's KAFKA_CLIENT_USERS has %d users, and KAFKA_CLIENT_PASSWORDS %d passwords: give each user one",
			len(b.users), len(b.passwords))
	}
	return b, nil
}

// defaults returns what the image assumes where the other settings are silent.
func (b bitnami) defaults(others []assignment, createsUsers bool) (all []assignment, notes []string) {
	given := givenBy(others)
	protocols, _ := parseProtocolMap(given["listener.security.protocol.map"]) // both are checked later
	listeners, _ := parseListeners("listeners", setting.Elements(given["listeners"]))
	if b.tls && slices.ContainsFunc(listeners, func(p listenerAddress) bool { return protocols[p.name] == "SSL" }) {
		all = append(all, assignment{name: "ssl.client.auth", value: "required", source: "the default of KAFKA_TLS_CLIENT_AUTH"})
	}
	if len(b.users) == 0 || given["sasl.jaas.config"] != "" {
		return all, nil
	}
	const source, allMechanisms = "the environment's KAFKA_CLIENT_USERS", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"
	all = append(all, assignment{name: "sasl.enabled.mechanisms", value: allMechanisms, source: source})
	ports := map[string]string{"HTTP": given["http.security.protocol"], "NATS": given["nats.security.protocol"],
		"REGISTRY": given["registry.security.protocol"]}
	for _, p := range listeners {
		ports[p.name] = protocols[p.name]
	}
	for _, port := range slices.Sorted(maps.Keys(ports)) {
		if !strings.HasPrefix(strings.ToUpper(ports[port]), "SASL") || given[setting.ForListener(port, "sasl.jaas.config")] != "" {
			continue
		}
		for _, mechanism := range setting.Elements(strings.ToLower(allMechanisms)) {
			name := setting.ForListener(port, mechanism+".sasl.jaas.config")
			all = append(all, assignment{name: name, value: b.loginModule(mechanism), source: source})
		}
	}
	if len(b.users) > 1 && !createsUsers && strings.Contains(cmp.Or(given["sasl.enabled.mechanisms"], allMechanisms),
		"SCRAM") {
		notes = append(notes, "only the first of KAFKA_CLIENT_USERS can log in with SCRAM: add the others with 'troupe user add'")
	}
	return all, notes
}

// loginModule returns the users as a value of sasl.jaas.config.
func (b bitnami) loginModule(mechanism string) string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	if mechanism != "plain" {
		return fmt.Sprintf(`ScramLoginModule required username="%s" password="%s";`, quote(b.users[0]), quote(b.passwords[0]))
	}
	module := "PlainLoginModule required"
	for i, user := range b.users {
		module += fmt.Sprintf(` "user_%s"="%s"`, quote(user), quote(b.passwords[i]))
	}
	return module + ";"
}
