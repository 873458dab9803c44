package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/quota"
)

// useMutations counts partitions that the client creates or deletes towards its quota (KIP-599). If
// the quota is exceeded already, a client that knows the error gets it. An older one is only
// throttled (S114).
func (r *Request) useMutations(c stage.Context, partitions int, knowsError bool) message.Problem {
	if exceeded := r.changeMutations(c, 0); exceeded > 0 && knowsError {
		r.throttle = r.throttle.longer(delay{exceeded, quota.Mutations})
		return message.Problem{Code: message.ThrottlingQuotaExceeded, Message: "The throttling quota has been exceeded."}
	}
	exceeded := r.changeMutations(c, partitions)
	if !knowsError {
		r.throttle = r.throttle.longer(delay{exceeded, quota.Mutations})
	}
	return message.Problem{}
}

// changeMutations adds partitions to those that the client has changed. Negative ones are returned,
// for a change that was refused.
func (r *Request) changeMutations(c stage.Context, partitions int) (exceeded time.Duration) {
	limits := r.conn.limits(r)
	if limits == nil {
		return 0
	}
	return r.conn.opts.Quotas.use(limits[quota.Mutations], float64(partitions), r.conn.throttling.window, c.Now())
}

// newPartitionCount returns how many partitions a new topic gets.
func (r *Request) newPartitionCount(t *message.NewTopic) int {
	switch {
	case len(t.Assignment) > 0:
		return len(t.Assignment)
	case t.Partitions > 0:
		return int(t.Partitions)
	}
	return int(r.Layers().Number("num.partitions"))
}

// partitionCount returns how many partitions a topic has, 0 if it does not exist.
func (r *Request) partitionCount(ref message.TopicRef) int {
	t := r.Image.TopicByPublicID(ref.ID)
	if ref.Name != "" {
		t = r.Image.Topic(ref.Name)
	}
	if t == nil {
		return 0
	}
	return len(t.Partitions)
}
