package node

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/quota"
	"github.com/troupe-broker/troupe/transport/registry"
)

// portQuotas counts what clients of NATS and of the schema registry use in the accounts of Kafka's.
// They have no client id.
type portQuotas struct {
	node     *Node
	accounts *kafka.ClientQuotas
}

// Published implements nats.Quotas.
func (q portQuotas) Published(principal string, bytes int) time.Duration {
	return q.use(principal, quota.Produced, float64(bytes))
}

// Received implements nats.Quotas.
func (q portQuotas) Received(principal string, bytes int) time.Duration {
	return q.use(principal, quota.Fetched, float64(bytes))
}

// LimitsReceiving implements nats.Quotas.
func (q portQuotas) LimitsReceiving(principal string) bool {
	return q.limits(principal)[quota.Fetched].Rate > 0
}

// Limits implements registry.Quotas.
func (q portQuotas) Limits(principal string) bool {
	limits := q.limits(principal)
	return !limits.None()
}

// Charge implements registry.Quotas.
func (q portQuotas) Charge(principal string, used registry.Usage, hasBody bool) time.Duration {
	var sending time.Duration
	if hasBody || used.BytesIn > 0 {
		sending = q.Published(principal, used.BytesIn)
	}
	return max(sending, q.Received(principal, used.BytesOut), q.use(principal, quota.Processing, used.Work.Seconds()))
}

func (q portQuotas) use(principal string, kind quota.Kind, amount float64) time.Duration {
	l := q.limits(principal)[kind]
	if l.Rate == 0 {
		return 0
	}
	now := time.Now()
	wait := q.accounts.Charge(l, amount, q.node.config.Layers(), now)
	if wait > 0 {
		q.node.usage.Traffic.Throttles.Add(usage.Throttle{Principal: principal, Quota: l.Source, Delay: wait}, now)
	}
	return wait
}

func (q portQuotas) limits(principal string) quota.Limits {
	img := q.node.currentImage()
	if img == nil || img.QuotaCount() == 0 {
		return quota.Limits{}
	}
	_, user, _ := strings.Cut(principal, ":")
	return quota.ForClient(img, user, "")
}
