//go:build integration

package kafkatools

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// line is a command line before it is spelled. An option is "NAME" or "NAME VALUE".
type line struct {
	tool    string
	options []string
	// words stand before the options, and after them.
	before, after []string
	in            string
	// changes is set if the line can change the cluster.
	changes bool
	// unordered is set if Kafka's tool prints its lines in any order.
	unordered bool
}

type generator struct{ *rand.Rand }

// one returns one of the alternatives between the bars.
func (g generator) one(alternatives string) string {
	all := strings.Split(alternatives, "|")
	return all[g.IntN(len(all))]
}

// some returns about a third of the options.
func (g generator) some(options ...string) []string {
	return slices.DeleteFunc(options, func(string) bool { return g.IntN(3) > 0 })
}

func (g generator) line() line {
	makers := []func() line{
		g.changeTopics, g.changeTopics, g.readTopics, g.readTopics, g.produce, g.produce, g.consume, g.consume,
		g.readGroups, g.readGroups, g.changeGroups, g.changeGroups, g.changeConfigs, g.changeConfigs, g.readConfigs,
		g.acls, g.others,
	}
	l := makers[g.IntN(len(makers))]()
	l.options = slices.DeleteFunc(l.options, func(o string) bool { return o == "" })
	if l.before != nil || l.after != nil {
		return l // argparse4j would end the JVM after a mistake
	}
	switch i := g.IntN(len(l.options) + 1); g.IntN(30) {
	case 0:
		l.options = append(l.options, g.one("zookeeper localhost:2181|nonsense|help|delete-config a|enable-systest-events|line-reader x"))
	case 1:
		if i < len(l.options) && !strings.HasPrefix(l.options[i], "timeout-ms") {
			l.options = slices.Delete(l.options, i, i+1)
		}
	}
	return l
}

const (
	newTopics = "a|b|orders|pay.in|c_1|events|t-7|users"
	patterns  = newTopics + "|a,b|o.*|[a-c].*|absent"
	groups    = "g1|g2|a-group-with-a-long-name|absent|classic|modern"
)

func (g generator) changeTopics() line {
	l := line{tool: "kafka-topics", changes: true}
	switch g.IntN(6) {
	case 0:
		l.options = append(g.some("if-exists"), "delete", "topic "+g.one(patterns))
	case 1:
		l.options = append(g.some("if-exists"), "alter", "topic "+g.one(patterns), "partitions "+g.one("1|2|4|5|x"))
	default:
		l.options = append(g.some("if-not-exists", "partitions "+g.one("1|3|3|12|0"),
			"replication-factor "+g.one("1|1|1|3|0"),
			"config "+g.one("retention.ms=86400000|cleanup.policy=compact,delete|segment.bytes = 10485760|retention.ms"),
			"config "+g.one("min.insync.replicas=1|max.message.bytes=2000|compression.type=lz4"), g.one("|||replica-assignment 1,1")),
			"create", "topic "+g.one(newTopics+"|bad/name"))
	}
	return l
}

func (g generator) readTopics() line {
	l := line{tool: "kafka-topics", options: g.some("topic "+g.one(patterns+"|log|(|"), "exclude-internal")}
	if g.IntN(3) == 0 {
		l.options = append(l.options, "list")
	} else {
		l.options = append(l.options, "describe", g.one("||||if-exists|topics-with-overrides|under-replicated-partitions|"+
			"unavailable-partitions|at-min-isr-partitions|under-min-isr-partitions"))
	}
	return l
}

