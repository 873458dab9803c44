package setting

import "time"

// Membership has the effective settings for the members of a share group or a streams group.
type Membership struct {
	Session, Heartbeat time.Duration
	SizeMax            int
	// Standbys is the number of standby replicas of a streams group's task.
	Standbys int
	// InitialDelay is how long an empty streams group waits for further members.
	InitialDelay time.Duration
}

// ShareMembership resolves a share group's settings. own are the group's overrides.
func (l Layers) ShareMembership(own map[string]string) Membership {
	return Membership{
		Session: Duration(l.groupWithin(own, "share.session.timeout.ms", "group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms")),
		Heartbeat: Duration(l.groupWithin(own, "share.heartbeat.interval.ms",
			"group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms")),
		SizeMax: int(l.Number("group.share.max.size")),
	}
}

// StreamsMembership resolves a streams group's settings. own are the group's overrides.
func (l Layers) StreamsMembership(own map[string]string) Membership {
	return Membership{
		Session: Duration(l.groupWithin(own, "streams.session.timeout.ms",
			"group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms")),
		Heartbeat: Duration(l.groupWithin(own, "streams.heartbeat.interval.ms",
			"group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms")),
		SizeMax:      int(l.Number("group.streams.max.size")),
		Standbys:     int(min(number(l.value(OfGroup, "streams.num.standby.replicas", own)), l.Number("group.streams.max.standby.replicas"))),
		InitialDelay: l.GroupMillis("streams.initial.rebalance.delay.ms", own),
	}
}

// groupWithin returns a group's setting. The group's own value is kept within the broker's settings
// least and most.
func (l Layers) groupWithin(own map[string]string, name, least, most string) int64 {
	n := number(l.value(OfGroup, name, own))
	if _, set := own[name]; set {
		n = min(max(n, l.Number(least)), l.Number(most))
	}
	return n
}

// StreamsAssignor is Kafka's name for the way in which tasks of streams groups are assigned.
const StreamsAssignor = "sticky"

// Warmups has the effective settings for the warm-up tasks of a streams group.
type Warmups struct {
	// Replicas is how many there can be at a time.
	Replicas int
	// AcceptableLag is the number of changelog records that one may lack when it becomes active.
	AcceptableLag int64
	// ReportInterval is how often members report their lag.
	ReportInterval time.Duration
}

// StreamsWarmups resolves a streams group's settings. own are the group's overrides.
func (l Layers) StreamsWarmups(own map[string]string) Warmups {
	replicas := number(l.value(OfGroup, "streams.num.warmup.replicas", own))
	interval := l.GroupMillis("streams.task.offset.interval.ms", own)
	if _, isOwn := own["streams.task.offset.interval.ms"]; isOwn {
		interval = max(interval, l.Millis("group.streams.min.task.offset.interval.ms"))
	}
	return Warmups{
		Replicas:       int(min(replicas, l.Number("group.streams.max.warmup.replicas"))),
		AcceptableLag:  number(l.value(OfGroup, "streams.acceptable.recovery.lag", own)),
		ReportInterval: interval,
	}
}
