package setting

import "strings"

// boundedByBroker lists the group settings that broker settings such as
// group.consumer.min.session.timeout.ms limit.
var boundedByBroker = []string{
	"consumer.heartbeat.interval.ms", "consumer.session.timeout.ms",
	"share.heartbeat.interval.ms", "share.session.timeout.ms", "share.record.lock.duration.ms", "share.delivery.count.limit", "share.partition.max.record.locks",
	"streams.heartbeat.interval.ms", "streams.session.timeout.ms", "streams.num.standby.replicas",
	"streams.num.warmup.replicas", "streams.task.offset.interval.ms",
}

// CheckGroup refuses a group's overrides that exceed the broker's limits, or whose session timeout
// is not longer than the heartbeat interval. Errors have Kafka's texts (GroupConfig.validate).
func (l Layers) CheckGroup(own map[string]string) error {
	for _, name := range boundedByBroker {
		if _, set := own[name]; !set {
			continue
		}
		kind, rest, _ := strings.Cut(name, ".")
		rest = strings.TrimPrefix(rest, "num.") // group.streams.max.standby.replicas
		n := number(l.value(OfGroup, name, own))
		if least := "group." + kind + ".min." + rest; l.hasBrokerSetting(least) && n < l.Number(least) {
			return kafkaErrorf("%s must be greater than or equal to %s", name, least)
		}
		if name == lockLimit.name || name == deliveryLimit.name {
			continue // CheckQueue has their maximum
		}
		if most := "group." + kind + ".max." + rest; l.hasBrokerSetting(most) && n > l.Number(most) {
			return kafkaErrorf("%s must be less than or equal to %s", name, most)
		}
	}
	for _, kind := range [...]string{"consumer", "share", "streams"} {
		session, interval := kind+".session.timeout.ms", kind+".heartbeat.interval.ms"
		_, one := own[session]
		_, other := own[interval]
		if (one || other) && number(l.value(OfGroup, session, own)) <= number(l.value(OfGroup, interval, own)) {
			return kafkaErrorf("%s must be greater than %s", session, interval)
		}
	}
	return nil
}

func (l Layers) hasBrokerSetting(name string) bool {
	_, there := Lookup(OfBroker, name)
	return there
}
