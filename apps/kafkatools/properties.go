package kafkatools

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// These lists have the client properties that the tools accept. One file often serves all tools,
// so each tool accepts those of the others, and ignores them as Kafka's does.
const (
	// connectionProperties go to package clientconfig for every tool, and so do ssl.Properties.
	connectionProperties = `bootstrap.servers client.id connections.max.idle.ms metadata.max.age.ms
		socket.connection.setup.timeout.ms retry.backoff.ms security.protocol sasl.mechanism sasl.jaas.config
		sasl.login.callback.handler.class sasl.client.callback.handler.class sasl.oauthbearer.token.endpoint.url
		sasl.oauthbearer.scope sasl.oauthbearer.client.credentials.client.id
		sasl.oauthbearer.client.credentials.client.secret`
	// producerProperties and consumerProperties go there for one tool.
	producerProperties = `acks enable.idempotence compression.type linger.ms request.timeout.ms buffer.memory max.request.size`
	consumerProperties = `client.rack auto.offset.reset isolation.level fetch.min.bytes fetch.max.bytes
		max.partition.fetch.bytes fetch.max.wait.ms session.timeout.ms heartbeat.interval.ms max.poll.interval.ms
		group.instance.id group.protocol`
	// toolProperties are obeyed by the tools themselves.
	toolProperties = `default.api.timeout.ms max.block.ms delivery.timeout.ms batch.size retries partitioner.class group.id
		enable.auto.commit auto.commit.interval.ms allow.auto.create.topics max.poll.records partition.assignment.strategy`
	// inertProperties tune Java's client, or have no effect on Kafka's tools either.
	inertProperties = `client.dns.lookup send.buffer.bytes receive.buffer.bytes reconnect.backoff.ms reconnect.backoff.max.ms
		retry.backoff.max.ms socket.connection.setup.timeout.max.ms max.in.flight.requests.per.connection
		enable.metrics.push key.serializer value.serializer key.deserializer value.deserializer
		schema.registry.url basic.auth.credentials.source basic.auth.user.info`
)

// clientProperties configure the client of a tool.
type clientProperties map[string]string

// readProperties reads the file that an option names, overridden by the pairs of another
// option. The file can be a pipe. A failure is noted in o.err.
func (o *options) readProperties(fileOption, pairOption string) map[string]string {
	all := map[string]string{}
	if o.has(fileOption) {
		path := o.value(fileOption)
		content, err := os.ReadFile(path)
		o.fail(err)
		parsed, err := properties.Parse(content)
		if err != nil {
			o.fail(fmt.Errorf("%s: %w", path, err))
		}
		for _, p := range parsed {
			all[p.Name] = p.Value
		}
	}
	maps.Copy(all, o.pairs(pairOption))
	return all
}

// clientProperties is readProperties with the address of --bootstrap-server.
func (o *options) clientProperties(fileOption, pairOption string) clientProperties {
	p := clientProperties(o.readProperties(fileOption, pairOption))
	if o.has("bootstrap-server") {
		p["bootstrap.servers"] = o.value("bootstrap-server")
	}
	return p
}

func (p clientProperties) setDefault(name, value string) {
	p[name] = cmp.Or(p[name], value)
}

// number returns a property that is not negative, or else absent. A mistake is noted in o.err.
func (p clientProperties) number(o *options, name string, absent int) int {
	value, ok := p[name]
	if !ok {
		return absent
	}
	n, err := strconv.ParseUint(strings.TrimSpace(value), 10, 40)
	o.check(err == nil, "Invalid value %s for configuration %s: write a number that is not negative", value, name)
	return int(n)
}

func (p clientProperties) duration(o *options, name string, absent time.Duration) time.Duration {
	return time.Duration(p.number(o, name, int(absent.Milliseconds()))) * time.Millisecond
}

// propertyName matches text that an error may repeat. Other text at the start of a line can be
// the rest of a password, whose line before lacks a backslash.
var propertyName = regexp.MustCompile(`^[a-zA-Z]+([._-][a-zA-Z0-9]+)+$|^[a-z]{1,12}$`)

// clientOptions returns the options for franz-go. own lists the properties of the tool's role.
func (p clientProperties) clientOptions(own string) ([]kgo.Opt, error) {
	// Without this default, clientconfig would choose the protocol by the other properties.
	passed := map[string]string{"security.protocol": "PLAINTEXT"}
	for _, name := range slices.Sorted(maps.Keys(p)) {
		switch {
		case among(connectionProperties, name), among(own, name), slices.Contains(ssl.Properties, name):
			passed[name] = strings.TrimSpace(p[name])
		case among(producerProperties+" "+consumerProperties+" "+toolProperties+" "+inertProperties, name):
		case propertyName.MatchString(name):
			return nil, usagef("the client property %s is not supported", name)
		default:
			return nil, usagef("a client property has no valid name: check the file for a line that lacks a backslash at its end")
		}
	}
	address := passed["bootstrap.servers"]
	for server := range strings.SplitSeq(strings.TrimSuffix(address, ","), ",") {
		if !hostAndPort.MatchString(strings.TrimSpace(server)) {
			return nil, usagef("Invalid url in bootstrap.servers: %q: write HOST:PORT", server)
		}
	}
	return clientconfig.Options(address, passed)
}

var hostAndPort = regexp.MustCompile(`^(\w[\w.-]*://)?\[?[\w.%:-]+\]?:\d+$`)

// refuseOthers notes a mistake if a reader or a formatter gets a property that it does not know.
func (o *options) refuseOthers(given map[string]string, known string) {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		o.check(among(known, name), "the property %s is not supported", name)
	}
}
