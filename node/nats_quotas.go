package node

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/quota"
)

// natsQuotas counts the bytes of NATS clients in the accounts of Kafka's. They have no client id.
type natsQuotas struct {
	node     *Node
	accounts *kafka.ClientQuotas
}

// Published implements nats.Quotas.
func (q natsQuotas) Published(principal string, bytes int) time.Duration {
	return q.use(principal, quota.Produced, bytes)
}

// Received implements nats.Quotas.
func (q natsQuotas) Received(principal string, bytes int) time.Duration {
	return q.use(principal, quota.Fetched, bytes)
}

// LimitsReceiving implements nats.Quotas.
func (q natsQuotas) LimitsReceiving(principal string) bool {
	return q.limit(principal, quota.Fetched).Rate > 0
}

func (q natsQuotas) use(principal string, kind quota.Kind, bytes int) time.Duration {
	l := q.limit(principal, kind)
	if l.Rate == 0 {
		return 0
	}
	return q.accounts.Charge(l, bytes, q.node.config.Layers(), time.Now())
}

func (q natsQuotas) limit(principal string, kind quota.Kind) quota.Limit {
	img, _ := q.node.stage.Published(message.BrokerAt(q.node.config.ID)).(*image.Image)
	if img == nil || img.QuotaCount() == 0 {
		return quota.Limit{}
	}
	_, user, _ := strings.Cut(principal, ":")
	return quota.ForClient(img, user, "")[kind]
}
