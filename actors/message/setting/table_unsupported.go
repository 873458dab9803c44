package setting

import (
	"slices"
	"strings"
)

// Unsupported returns why Troupe cannot do what a broker's setting asks for, if its operator may
// rely on it: a guard, a limit, a storage tier. why is empty if nothing is lost. If refuse is true,
// the broker does not start; otherwise it logs a warning.
func Unsupported(name, value string) (why string, refuse bool) {
	value = strings.TrimSpace(value)
	if u, ok := unsupportedRule(ParseListenerSetting(name).Base); ok && u.harms(value) {
		return u.why, u.refuse
	}
	return "", false
}

// unsupportedRule returns the row of a setting that Troupe does not have in full.
func unsupportedRule(name string) (unsupportedSetting, bool) {
	i := slices.IndexFunc(unsupported, func(u unsupportedSetting) bool { return u.name == name })
	if i < 0 {
		return unsupportedSetting{}, false
	}
	return unsupported[i], true
}

type unsupportedSetting struct {
	name   string
	harms  func(value string) bool
	refuse bool
	why    string
}

var unsupported = []unsupportedSetting{
	{"authorizer.class.name", isOtherAuthorizer, true, "Troupe runs no Java classes, so this one would protect nothing: write acl for Kafka's access control lists"},
	{"create.topic.policy.class.name", isSet, true,
		"Troupe runs no Java classes, so nothing would check new topics: " + useTopicLimits},
	{"alter.config.policy.class.name", isSet, true,
		"Troupe runs no Java classes, so nothing would check changed settings: " + useTopicLimits},
	{"client.quota.callback.class", isSet, true, "Troupe runs no Java classes, so no quota would hold: leave it out"},
	{"principal.builder.class", isOtherThan("DefaultKafkaPrincipalBuilder"), true, "Troupe runs no Java classes, so clients would have other names than this class gives them: leave it out"},
	{"ssl.engine.factory.class", isOtherThan("DefaultSslEngineFactory"), true, "Troupe runs no Java classes, so this one would not decide on certificates: leave it out"},
	{"sasl.oauthbearer.jwt.validator.class", isOtherThan("BrokerJwtValidator", "DefaultJwtValidator"), true,
		"Troupe runs no Java classes, so tokens that this one refuses would be accepted: use sasl.oauthbearer.expected.audience and .issuer"},
	{"security.providers", isSet, true, "Troupe runs no Java classes, so these would not decide on certificates: leave it out"},
	{"ssl.trustmanager.algorithm", isOtherTrustManager, true, "Troupe checks certificates as PKIX does, and in no other way: leave it out"},
	{"enable.fips", isTrue, true, "this setting restricts no algorithms here: name the allowed ones in ssl.cipher.suites"},
	{"confluent.security.event.logger.enable", isTrue, false, "the audit log is part of the node's log, and is written to no topic"},
	{"confluent.schema.registry.url", isSet, false, "topics validate records against the cluster's own registry: copy the topic _schemas here"},
	{"confluent.key.schema.validation", isTrue, false, "only topics have this setting, so it validates nothing here: set it for each topic"},
	{"confluent.value.schema.validation", isTrue, false, "only topics have this setting, so it validates nothing here: set it for each topic"},
	{"schema.key.validation", isValidating, true, "only topics have this setting, so it would validate nothing: set it for each topic"},
	{"schema.value.validation", isValidating, true, "only topics have this setting, so it would validate nothing: set it for each topic"},
	{"process.roles", isControllerOnly, true, "every node of Troupe is a broker too: start no process for a controller alone, and write broker,controller"},
	{"remote.log.storage.system.enable", isTrue, false, "tiered storage needs no plug-in here: remote.storage.url switches it on"},
	{"zookeeper.connect", isSet, false, "there is no ZooKeeper here, through which brokers would find each other: see cluster.listen for a cluster of several nodes"},
	{"max.decompressed.message.bytes", isSet, false,
		"the size of a single record is not limited: a batch may have 1 GiB after decompression"},
	{"transaction.two.phase.commit.enable", isTrue, false, "there is no two-phase commit: every transaction ends at its timeout"},
}

const useTopicLimits = "leave it out, and set " + LimitReplicas + ", " + LimitInSync + ", " + LimitPartitions +
	" or " + LimitNames + " (docs/operate/topic-limits.md)"

func isSet(value string) bool { return value != "" }

func isValidating(depth string) bool { return depth != "" && !strings.EqualFold(depth, "none") }

// isOtherThan matches every Java class but these of Kafka's own.
func isOtherThan(classes ...string) func(string) bool {
	return func(value string) bool {
		own := strings.HasPrefix(value, "org.apache.kafka.") && slices.Contains(classes, value[strings.LastIndexByte(value, '.')+1:])
		return value != "" && !own
	}
}

func isOtherTrustManager(value string) bool {
	return !slices.Contains([]string{"", "pkix", "sunx509", "x509"}, strings.ToLower(value))
}

func isControllerOnly(roles string) bool {
	return slices.Equal(Elements(roles), []string{"controller"})
}
