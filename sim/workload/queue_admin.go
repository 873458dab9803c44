package workload

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sim/check"
)

// queueAdmin gives the share groups their settings. With a pace in its Spec, it then keeps
// changing a setting in a way that no job notices, so that leaders build their indexes again.
type queueAdmin struct {
	connection
	spec  Spec
	queue *check.Queue
	// configured: a response has confirmed the settings.
	configured, healing bool
}

// Start is part of Client.
func (a *queueAdmin) Start() { a.configure() }

// Heal is part of Client.
func (a *queueAdmin) Heal() { a.healing = true }

// Waiting is part of Client.
func (a *queueAdmin) Waiting() string {
	if a.configured {
		return ""
	}
	return a.name + " cannot set the settings of the share groups"
}

const queueAdminTimeout = time.Second

const (
	// DeliveryLimitSetting is one that every share group gets, in one change with all others.
	DeliveryLimitSetting = "share.delivery.count.limit"
	delayMaxSetting      = "share.delay.max.ms"
)

func (a *queueAdmin) configure() {
	req := alterConfigsRequest(configResource(kmsg.ConfigResourceTypeTopic, a.queue.DeadLetters.Name, "true", setting.DeadLetterTarget))
	for _, g := range a.queue.Groups {
		req.Resources = append(req.Resources, a.settingsOf(g))
	}
	a.anyNode().call(req, queueAdminTimeout, func(r kmsg.Response, err error) {
		refused := func(one kmsg.IncrementalAlterConfigsResponseResource) bool { return one.ErrorCode != 0 }
		if err != nil || slices.ContainsFunc(r.(*kmsg.IncrementalAlterConfigsResponse).Resources, refused) {
			a.later(a.pace(100), func() {
				a.disconnect(errShut)
				a.configure()
			})
			return
		}
		a.configured = true
		a.reindex()
	})
}

func (a *queueAdmin) settingsOf(g *check.ShareGroup) kmsg.IncrementalAlterConfigsRequestResource {
	settings := map[string]any{
		DeliveryLimitSetting:               g.DeliveryLimit,
		"share.record.lock.duration.ms":    g.LockMillis,
		"share.partition.max.record.locks": g.LocksMax,
	}
	if g.IsQueue() && g.DelayMaxMillis != check.ImpliedDelays {
		settings[delayMaxSetting] = g.DelayMaxMillis
	}
	for name, value := range map[string]any{
		"share.priority.enable": g.Priority, "share.key.order.enable": g.KeyOrder,
		"share.record.ttl.ms": g.TTLMillis, "share.retry.backoff.ms": g.BackoffMillis,
		protocol.QueueKeepAlive: g.KeepAliveMillis, protocol.QueueHoldsRetention: g.HoldsRetention,
	} {
		if value != any(false) && value != int64(0) {
			settings[name] = value
		}
	}
	if g.BackoffMillis > 0 {
		settings["share.retry.backoff.max.ms"] = g.BackoffMaxMillis
	}
	if g.TTLFromDue {
		settings[protocol.QueueTTLFrom] = "due"
	}
	if !g.Latest {
		settings["share.auto.offset.reset"] = "earliest"
	}
	if !g.Implied {
		a.addSafeguarded(settings, g)
	}
	all := configResource(kmsg.ConfigResourceTypeGroupConfig, g.Name, "")
	for _, name := range sorted(settings) {
		all.Configs = append(all.Configs, configResource(all.ResourceType, g.Name, fmt.Sprint(settings[name]), name).Configs...)
	}
	return all
}

// addSafeguarded adds the settings whose defaults the safeguards change.
func (a *queueAdmin) addSafeguarded(settings map[string]any, g *check.ShareGroup) {
	settings[setting.DeadLetterCopy] = g.CopiesRecords
	settings["share.isolation.level"] = "read_uncommitted"
	if g.ReadCommitted {
		settings["share.isolation.level"] = "read_committed"
	}
	settings[setting.DeadLetterTopic] = ""
	if g.DeadLetters {
		settings[setting.DeadLetterTopic] = a.queue.DeadLetters.Name
	}
}

// reindex changes the longest delay of a group in which no job's delay is near it.
func (a *queueAdmin) reindex() {
	if a.healing || a.spec.PaceMillis == 0 {
		return
	}
	a.later(a.pace(a.spec.PaceMillis), func() {
		g := a.queue.Groups[a.chance.IntN(len(a.queue.Groups))]
		if g.DelayMaxMillis <= JobDelayMaxMillis {
			a.reindex()
			return
		}
		value := strconv.FormatInt(g.DelayMaxMillis+a.chance.Int64N(1000), 10)
		req := alterConfigsRequest(configResource(kmsg.ConfigResourceTypeGroupConfig, g.Name, value, delayMaxSetting))
		a.anyNode().call(req, queueAdminTimeout, func(kmsg.Response, error) { a.reindex() })
	})
}
