package kafka

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// alterConfigs replaces all overrides of a resource: the legacy API (S108).
var alterConfigs = api{key: 33, min: 0, max: 2, lease: changesMetadata,
	schema: "(1 s (s s)) 1", handle: decoded(onAlterConfigs)}

func onAlterConfigs(c stage.Context, r *Request, q *kmsg.AlterConfigsRequest) {
	ask := &message.AlterConfigs{Replace: true, ValidateOnly: q.ValidateOnly}
	for _, res := range q.Resources {
		a := message.AlterResource{Resource: message.Resource{Kind: message.ResourceKind(res.ResourceType), Name: res.ResourceName}}
		for _, s := range res.Configs {
			a.Ops = append(a.Ops, message.ConfigOp{Name: s.Name, Value: s.Value})
		}
		ask.Resources = append(ask.Resources, a)
	}
	resp := kmsg.NewPtrAlterConfigsResponse()
	r.alterResources(c, ask, resp, func(of message.Resource, p message.Problem) {
		resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource{ErrorCode: int16(p.Code), ErrorMessage: stringOrNil(p.Message),
			ResourceType: kmsg.ConfigResourceType(of.Kind), ResourceName: of.Name})
	})
}

// alterResources has the controller change the resources that the client may change. It calls add
// with the result of each, and then sends resp.
func (r *Request) alterResources(c stage.Context, ask *message.AlterConfigs, resp kmsg.Response, add func(of message.Resource, p message.Problem)) {
	ask.Resources = slices.DeleteFunc(ask.Resources, func(a message.AlterResource) bool {
		refused := refusal(r.checkConfigs(c, kmsg.ACLOperationAlterConfigs, a.Resource.Kind, a.Resource.Name))
		if refused.Code == message.OK && a.Resource.Kind == message.ResourceTopic {
			refused = r.checkStreamSettings(c, a.Resource.Name, a.Ops)
		}
		if refused.Code == message.OK && a.Resource.Kind == message.ResourceGroup {
			refused = r.checkDeadLetterTopic(c, a.Ops)
		}
		if refused.Code != message.OK {
			add(a.Resource, refused)
		}
		return refused.Code != message.OK
	})
	alter := func(c stage.Context) {
		askController(c, r, ask, adminTimeout, func(c stage.Context, results *message.Results, p message.Problem) {
			for i, p := range problems(results, p, len(ask.Resources)) {
				add(ask.Resources[i].Resource, p)
			}
			r.Respond(c, resp)
		})
	}
	checkAuthors(c, r, ask, add, func(c stage.Context) { guardOmissions(c, r, ask, add, alter) })
}

// checkAuthors takes out the groups whose change needs rights to topics that the client lacks.
func checkAuthors(c stage.Context, r *Request, ask *message.AlterConfigs,
	refuse func(message.Resource, message.Problem), then func(c stage.Context)) {
	all, refusals := ask.Resources, make([]message.Problem, len(ask.Resources))
	g := newFanIn(func(c stage.Context) {
		ask.Resources = all[:0]
		for i, a := range all {
			if refusals[i].Code == message.OK {
				ask.Resources = append(ask.Resources, a)
			} else {
				refuse(a.Resource, refusals[i])
			}
		}
		then(c)
	})
	for i := range all {
		if all[i].Kind != message.ResourceGroup {
			continue
		}
		g.pending++
		change := authoredChange{r: r, AlterResource: &all[i], replaces: ask.Replace}
		change.check(c, func(c stage.Context, p message.Problem) {
			refusals[i] = p
			g.arrived(c)
		})
	}
	g.allAsked(c)
}

// checkDeadLetterTopic returns an error if the changes name a dead-letter topic to which the client
// may not write. The broker writes there on its behalf.
func (r *Request) checkDeadLetterTopic(c stage.Context, ops []message.ConfigOp) message.Problem {
	for _, op := range ops {
		name := strings.TrimSpace(stringOrEmpty(op.Value))
		if op.Name != setting.DeadLetterTopic || setting.Op(op.Op) == setting.Delete || name == "" {
			continue
		}
		if refused := r.checkTopic(c, kmsg.ACLOperationWrite, name); refused != message.OK {
			return message.Problem{Code: refused, Message: "Setting " + op.Name + " needs the right to write to the topic " + name + "."}
		}
	}
	return message.Problem{}
}

// checkConfigs returns an error if the client may not describe or alter the configuration of a
// resource. A resource of an unknown type is refused later.
func (r *Request) checkConfigs(c stage.Context, op kmsg.ACLOperation, kind message.ResourceKind, name string) message.Code {
	switch kind {
	case message.ResourceTopic:
		return r.checkTopic(c, op, name)
	case message.ResourceGroup:
		return r.checkGroup(c, op, name)
	case message.ResourceBroker, message.ResourceBrokerLogger, message.ResourceClientMetrics, message.ResourceBudget:
		return r.checkCluster(c, op)
	}
	return message.OK
}
