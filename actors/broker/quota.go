package broker

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/budget"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// throttledRateSettings are the settings with the rate of each quota.
var throttledRateSettings = [message.QuotaTypes]string{message.LeaderReplicationQuota: "leader.replication.throttled.rate", message.FollowerReplicationQuota: "follower.replication.throttled.rate"}

// acquireQuota grants a throttled replica its share of this node's replication quota.
//
// The quota is kept here because it is the node's and not a partition's, and because its rates come
// with the image. It costs one message for each throttled fetch, and none for others.
func (b *Broker) acquireQuota(c stage.Context, m *message.AcquireQuota) {
	quota, rate := b.quotaOfCaller(c, m.Type)
	if quota == &b.repairQuota.bucket {
		if _, p := b.image.Partition(c.Caller().Address.Partition); !b.repairQuota.mayCopy(c, p, b.layers) {
			c.Answer(c.Caller(), &message.QuotaGranted{Type: m.Type, RetryAfter: roomCheckInterval / 2})
			return
		}
	}
	bytes, wait := quota.Acquire(int64(m.MaxBytes), b.layers.Number(rate), c.Now())
	c.Answer(c.Caller(), &message.QuotaGranted{Type: m.Type, Bytes: int32(bytes), RetryAfter: wait})
}

func (b *Broker) returnQuota(c stage.Context, m *message.ReturnQuota) {
	quota, _ := b.quotaOfCaller(c, m.Type)
	quota.Adjust(m.ExcessBytes)
}

// quotaOfCaller returns the quota of the calling replica, and the setting with its rate. The moves
// of a balance and those of a rack repair have their own, so that they neither use nor change an
// operator's throttle.
func (b *Broker) quotaOfCaller(c stage.Context, quotaType message.QuotaType) (quota *budget.TokenBucket, rate string) {
	if _, p := b.image.Partition(c.Caller().Address.Partition); quotaType == message.FollowerReplicationQuota && isRepairing(p, c.Self().Node) {
		return &b.repairQuota.bucket, "balance.max.bytes.per.second"
	}
	if quotaType == message.FollowerReplicationQuota && b.isBalanced(c, c.Caller().Address.Partition) {
		return &b.balanceQuota, setting.BalanceRate
	}
	return &b.quotas[quotaType], throttledRateSettings[quotaType]
}

// isBalanced reports whether a balance is adding this node's replica of a partition.
func (b *Broker) isBalanced(c stage.Context, id message.PartitionID) bool {
	if len(b.balanced) == 0 {
		return false
	}
	t, p := b.image.Partition(id)
	if p == nil || !slices.Contains(p.Adding, c.Self().Node) {
		return false
	}
	// A deletion or an undelete during the move must not lift the throttle.
	isListed := func(name string) bool { return b.balanced[fmt.Sprintf("%s/%d", name, id.Index)] }
	wasListed := func(d message.Deletion) bool { return isListed(d.Name) || isListed(t.Alias(d.Name)) }
	return isListed(t.Name) || slices.ContainsFunc(t.Deletions, wasListed)
}
