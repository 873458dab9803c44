package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// checkRights answers which rights the client will lack once a restore has added its rules.
func (q restoreQuery) checkRights(c stage.Context, query *restoring.Query) {
	asked := query.Rights
	problems := make([]message.Problem, len(asked.Needs))
	policy := q.conn.opts.policy
	if policy == nil {
		q.reply(c, restoring.Reply{Problems: problems})
		return
	}
	records := make([]message.MetadataRecord, len(asked.Rules))
	for i, rule := range asked.Rules {
		records[i] = &message.ACLRecord{ACL: rule}
	}
	added, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		q.refuse(c, message.InvalidConfig, "The rules are not valid: %s", err)
		return
	}
	client := q.conn.currentAccess(q.Image).client
	may := func(a access.Action) bool {
		return isAllowedByBoth(q.conn.decide(q.Image, a), policy.Decide(added, client, a))
	}
	for i, need := range asked.Needs {
		code, isAllowed := message.ClusterAuthorizationFailed, may(access.Action(need))
		switch need.Type {
		case kmsg.ACLResourceTypeUser:
			isAllowed = !q.outrankedBy(userType + ":" + need.Name)
		case kmsg.ACLResourceTypeGroup:
			code = message.GroupAuthorizationFailed
		case kmsg.ACLResourceTypeTopic:
			code = message.TopicAuthorizationFailed
			isAllowed = isAllowed || need.Operation == kmsg.ACLOperationCreate && may(access.OnCluster(need.Operation))
		}
		if !isAllowed {
			problems[i] = message.Problem{Code: code,
				Message: fmt.Sprintf("The restore needs %s on the %s %s, which %s would not have.", need.Operation, need.Type, need.Name, client.Principal)}
		}
	}
	q.reply(c, restoring.Reply{Problems: problems})
}

// isAllowedByBoth returns the decision of two sets of rules together, from those of each.
func isAllowedByBoth(a, b access.Decision) bool {
	switch {
	case a.Reason == access.ByACL && b.Reason == access.ByACL:
		return a.Allowed && b.Allowed
	case a.Reason == access.ByACL, b.Reason == access.ByDefault:
		return a.Allowed
	}
	return b.Allowed
}
