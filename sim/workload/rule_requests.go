package workload

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// guestBlock is how the history records a block of the first guest: as an ACL that denies it
// everything. Every real ACL has a host, so none is equal to this one.
var guestBlock = message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral,
	Name: "*", Principal: "User:guest-0", Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeDeny}

func creationOf(rule message.ACL) kmsg.Request {
	if rule == guestBlock {
		return blockOf(rule.Principal)
	}
	return &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: rule.ResourceType, ResourceName: rule.Name, ResourcePatternType: rule.Pattern,
		Principal: rule.Principal, Host: rule.Host, Operation: rule.Operation, PermissionType: rule.Permission}}}
}

func deletionOf(rule message.ACL) kmsg.Request {
	if rule == guestBlock {
		return blockRequest(protocol.BlockQuery{Lift: rule.Principal})
	}
	return &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: rule.ResourceType, ResourceName: &rule.Name, ResourcePatternType: rule.Pattern,
		Principal: &rule.Principal, Host: &rule.Host, Operation: rule.Operation, PermissionType: rule.Permission}}}
}

func blockOf(principal string) kmsg.Request {
	return blockRequest(protocol.BlockQuery{Set: &protocol.Block{Name: principal}})
}

func blockRequest(q protocol.BlockQuery) kmsg.Request {
	body, err := json.Marshal(q)
	if err != nil {
		panic("workload: " + err.Error())
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(protocol.BlocksTag, body)
	return req
}

// hasChanged reports whether a creation or a deletion has reached its goal.
func hasChanged(resp kmsg.Response) bool {
	switch r := resp.(type) {
	case *kmsg.CreateACLsResponse:
		return r.Results[0].ErrorCode == 0
	case *kmsg.DeleteACLsResponse:
		return r.Results[0].ErrorCode == 0
	}
	body, _ := protocol.Field(&resp.(*kmsg.DescribeClusterResponse).UnknownTags, protocol.BlocksTag)
	var reply protocol.BlockReply
	return json.Unmarshal(body, &reply) == nil && (reply.Code == 0 || reply.Code == int16(message.ResourceNotFound))
}
