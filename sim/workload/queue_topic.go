package workload

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sim/check"
)

// queuePartitionsMax is the number of partitions up to which a queue's topic grows.
const queuePartitionsMax = 5

// addPartition gives the queue's topic a further partition.
func (o *queueOperator) addPartition() {
	t := o.queue.Topic
	count := len(t.Partitions) + 1
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Version = 2
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: t.Name, Count: int32(count)}}
	o.changeTopic(req, o.addPartition, func(d check.TopicDescription) bool {
		if d.ID != t.ID || len(d.Epochs) < count {
			return false
		}
		o.history.PartitionsAdded(t, count)
		return true
	})
}

// recreateTopic deletes the queue's topic, and creates it again.
func (o *queueOperator) recreateTopic() {
	t := o.queue.Topic
	t.State = check.Deleting
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 6
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.ID}}
	isNew := func(d check.TopicDescription) bool {
		if d.ID != t.ID {
			o.queue.Recreated(d.ID)
		}
		return d.ID != t.ID
	}
	o.anyNode().call(req, o.requestTimeout(), func(kmsg.Response, error) {
		o.later(o.pace(50), func() { o.changeTopic(createRequest(t), o.recreateTopic, isNew) })
	})
}

// changeTopic sends a request. It calls again unless the topic's metadata then shows the change.
func (o *queueOperator) changeTopic(req kmsg.Request, again func(), shows func(check.TopicDescription) bool) {
	isChanged := func(d check.TopicDescription) bool { return d.Name == o.queue.Topic.Name && d.Code == 0 && shows(d) }
	to := o.anyNode()
	to.call(req, o.requestTimeout(), func(kmsg.Response, error) {
		to.call(metadataRequest(), o.requestTimeout(), func(r kmsg.Response, err error) {
			if err == nil && slices.ContainsFunc(describedTopics(r.(*kmsg.MetadataResponse)), isChanged) {
				o.scheduleNext()
				return
			}
			o.later(o.pace(100), again)
		})
	})
}
