package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// The APIs of access control lists (S123). v1 has prefixed patterns (KIP-290), v2 is flexible, v3
// has resources of type USER.
var (
	describeACLs = api{key: 29, min: 0, max: 3, lease: servedWithoutLease,
		schema: "1 s 1@1+ s s 1 1", handle: decoded(onDescribeACLs)}
	createACLs = api{key: 30, min: 0, max: 3, lease: changesMetadata,
		schema: "(1 s 1@1+ s s 1 1)", handle: decoded(onCreateACLs)}
	deleteACLs = api{key: 31, min: 0, max: 3, lease: changesMetadata,
		schema: "(1 s 1@1+ s s 1 1)", handle: decoded(onDeleteACLs)}
)

// checkACLs returns an error if the client may not describe or alter ACLs, or if there is no
// authorizer.
func (r *Request) checkACLs(c stage.Context, op kmsg.ACLOperation) message.Problem {
	if r.conn.opts.policy == nil {
		return message.Problem{Code: message.SecurityDisabled, Message: "No Authorizer is configured on the broker."}
	}
	return refusal(r.checkCluster(c, op))
}

func onDescribeACLs(c stage.Context, r *Request, q *kmsg.DescribeACLsRequest) {
	resp := kmsg.NewPtrDescribeACLsResponse()
	resp.Resources = []kmsg.DescribeACLsResponseResource{}
	refused := r.checkACLs(c, kmsg.ACLOperationDescribe)
	if refused.Code != message.OK {
		resp.ErrorMessage = stringOrNil(refused.Message)
		resp.ErrorCode = int16(refused.Code)
		r.Respond(c, resp)
		return
	}
	filter := message.ACLFilter{ResourceType: q.ResourceType, Pattern: q.ResourcePatternType, Name: q.ResourceName, Principal: q.Principal, Host: q.Host, Operation: q.Operation, Permission: q.PermissionType}
	for _, a := range r.Image.MatchingACLs(&filter) {
		addDescribedACL(resp, a)
	}
	r.Respond(c, resp)
}

// addDescribedACL adds a rule to the last resource of the response, or to a new one if it is about
// another. Rules are ordered by resource.
func addDescribedACL(resp *kmsg.DescribeACLsResponse, a *message.ACL) {
	n := len(resp.Resources)
	if n == 0 || resp.Resources[n-1].ResourceType != a.ResourceType || resp.Resources[n-1].ResourcePatternType != a.Pattern || resp.Resources[n-1].ResourceName != a.Name {
		resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{ResourceType: a.ResourceType, ResourcePatternType: a.Pattern, ResourceName: a.Name})
	}
	last := &resp.Resources[len(resp.Resources)-1]
	last.ACLs = append(last.ACLs, kmsg.DescribeACLsResponseResourceACL{Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission})
}

func onCreateACLs(c stage.Context, r *Request, q *kmsg.CreateACLsRequest) {
	ask := &message.CreateACLs{ACLs: make([]message.ACL, len(q.Creations))}
	for i, a := range q.Creations {
		ask.ACLs[i] = message.ACL{ResourceType: a.ResourceType, Pattern: a.ResourcePatternType, Name: a.ResourceName, Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType}
	}
	respond := func(c stage.Context, results *message.Results, p message.Problem) {
		resp := kmsg.NewPtrCreateACLsResponse()
		var created []message.ACL
		for i, p := range problems(results, p, len(ask.ACLs)) {
			resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: int16(p.Code), ErrorMessage: stringOrNil(p.Message)})
			if p.Code == message.OK {
				created = append(created, ask.ACLs[i])
			}
		}
		r.awaitImage(c, func(img *image.Image) bool { return haveACLs(img, created, true) }, func(c stage.Context) { r.Respond(c, resp) })
	}
	if refused := r.checkAltersACLs(c); refused.Code != message.OK {
		respond(c, nil, refused)
		return
	}
	passed, s := screen(ask.ACLs, newRulesOf(r, &q.UnknownTags).checkACL)
	s.ask(c, r, &message.CreateACLs{ACLs: passed}, respond)
}

func onDeleteACLs(c stage.Context, r *Request, q *kmsg.DeleteACLsRequest) {
	ask := &message.DeleteACLs{Filters: make([]message.ACLFilter, len(q.Filters))}
	for i, f := range q.Filters {
		ask.Filters[i] = message.ACLFilter{ResourceType: f.ResourceType, Pattern: f.ResourcePatternType, Name: f.ResourceName, Principal: f.Principal, Host: f.Host, Operation: f.Operation, Permission: f.PermissionType}
	}
	respond := func(c stage.Context, deleted *message.ACLsDeleted, p message.Problem) {
		resp := kmsg.NewPtrDeleteACLsResponse()
		var gone []message.ACL
		for i := range ask.Filters {
			result := message.DeletedACLs{Problem: p}
			if i < len(deleted.Results) {
				result = deleted.Results[i]
			}
			resp.Results = append(resp.Results, deletedACLs(&result))
			gone = append(gone, result.ACLs...)
		}
		r.awaitImage(c, func(img *image.Image) bool { return haveACLs(img, gone, false) }, func(c stage.Context) { r.Respond(c, resp) })
	}
	if refused := r.checkAltersACLs(c); refused.Code != message.OK {
		respond(c, &message.ACLsDeleted{}, refused)
		return
	}
	askController(c, r, ask, adminTimeout, respond)
}

func deletedACLs(d *message.DeletedACLs) kmsg.DeleteACLsResponseResult {
	out := kmsg.DeleteACLsResponseResult{ErrorCode: int16(d.Code), ErrorMessage: stringOrNil(d.Message), MatchingACLs: []kmsg.DeleteACLsResponseResultMatchingACL{}}
	for _, a := range d.ACLs {
		out.MatchingACLs = append(out.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{ResourceType: a.ResourceType, ResourcePatternType: a.Pattern, ResourceName: a.Name,
			Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission})
	}
	return out
}

func haveACLs(img *image.Image, rules []message.ACL, exist bool) bool {
	for i := range rules {
		if img.HasACL(&rules[i]) != exist {
			return false
		}
	}
	return true
}
