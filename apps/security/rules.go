package security

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/anynode"
)

type (
	// Rule allows or denies a principal an operation.
	Rule = message.ACL
	// Filter selects rules.
	Filter = message.ACLFilter
)

// Words are a rule as the commands write it.
type Words struct {
	Permission string `json:"permission"`
	User       string `json:"user"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Name       string `json:"name"`
	// Pattern is "literal", or "prefixed" if the rule is for all names that begin with Name.
	Pattern string `json:"pattern"`
	Host    string `json:"host"`
}

// WordsOf returns the words of a rule.
func WordsOf(a Rule) Words {
	resource := access.Word(a.ResourceType)
	if a.ResourceType == kmsg.ACLResourceTypeTransactionalId {
		resource = "txn"
	}
	return Words{access.Word(a.Permission), ShortPrincipal(a.Principal), access.Word(a.Operation), resource, a.Name,
		access.Word(a.Pattern), a.Host}
}

// AnyRule returns the filter that selects all rules.
func AnyRule() Filter {
	return Filter{ResourceType: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny,
		Permission: kmsg.ACLPermissionTypeAny}
}

// Exactly returns the filter that selects one rule.
func Exactly(a Rule) Filter {
	return Filter{ResourceType: a.ResourceType, Pattern: a.Pattern, Name: &a.Name, Principal: &a.Principal, Host: &a.Host,
		Operation: a.Operation, Permission: a.Permission}
}

// CreateRules adds rules.
func CreateRules(ctx context.Context, client *kgo.Client, rules []Rule) error {
	return sendRules(ctx, client, kmsg.NewPtrCreateACLsRequest(), rules)
}

// createStandIns adds rules that replace stored ones, even if they match nobody.
func createStandIns(ctx context.Context, client *kgo.Client, rules []Rule) error {
	q := kmsg.NewPtrCreateACLsRequest()
	q.UnknownTags.Set(access.CopiedTag, nil)
	return sendRules(ctx, client, q, rules)
}

func sendRules(ctx context.Context, client *kgo.Client, q *kmsg.CreateACLsRequest, rules []Rule) error {
	for _, a := range rules {
		q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: a.ResourceType, ResourcePatternType: a.Pattern,
			ResourceName: a.Name, Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission})
	}
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, r := range answer.Results {
		if r.ErrorCode != 0 {
			return responseError(r.ErrorCode, r.ErrorMessage)
		}
	}
	return nil
}

// ListRules returns the rules that a filter selects.
func ListRules(ctx context.Context, client *kgo.Client, f Filter) (rules []Rule, err error) {
	q := &kmsg.DescribeACLsRequest{ResourceType: f.ResourceType, ResourcePatternType: f.Pattern, ResourceName: f.Name,
		Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.Permission}
	answer, err := q.RequestWith(ctx, anynode.Of(client))
	if err != nil {
		return nil, err
	}
	for _, r := range answer.Resources {
		for _, a := range r.ACLs {
			rules = append(rules, Rule{ResourceType: r.ResourceType, Pattern: r.ResourcePatternType, Name: r.ResourceName,
				Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType})
		}
	}
	return rules, responseError(answer.ErrorCode, answer.ErrorMessage)
}

// RemoveRules removes the rules that filters select, and returns them.
func RemoveRules(ctx context.Context, client *kgo.Client, filters ...Filter) (removed []Rule, err error) {
	q := kmsg.NewPtrDeleteACLsRequest()
	for _, f := range filters {
		q.Filters = append(q.Filters, kmsg.DeleteACLsRequestFilter{ResourceType: f.ResourceType, ResourcePatternType: f.Pattern,
			ResourceName: f.Name, Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.Permission})
	}
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, r := range answer.Results {
		if r.ErrorCode != 0 {
			return nil, responseError(r.ErrorCode, r.ErrorMessage)
		}
		for _, a := range r.MatchingACLs {
			removed = append(removed, Rule{ResourceType: a.ResourceType, Pattern: a.ResourcePatternType, Name: a.ResourceName,
				Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType})
		}
	}
	return removed, nil
}