func (g generator) produce() line {
	l := line{tool: "kafka-console-producer", changes: true}
	property := g.one("property |reader-property ")
	l.options = g.some(property+"key.separator=:", property+"parse.headers=true", property+"null.marker=NULL",
		property+"ignore.error=true",
		"sync", g.one("compression-codec|compression-codec zstd|request-required-acks 1|batch-size 10|timeout 5"),
		g.one("producer-property acks=all|command-property linger.ms=1|producer.config FILE|command-config FILE"))
	if g.IntN(2) == 0 {
		l.options = append(l.options, "topic lines", g.one("|"+property+"parse.key=true"))
	} else {
		// The keys choose the partitions, so no line may lack one.
		l.options = slices.DeleteFunc(l.options, func(o string) bool { return strings.Contains(o, "ignore.error") })
		l.options = append(l.options, "topic keyed", property+"parse.key=true")
	}
	for range g.IntN(5) {
		l.in += g.one("h:1,i:NULL\tk1:a\tb|h:2\tk2\tv:é|x:y\tk3:\tNULL|plain||k4\tv|k5:NULL") + g.one("\n|\n|\r\n|\r")
	}
	return l
}

func (g generator) consume() line {
	const serialization = "org.apache.kafka.common.serialization."
	l := line{tool: "kafka-console-consumer"}
	property := g.one("property |formatter-property ")
	l.options = append(g.some(property+"print.key=true", property+"print.timestamp=true", property+"print.offset=true",
		property+"print.partition=true", property+"print.headers=true", property+g.one("key.separator= - |null.literal=nil|print.value=false|line.separator=;"),
		"isolation-level read_committed", g.one("consumer-property client.id=x|consumer.config FILE|command-config FILE")),
		"max-messages "+g.one("1|2|3"), "timeout-ms 3000")
	switch g.IntN(5) {
	case 0:
		l.options = append(l.options, "topic log", "partition 0", g.one("offset 2|offset earliest|from-beginning|offset -1"))
	case 1:
		l.options = append(l.options, "topic numbers", "partition 0", "from-beginning", g.one("|skip-message-on-error"),
			g.one("value-deserializer |"+property+"value.deserializer=")+
				serialization+g.one("Long|Double|Integer|String|UUID")+"Deserializer")
	case 2:
		l.options = append(l.options, g.one("topic log|include lo."), "from-beginning")
	default:
		l.changes = true
		l.options = append(l.options, "topic log", "from-beginning", "group "+g.one("g1|g2|a-group-with-a-long-name"))
	}
	return l
}

func (g generator) readGroups() line {
	l := line{tool: "kafka-consumer-groups"}
	if g.IntN(4) == 0 {
		l.options = append(g.some(g.one("state|state stable,Empty|state wrong"), g.one("type|type consumer")), "list")
	} else {
		l.options = append(g.some("verbose"), "describe",
			g.one("all-groups|group "+g.one(groups)+"|group "+g.one(groups)), g.one("||offsets|members|state"))
	}
	return l
}

func (g generator) changeGroups() line {
	l := line{tool: "kafka-consumer-groups", changes: true, options: []string{"group " + g.one(groups)}}
	topic := "topic " + g.one("log|log|keyed|keyed:0,2|keyed:9|absent")
	switch g.IntN(6) {
	case 0:
		l.options = append(l.options, "delete", g.one("|group g2"))
	case 1:
		l.options = append(l.options, "delete-offsets", topic)
	default:
		// The records of log have fixed timestamps, and those of keyed do not.
		target := g.one("to-earliest|to-latest|to-current|to-offset 3|to-offset 999|shift-by -2|by-duration P9000D|to-datetime 2020-01-01T00:00:02.000")
		l.options = append(l.options, "reset-offsets", g.one(topic+"|"+topic+"|all-topics"), target,
			g.one("execute|execute|dry-run|"), g.one("|||export"))
	}
	return l
}

func (g generator) entity() (options []string, kind string) {
	kind, name, _ := strings.Cut(g.one("topic "+g.one(newTopics)+"|topic lines|broker 1|broker|user anna|user ben|user|client app|client|ip 192.0.2.1"), " ")
	switch {
	case g.IntN(2) == 0 && name == "":
		return []string{kind + "-defaults"}, kind
	case name == "":
		return []string{"entity-type " + kind + "s", "entity-default"}, kind
	case g.IntN(2) == 0:
		return []string{kind + " " + name}, kind
	}
	return []string{"entity-type " + kind + "s", "entity-name " + name}, kind
}

