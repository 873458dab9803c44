package kafka

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// streamGuardTimeout is how long each step of guardStreamNames waits for its answer.
const streamGuardTimeout = 2 * time.Second

// guardStreamNames passes to then why topics may not grow, by their names. A second partition
// renames a JetStream stream, so its consumers would get nothing while publishers carry on. Only
// the stream's leader knows the consumers, and without its answer nothing is refused.
func guardStreamNames(c stage.Context, r *Request, topics []message.NewPartitions,
	then func(c stage.Context, refusals map[string]string)) {
	refusals, isAsked := map[string]string{}, map[string]bool{}
	all := newFanIn(func(c stage.Context) { then(c, refusals) })
	for _, more := range topics {
		t := r.Image.Topic(more.Name)
		if t == nil || isAsked[t.Name] || !isGuardedStream(r.Image, t) {
			continue
		}
		isAsked[t.Name] = true
		all.pending++
		checkStreamRename(c, r, t, more, func(c stage.Context, refusal string) {
			refusals[t.Name] = refusal
			all.arrived(c)
		})
	}
	all.allAsked(c)
}

// isGuardedStream reports whether a topic is a single stream that could set partitions.fixed, and
// has not.
func isGuardedStream(img *image.Image, t *image.Topic) bool {
	own := img.Config(message.ResourceTopic, t.Name)
	isStream := own["nats.stream"] != "" || own["nats.subjects"] != ""
	return len(t.Partitions) == 1 && t.Partitions[0].Leader != message.NoNode && isStream &&
		own[setting.PartitionsFixed] == ""
}

// checkStreamRename refuses only what the controller would accept, since the controller's reasons
// have other remedies.
func checkStreamRename(c stage.Context, r *Request, t *image.Topic, more message.NewPartitions,
	then func(c stage.Context, refusal string)) {
	stream := strings.ReplaceAll(t.Name, ".", "%2E")
	leader := message.StreamAt(t.Partitions[0].Leader, t.PartitionID(0))
	info := &message.StreamRequest{Subject: "$JS.API.STREAM.INFO." + stream}
	r.Ask(c, leader, info, streamGuardTimeout, func(c stage.Context, answer any) {
		if !hasStreamConsumers(answer) {
			then(c, "")
			return
		}
		validation := &message.CreatePartitions{ValidateOnly: true, Topics: []message.NewPartitions{more}}
		r.Ask(c, message.ControllerAt(r.Node()), validation, streamGuardTimeout, func(c stage.Context, answer any) {
			if m, ok := answer.(*message.Results); ok && isFinalGrowthRefusal(m.Problems[0].Code) {
				then(c, "")
				return
			}
			then(c, fmt.Sprintf("The NATS stream %s has consumers, whose clients would get no more messages: a second "+
				"partition renames it to %[1]s:0. Delete the consumers, or allow it with `troupe config set topic %s %s=false`.",
				stream, t.Name, setting.PartitionsFixed))
		})
	})
}

func isFinalGrowthRefusal(code message.Code) bool {
	return code == message.InvalidPartitions || code == message.PolicyViolation
}

func hasStreamConsumers(answer any) bool {
	var info struct {
		State struct {
			Consumers int `json:"consumer_count"`
		} `json:"state"`
	}
	m, ok := answer.(*message.StreamResponse)
	return ok && json.Unmarshal(m.Data, &info) == nil && info.State.Consumers > 0
}
