package setting

// orderedPair is two settings of which the first must not exceed the second.
type orderedPair struct{ least, most string }

func (p orderedPair) changedBy(changed map[string]string) bool {
	_, one := changed[p.least]
	_, other := changed[p.most]
	return one || other
}

var topicPairs = []orderedPair{{"min.compaction.lag.ms", "max.compaction.lag.ms"}}

var brokerPairs = []orderedPair{
	{"log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"},
	{"group.min.session.timeout.ms", "group.max.session.timeout.ms"},
	{"group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
	{"group.consumer.min.session.timeout.ms", "group.consumer.session.timeout.ms"},
	{"group.consumer.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
	{"group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"},
	{"group.consumer.min.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms"},
	{"group.consumer.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"},
	{"socket.request.max.bytes", "queued.max.request.bytes"},
}

// CheckTopic refuses a topic's overrides that contradict each other or the broker's defaults, or
// that need what the broker does not have. Errors have Kafka's texts. Only changed settings are
// checked, so that a topic with such an override from an earlier version can still be changed.
func (l Layers) CheckTopic(own, changed map[string]string) error {
	if err := (topicValues{own, l}).checkRemote(changed); err != nil {
		return err
	}
	for _, p := range topicPairs {
		if !p.changedBy(changed) {
			continue
		}
		least, most := number(l.value(OfTopic, p.least, own)), number(l.value(OfTopic, p.most, own))
		if least > most {
			return kafkaErrorf("conflict topic config setting %s (%d) > %s (%d)", p.least, least, p.most, most)
		}
	}
	return nil
}

// CheckBroker refuses a broker's settings that contradict each other. Only pairs with a changed
// setting are checked: an existing contradiction must not prevent changes to other settings.
func (l Layers) CheckBroker(changed map[string]string) error {
	perIP := orderedPair{"max.connections.per.ip", "max.connections.per.ip.overrides"}
	if perIP.changedBy(changed) && l.Number("max.connections.per.ip") == 0 && l.Text("max.connections.per.ip.overrides") == "" {
		return kafkaError("max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set.")
	}
	for _, p := range brokerPairs {
		if !p.changedBy(changed) {
			continue
		}
		least, most := l.Number(p.least), l.Number(p.most)
		if least > most && most >= 0 { // negative: no limit
			return kafkaErrorf("%s (%d) must not be greater than %s (%d)", p.least, least, p.most, most)
		}
	}
	return nil
}
