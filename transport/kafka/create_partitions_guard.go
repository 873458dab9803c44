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

// growthGuardTimeout is how long a stream or the controller may take to answer guardGrowth.
const growthGuardTimeout = 2 * time.Second

// guardGrowth passes to then why topics may not grow, by their names. partitions.fixed=false lifts
// each of these refusals. The controller's own come first, since they have other remedies.
func guardGrowth(c stage.Context, r *Request, topics []message.NewPartitions,
	then func(c stage.Context, refusals map[string]string)) {
	refusals, isAsked := map[string]string{}, map[string]bool{}
	all := newFanIn(func(c stage.Context) { then(c, refusals) })
	for _, more := range topics {
		t := r.Image.Topic(more.Name)
		if t == nil || isAsked[t.Name] || r.Image.Config(message.ResourceTopic, t.Name)[setting.PartitionsFixed] != "" {
			continue
		}
		isAsked[t.Name] = true
		all.pending++
		findGrowthHarm(c, r, t, func(c stage.Context, harm string) {
			if harm == "" {
				all.arrived(c)
				return
			}
			validation := &message.CreatePartitions{ValidateOnly: true, Topics: []message.NewPartitions{more}}
			r.Ask(c, message.ControllerAt(r.Node()), validation, growthGuardTimeout, func(c stage.Context, answer any) {
				if m, ok := answer.(*message.Results); !ok || !isFinalGrowthRefusal(m.Problems[0].Code) {
					refusals[t.Name] = fmt.Sprintf("%s, or allow it with `troupe config set topic %s %s=false`.",
						harm, t.Name, setting.PartitionsFixed)
				}
				all.arrived(c)
			})
		})
	}
	all.allAsked(c)
}

// findGrowthHarm passes to then what more partitions would break, with a remedy; empty if nothing.
func findGrowthHarm(c stage.Context, r *Request, t *image.Topic, then func(c stage.Context, harm string)) {
	findRenameHarm(c, r, t, func(c stage.Context, harm string) {
		keyHarm := movedKeysHarm(r, t)
		if harm != "" || keyHarm == "" {
			then(c, harm)
			return
		}
		findWritten(c, r, []*image.Topic{t}, func(c stage.Context, written string) {
			if written == "" {
				keyHarm = ""
			}
			then(c, keyHarm)
		})
	})
}

// movedKeysHarm returns what is known to break if a topic's keys move; empty if nothing.
func movedKeysHarm(r *Request, t *image.Topic) string {
	const remedy = ". Copy the records to a larger topic"
	if !hasSafeguards(r) {
		return ""
	}
	config := r.Topic(t)
	if config.CleanupCompact {
		return fmt.Sprintf("The topic %s is compacted, and its keys would move: their old values would stay, "+
			"and deleted keys would return", t.Name) + remedy
	}
	for _, group := range r.Image.QueuesOf(t.Name) {
		if r.Image.Share(group, r.Layers()).Index.KeyOrder {
			return fmt.Sprintf("A queue on the topic %s has key order, and its keys would move: new jobs would "+
				"overtake unfinished ones", t.Name) + remedy
		}
	}
	if config.NATSSubjects != "" {
		return fmt.Sprintf("The topic %s is a NATS stream, and its keys would move: a message that is published "+
			"meanwhile could be stored twice or not at all, unless its publisher is stopped", t.Name) + remedy
	}
	return ""
}

// findRenameHarm is findGrowthHarm for a JetStream stream. A second partition renames it, so its
// consumers would get nothing while publishers carry on. Only the stream's leader knows the
// consumers, and without its answer there is no harm.
func findRenameHarm(c stage.Context, r *Request, t *image.Topic, then func(c stage.Context, harm string)) {
	own := r.Image.Config(message.ResourceTopic, t.Name)
	isStream := own["nats.stream"] != "" || own["nats.subjects"] != ""
	if !isStream || len(t.Partitions) > 1 || t.Partitions[0].Leader == message.NoNode {
		then(c, "")
		return
	}
	stream := strings.ReplaceAll(t.Name, ".", "%2E")
	leader := message.StreamAt(t.Partitions[0].Leader, t.PartitionID(0))
	info := &message.StreamRequest{Subject: "$JS.API.STREAM.INFO." + stream}
	r.Ask(c, leader, info, growthGuardTimeout, func(c stage.Context, answer any) {
		if !hasStreamConsumers(answer) {
			then(c, "")
			return
		}
		then(c, fmt.Sprintf("The NATS stream %s has consumers, whose clients would get no more messages: a second "+
			"partition renames it to %[1]s:0. Delete the consumers", stream))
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
