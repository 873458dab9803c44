package kafka

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// checkStreamSettings returns a problem if a client defines or ends a topic's stream for NATS
// clients, and may not alter the cluster. A stream can copy other topics, publish anywhere, and
// take the messages of subjects that belong to others. So the right to configure the topic is not
// enough, as over NATS.
func (r *Request) checkStreamSettings(c stage.Context, topic string, changes []message.ConfigOp) message.Problem {
	now := r.Image.Config(message.ResourceTopic, topic)
	next := map[string]string{"nats.subjects": now["nats.subjects"], "nats.stream": now["nats.stream"]}
	changed := false
	for _, s := range changes {
		op := kmsg.IncrementalAlterConfigOp(s.Op)
		removes := s.Value == nil || op == kmsg.IncrementalAlterConfigOpDelete
		same := removes && now[s.Name] == "" || !removes && op == kmsg.IncrementalAlterConfigOpSet && *s.Value == now[s.Name]
		if !strings.HasPrefix(s.Name, "nats.") || same {
			continue
		}
		if refused := r.checkCluster(c, kmsg.ACLOperationAlter); refused != message.OK {
			return message.Problem{Code: refused, Message: s.Name + " needs the right to alter the cluster, because a stream can copy other topics."}
		}
		changed = true
		switch {
		case removes:
			next[s.Name] = ""
		case op == kmsg.IncrementalAlterConfigOpSet:
			next[s.Name] = *s.Value
		case op == kmsg.IncrementalAlterConfigOpAppend:
			next[s.Name] = strings.TrimPrefix(next[s.Name]+","+*s.Value, ",")
		}
	}
	k := r.conn
	if !changed || k.opts.policy == nil {
		return message.Problem{}
	}
	if r.Image.Topic(topic) != nil && rights.ArmsStoredHeaders(now["nats.stream"], next["nats.stream"]) {
		return message.Problem{Code: message.PolicyViolation, Message: "This nats.stream could give roll-ups or schedules in stored records " +
			"an effect that nobody has checked. Allow them with a NATS client's update of the stream, which spares those records."}
	}
	who := k.currentAccess(r.Image).client
	a, d, advice := rights.DecideSettings(k.opts.policy, r.Image, who, topic, next["nats.subjects"], next["nats.stream"])
	if d.Allowed {
		return message.Problem{}
	}
	if advice != "" {
		return message.Problem{Code: k.refuse(r.Key, a, d), Message: "The stream is refused, because " + advice + "."}
	}
	return message.Problem{Code: k.refuse(r.Key, a, d),
		Message: "The stream could " + access.Word(a.Operation) + " messages or topics for which the client lacks that right."}
}
