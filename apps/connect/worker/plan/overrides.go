package plan

import (
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// ignoredOverrides has the settings of Java's clients that only tune them, as patterns for the name
// after "producer.override." and its like.
var ignoredOverrides = struct {
	// producer is defined for sources and consumer for sinks: the REST API lists these names, and
	// they get no warning.
	producer, consumer string
	// others are accepted for any client, with a warning. A transaction always has acks=all.
	others string
}{
	producer: "max.request.size batch.size linger.ms buffer.memory",
	consumer: "max.poll.records max.poll.interval.ms session.timeout.ms fetch.* max.partition.fetch.bytes",
	others: "acks retries enable.idempotence *.ms *.bytes *.size buffer.memory max.in.flight.* max.poll.records " +
		"compression.* client.id client.rack client.dns.lookup metric* enable.metrics.push " +
		"partition.assignment.strategy group.protocol group.instance.id check.crcs enable.auto.commit " +
		"allow.auto.create.topics confluent.monitoring.interceptor.*",
}

// defineOverrides returns the settings for one client's names in [ignoredOverrides].
func defineOverrides(client, names string) (all []connect.Setting) {
	for name := range strings.FieldsSeq(names) {
		all = append(all, connect.Setting{Name: client + ".override." + name, IsIgnored: true})
	}
	return all
}

// judgeOverride decides on a client's setting that has no definition.
func judgeOverride(name, value string) verdict {
	onlyMonitors := !strings.Contains(value, ",") && strings.HasPrefix(value, "io.confluent.monitoring.")
	switch {
	case Matches(name, ignoredOverrides.others), name == "interceptor.classes" && onlyMonitors,
		strings.TrimSpace(value) == "":
		return verdict{warning: "it only tunes Java's client"}
	case Matches(name, "bootstrap.servers security.protocol ssl.* sasl.*"):
		return verdict{refusal: "tasks connect as their worker does: move this setting to a worker of its own, or " +
			connect.AdviceJavaWorker}
	}
	return verdict{refusal: "it is not supported: " + connect.AdviceJavaWorker}
}
