package kafkaimage

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// namesOf returns the names in a list of listeners.
func namesOf(listeners string) (names []string) {
	for _, e := range setting.Elements(strings.ToUpper(listeners)) {
		name, _, _ := strings.Cut(e, ":")
		names = append(names, strings.TrimSpace(name))
	}
	return names
}

// protocolsOf returns the protocol of each listener, those of controllers included.
func protocolsOf(given map[string]string) (protocols []string) {
	mapped := map[string]string{}
	for _, e := range setting.Elements(strings.ToUpper(given["listener.security.protocol.map"])) {
		name, protocol, _ := strings.Cut(e, ":")
		mapped[strings.TrimSpace(name)] = strings.TrimSpace(protocol)
	}
	for _, name := range namesOf(given["listeners"] + "," + given["controller.listener.names"]) {
		protocols = append(protocols, cmp.Or(mapped[name], name))
	}
	return protocols
}

func hasTLS(protocol string) bool  { return strings.HasSuffix(protocol, "SSL") }
func hasSASL(protocol string) bool { return strings.HasPrefix(protocol, "SASL_") }

// isSecured reports whether settings have TLS, logins or ACLs.
func isSecured(given map[string]string) bool {
	protocols := protocolsOf(given)
	return slices.ContainsFunc(protocols, hasTLS) || slices.ContainsFunc(protocols, hasSASL) ||
		given["authorizer.class.name"] != ""
}

// oldAddress has the settings that Kafka had before listeners, as wurstmeister's image uses them.
type oldAddress struct{ host, port, advertisedHost, advertisedPort string }

func (c *container) takeOldAddress() oldAddress {
	take := func(name string) string { return c.take("KAFKA_CFG_"+name, "KAFKA_"+name) }
	a := oldAddress{take("HOST_NAME"), take("PORT"), take("ADVERTISED_HOST_NAME"), take("ADVERTISED_PORT")}
	if _, err := strconv.ParseUint(a.port, 10, 16); err != nil {
		a.port = "" // Kubernetes sets KAFKA_PORT to a URL
	}
	return a
}

// listenerDefaults returns what Kafka's images assume about listeners.
func (c *container) listenerDefaults(old oldAddress, given map[string]string) (
	defaults map[string]string, notes []string, err error) {
	port := cmp.Or(old.port, given["port"], "9092")
	address := net.JoinHostPort(cmp.Or(old.host, given["host.name"]), port)
	defaults = map[string]string{"listeners": "PLAINTEXT://" + address}
	if slices.Contains(namesOf(given["listeners"]), "CONTROLLER") {
		defaults["controller.listener.names"] = "CONTROLLER"
	}
	host := cmp.Or(old.advertisedHost, given["advertised.host.name"])
	advertisedPort := cmp.Or(old.advertisedPort, given["advertised.port"])
	if given["advertised.listeners"] != "" || host+advertisedPort == "" {
		return defaults, nil, nil
	}
	if advertisedPort == "" && given["listeners"] == "" {
		advertisedPort, notes, err = c.publishedPort(port)
	}
	defaults["advertised.listeners"] = "PLAINTEXT://" + net.JoinHostPort(host, cmp.Or(advertisedPort, port))
	return defaults, notes, err
}
