package clientconfig

import (
	"cmp"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/internal/format/provider"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// synonyms maps librdkafka's names of properties to those of Java's clients.
var synonyms = map[string]string{
	"metadata.broker.list":    "bootstrap.servers",
	"sasl.mechanisms":         "sasl.mechanism",
	"request.required.acks":   "acks",
	"compression.codec":       "compression.type",
	"queue.buffering.max.ms":  "linger.ms",
	"fetch.wait.max.ms":       "fetch.max.wait.ms",
	"fetch.message.max.bytes": "max.partition.fetch.bytes",
}

// offsetSynonyms does the same for the values of auto.offset.reset.
var offsetSynonyms = map[string]string{
	"smallest": "earliest", "beginning": "earliest", "largest": "latest", "end": "latest", "error": "none",
}

// verbatim are passwords and paths that only librdkafka has. Its files have no escapes.
var verbatim = []string{
	"sasl.username", "sasl.password", "sasl.oauthbearer.client.secret",
	"ssl.ca.location", "ssl.certificate.location", "ssl.key.location", "https.ca.location",
}

// securityProperties are those that settings.security obeys. They count together.
var securityProperties = slices.Concat(ssl.Properties, []string{
	"security.protocol", "sasl.mechanism", "sasl.jaas.config", "sasl.username", "sasl.password",
	"sasl.login.callback.handler.class", "sasl.oauthbearer.token.endpoint.url", "sasl.oauthbearer.scope",
	"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret",
	"sasl.oauthbearer.client.id", "sasl.oauthbearer.client.secret", "sasl.oauthbearer.method", "sasl.oauthbearer.extensions",
	"https.ca.location", "https.ca.pem", ssl.Verification, clientHandler,
})

// unsupported maps properties that must not be ignored to what the user can do.
var unsupported = map[string]string{
	"sasl.client.callback.handler.class": "write a password in sasl.jaas.config, or use a handler of Amazon MSK",
	"sasl.login.class":                   "write the user name and the password in sasl.jaas.config",
	"sasl.kerberos.service.name":         "use the mechanism PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512",
	"interceptor.classes":                "use a codec, or a hook of franz-go",
	"partitioner.class":                  "use franz-go's option kgo.RecordPartitioner",
	"partition.assignment.strategy":      "use franz-go's option kgo.Balancers",
	"transactional.id":                   "remove it: pass kgo.TransactionalID to sdk.Connect, or set a group's TransactionalID",
	"exclude.internal.topics":            "remove it: a topic is always named",
}

// set stores a property in the words of Java's clients.
func (s settings) set(name, value string) {
	if name == "auto.offset.reset" {
		value = cmp.Or(offsetSynonyms[value], value)
	}
	s[cmp.Or(synonyms[name], name)] = value
}

// obeyed reports whether a property has an effect.
func obeyed(name string) bool {
	return name == "bootstrap.servers" || converters[name] != nil || synonyms[name] != "" || slices.Contains(securityProperties, name) ||
		ofRegistry(name) || provider.Declares(name) || name == encodeHeader
}

// ofRegistry reports whether a property is for the client of a schema registry, which checks it.
func ofRegistry(name string) bool {
	return strings.HasPrefix(name, "schema.registry.") || strings.HasPrefix(name, "basic.auth.") || strings.HasPrefix(name, "bearer.auth.")
}

// propertyName matches the names of Kafka's properties. Other text at the start of a line can be
// the rest of a password or a key, whose line before lacks a backslash.
var propertyName = regexp.MustCompile(`^[a-z]+(\.[a-z0-9_-]+)+$`)

// check refuses a property of a file, or logs a warning if it has no effect.
func (s settings) check(p properties.Property) error {
	err := s.refuse(p.Name, p.Value)
	switch {
	case err != nil || obeyed(p.Name):
	case propertyName.MatchString(p.Name):
		slog.Warn("a client property has no effect", "name", p.Name)
	default:
		slog.Warn("a line of the client's properties has no effect", "line", p.Line)
	}
	return err
}

// refuse returns an error for a property that would change security or guarantees, if this client
// cannot obey it.
func (s settings) refuse(name, value string) error {
	if obeyed(name) && (name != clientHandler || isIAMHandler(value)) {
		return s.checkProviders(name, value)
	}
	otherMechanism := name == "sasl.kerberos.service.name" && s["sasl.mechanism"] != ""
	if remedy, ok := unsupported[name]; ok && value != "" && !otherMechanism {
		return fmt.Errorf("%s is not supported: %s", name, remedy)
	}
	if err := ssl.Check(name, value); err != nil || value == "" {
		return err
	}
	if i := slices.IndexFunc(securityProperties, func(known string) bool { return resembles(name, known) }); i >= 0 {
		return fmt.Errorf("there is no property %s: is %s meant?", name, securityProperties[i])
	}
	return nil
}

// resembles reports whether a name is a known one with a slip in one place, or is spelled like a
// variable.
func resembles(name, known string) bool {
	name = strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(name))
	for name != "" && known != "" && name[0] == known[0] {
		name, known = name[1:], known[1:]
	}
	for name != "" && known != "" && name[len(name)-1] == known[len(known)-1] {
		name, known = name[:len(name)-1], known[:len(known)-1]
	}
	return len(name) <= 2 && len(known) <= 2
}
