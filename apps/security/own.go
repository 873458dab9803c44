package security

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/tagged"
)

// A member of a team has no right on the cluster, and Kafka's requests show it no rules. A node of
// Troupe shows it its own.

var rulesField = tagged.Field{Tag: access.QueryTag, Unsupported: errors.ErrUnsupported}

// askRules returns a reply with SeesAll for Kafka and for older releases, so that the caller goes
// on with Kafka's requests.
func askRules(ctx context.Context, client *kgo.Client, q access.Query) (reply access.Reply, err error) {
	if rulesField.Ask(ctx, anynode.Of(client), q, &reply) != nil {
		return access.Reply{SeesAll: true}, ctx.Err()
	}
	return reply, responseError(int16(reply.Problem.Code), &reply.Problem.Message)
}

// VisibleRules is ListRules, but a client that may not list all rules gets its own, and a note.
func VisibleRules(ctx context.Context, client *kgo.Client, f Filter) (rules []Rule, note string, err error) {
	own, err := askRules(ctx, client, access.Query{ACLs: true})
	if err != nil {
		return nil, "", err
	}
	if own.SeesAll {
		rules, err = ListRules(ctx, client, f)
		return rules, "", err
	}
	rules = slices.DeleteFunc(own.ACLs, func(a Rule) bool { return !f.Matches(&a) })
	return rules, onlyOwn("ACLs", own.Principal, "describe"), nil
}

// VisibleQuotas is ListQuotas, but a client that may not list all quotas gets its own, and a note.
func VisibleQuotas(ctx context.Context, client *kgo.Client) (quotas []Quota, note string, err error) {
	own, err := askRules(ctx, client, access.Query{Quotas: true})
	if err != nil {
		return nil, "", err
	}
	if own.SeesAll {
		quotas, err = ListQuotas(ctx, client)
		return quotas, "", err
	}
	quotas = []Quota{}
	for _, stored := range own.Quotas {
		q := Quota{Limits: stored.Values}
		for _, part := range stored.Entity {
			q.setPart(part.Type, part.Name)
		}
		quotas = append(quotas, q)
	}
	sortQuotas(quotas)
	return quotas, onlyOwn("quotas", own.Principal, "describe-configs"), nil
}

func onlyOwn(what, principal, right string) string {
	return fmt.Sprintf("These are only the %s that apply to %s. Listing all needs %s on the cluster.",
		what, principal, right)
}

// TestVisible is Test, but a client that may not read the rules gets the node's decisions about its
// own login.
func TestVisible(ctx context.Context, client *kgo.Client, t Target) (answers []Answer, note string, err error) {
	var q access.Query
	for _, op := range t.Operations {
		q.Decide = append(q.Decide, Action{Operation: op, Type: t.Kind, Name: t.Name})
	}
	own, err := askRules(ctx, client, q)
	switch {
	case err != nil:
		return nil, "", err
	case own.SeesAll || len(own.Verdicts) != len(t.Operations):
		return Test(ctx, client, t)
	case own.Principal != t.Principal:
		return nil, "", fmt.Errorf("you can test only your own login, %s: "+
			"testing others needs describe and describe-configs on the cluster", ShortPrincipal(own.Principal))
	case t.Host != "" || len(t.MemberOf) > 0:
		note = "The answer is for the groups and the address of your own login."
	}
	for i, v := range own.Verdicts {
		answers = append(answers, Answer{Operation: access.Word(t.Operations[i]), Allowed: v.Allowed, Reason: v.Reason})
	}
	return answers, note, nil
}

// CopiedTag marks the rules of a request as copies, which are stored even if they match nobody.
const CopiedTag = access.CopiedTag

// CheckEffect refuses a rule that would match nothing in any cluster.
func CheckEffect(rule Rule) error { return access.AnyLogins.CheckACL(&rule) }

// ValidateRules returns for each rule why the cluster would refuse it for matching nobody, or nil.
// Kafka refuses none for that reason.
func ValidateRules(ctx context.Context, client *kgo.Client, rules []Rule) (refusals []error, err error) {
	for some := range slices.Chunk(rules, access.QueryItemsMax) {
		reply, err := askRules(ctx, client, access.Query{Check: some})
		if err != nil {
			return nil, err
		}
		for i := range some {
			var refusal error
			if i < len(reply.Verdicts) && !reply.Verdicts[i].Allowed {
				refusal = errors.New(reply.Verdicts[i].Reason)
			}
			refusals = append(refusals, refusal)
		}
	}
	return refusals, nil
}