func (g generator) changeConfigs() line {
	options, kind := g.entity()
	const quotas = "add-config producer_byte_rate=1048576,consumer_byte_rate=20000000|add-config request_percentage=12.5|delete-config producer_byte_rate"
	change := g.one(map[string]string{
		"topic":  "add-config retention.ms=86400001,cleanup.policy=[compact,delete]|add-config nonsense=1|delete-config retention.ms,segment.ms|add-config a",
		"broker": "add-config log.retention.ms=-1|add-config message.max.bytes=2000000|delete-config message.max.bytes",
		"user": quotas + "|add-config SCRAM-SHA-256=[password=secret]|add-config SCRAM-SHA-512=[iterations=8192,password=a=b]|" +
			"delete-config SCRAM-SHA-256|add-config SCRAM-SHA-256=[password=a],SCRAM-SHA-512=[password=a]",
		"client": quotas,
		"ip":     "add-config connection_creation_rate=100|delete-config connection_creation_rate",
	}[kind])
	return line{tool: "kafka-configs", changes: true, options: append(options, "alter", change)}
}

func (g generator) readConfigs() line {
	options, kind := g.entity()
	if g.IntN(2) == 0 {
		options = []string{"entity-type " + kind + "s"}
	}
	return line{tool: "kafka-configs", options: append(options, "describe", g.one("||all"))}
}

func (g generator) acls() line {
	l := line{tool: "kafka-acls", unordered: true,
		options: g.some("topic private", "group team", "resource-pattern-type prefixed")}
	if g.IntN(3) == 0 {
		l.options = append(l.options, "list", g.one("|principal User:anna"))
		return l
	}
	l.changes = true
	l.options = append(l.options, "add", "topic "+g.one("secret|private"), g.one("allow-principal User:anna|allow-principal User:ben|deny-principal User:eve"),
		g.one("|operation Read|operation describe|operation DescribeConfigs|producer|consumer"), g.one("||allow-host 192.0.2.1"))
	return l
}

func (g generator) others() line {
	switch g.IntN(6) {
	case 0:
		return line{tool: "kafka-broker-api-versions", options: g.some("command-config FILE")}
	case 1:
		return line{tool: "kafka-cluster", before: []string{"cluster-id"}}
	case 2:
		return line{tool: "kafka-metadata-quorum", after: []string{"describe", "--status"}}
	}
	return line{tool: "kafka-get-offsets", options: []string{
		g.one("topic log|topic k.*|topic absent|topic-partitions keyed:1-,log|exclude-internal-topics"),
		g.one("|time -2|time earliest|time 1577836802000|partitions 0,2"),
	}}
}

// formerSpellings maps options to those of older releases, which only our tools get.
var formerSpellings = map[string]string{
	"kafka-console-producer bootstrap-server": "broker-list",
	"kafka-console-consumer include":          "whitelist",
	"kafka-topics partitions":                 "partition",
}

// spell returns the arguments for our tool and for Kafka's.
func (g generator) spell(l line) (ours, kafkas []string) {
	options := append(slices.Clone(l.options), "bootstrap-server ADDRESS")
	g.Shuffle(len(options), func(i, j int) { options[i], options[j] = options[j], options[i] })
	isPlain := l.before != nil || l.after != nil
	for _, option := range options {
		name, value, hasValue := strings.Cut(option, " ")
		dashes, joins, ourName := "--", g.IntN(5) == 0, name
		former, hasFormer := formerSpellings[l.tool+" "+name]
		switch style := g.IntN(20); {
		case isPlain:
		case hasFormer && style < 6:
			ourName = former
		case style == 0:
			dashes = "-"
		case style == 1 && len(name) > 6 && name != "add-config":
			ourName = name[:len(name)-1] // Kafka's own tools refuse abbreviations
		}
		words := func(name string) []string {
			if hasValue && joins {
				return []string{dashes + name + "=" + value}
			}
			if hasValue {
				return []string{dashes + name, value}
			}
			return []string{dashes + name}
		}
		ours = append(ours, words(ourName)...)
		kafkas = append(kafkas, words(name)...)
	}
	return slices.Concat(l.before, ours, l.after), slices.Concat(l.before, kafkas, l.after)
}
