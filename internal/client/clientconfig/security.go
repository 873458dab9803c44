package clientconfig

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// list returns the names of a map's keys for a message.
func list[V any](all map[string]V) string {
	names := slices.Sorted(maps.Keys(all))
	if len(names) == 1 {
		return names[0]
	}
	return strings.Join(names[:len(names)-1], ", ") + " or " + names[len(names)-1]
}

// protocol is what a value of security.protocol adds to a connection.
type protocol struct{ tls, sasl bool }

var protocols = map[string]protocol{
	"PLAINTEXT": {}, "SSL": {tls: true}, "SASL_PLAINTEXT": {sasl: true}, "SASL_SSL": {tls: true, sasl: true},
}

func (s settings) protocol() (name string, p protocol, err error) {
	name = strings.ToUpper(s["security.protocol"])
	if name == "" {
		name = "PLAINTEXT"
	}
	p, ok := protocols[name]
	if !ok {
		return "", p, fmt.Errorf("security.protocol=%s: write %s", name, list(protocols))
	}
	return name, p, nil
}

// securityGroups are beginnings of properties that replace each other only together: a user with
// the password of another would be of no use.
var securityGroups = []*regexp.Regexp{
	regexp.MustCompile(`^ssl\.(truststore|ca)\.`),
	regexp.MustCompile(`^ssl\.(keystore|certificate|key)\.`),
	regexp.MustCompile(`^sasl\.(jaas\.config|username|password)$`),
}

// override replaces settings. Properties of TLS and SASL turn these on.
func (s settings) override(properties map[string]string) error {
	_, p, err := s.protocol()
	if err != nil {
		return err
	}
	for name := range properties {
		for _, group := range securityGroups {
			if group.MatchString(name) {
				maps.DeleteFunc(s, func(name, _ string) bool { return group.MatchString(name) })
			}
		}
		p.tls = p.tls || strings.HasPrefix(name, "ssl.")
		p.sasl = p.sasl || strings.HasPrefix(name, "sasl.")
	}
	for name, of := range protocols {
		if of == p {
			s["security.protocol"] = name
		}
	}
	for name, value := range properties {
		s.set(name, value)
	}
	for name, value := range properties {
		if obeyed(name) && s[providersProperty] != "" && reference.MatchString(value) {
			return fmt.Errorf("%s comes from a config provider, which only a file can use: write the value", name)
		}
		if err := s.refuse(name, value); err != nil {
			return err
		}
	}
	return nil
}

// security returns the options for encryption and authentication.
func (s settings) security(b *Bounds) (all []kgo.Opt, err error) {
	name, protocol, err := s.protocol()
	if err != nil {
		return nil, err
	}
	for _, property := range slices.Sorted(maps.Keys(s)) {
		if s[property] == "" || slices.Contains(inert, property) {
			continue
		}
		if !protocol.tls && strings.HasPrefix(property, "ssl.") || !protocol.sasl && strings.HasPrefix(property, "sasl.") {
			return nil, fmt.Errorf("%s has no effect with security.protocol=%s: write security.protocol=SSL, SASL_SSL or SASL_PLAINTEXT", property, name)
		}
	}
	if b != nil && s.refers(tlsSecrets...) {
		all = append(all, kgo.Dialer(s.rotatingTLS(b)))
	} else if protocol.tls {
		config, err := ssl.Client(s)
		if err != nil {
			return nil, err
		}
		all = append(all, kgo.DialTLSConfig(config))
	}
	if protocol.sasl {
		mechanism, err := s.sasl(b)
		if err != nil {
			return nil, err
		}
		all = append(all, kgo.SASL(mechanism))
	}
	return all, nil
}

// inert are properties of TLS that files have whatever their protocol is. They ask for nothing.
var inert = []string{"ssl.endpoint.identification.algorithm", "ssl.keystore.type", "ssl.truststore.type"}
