package security

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/anynode"
)

// Policy has the settings that decide on access besides the rules.
type Policy struct {
	// SuperUsers are principals.
	SuperUsers []string
	// AllowsByDefault is set if everybody may use a resource that has no rule.
	AllowsByDefault bool
	// HidesDefault and HidesSuperUsers: the value is not known. Kafka reports only that it has one.
	HidesDefault, HidesSuperUsers bool

	decider *access.Policy
}

// NewPolicy returns the policy of a broker with these settings.
func NewPolicy(settings map[string]string) Policy {
	layers := setting.Layers{Static: setting.NewValues(settings)}
	return Policy{SuperUsers: setting.SuperUsers(layers.Text("super.users")),
		AllowsByDefault: layers.Bool("allow.everyone.if.no.acl.found"), decider: access.NewPolicy(layers)}
}

// LoadPolicy asks a broker for its settings.
func LoadPolicy(ctx context.Context, client *kgo.Client) (Policy, error) {
	brokers := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	about, err := brokers.RequestWith(ctx, anynode.Of(client))
	if err != nil {
		return Policy{}, err
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: strconv.Itoa(int(about.ControllerID)),
		ConfigNames:  []string{"authorizer.class.name", "super.users", "allow.everyone.if.no.acl.found"}}}
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return Policy{}, err
	}
	given, hidden := map[string]string{}, map[string]bool{}
	for _, r := range answer.Resources {
		if r.ErrorCode != 0 {
			return Policy{}, fmt.Errorf("read super.users and other settings: %w", responseError(r.ErrorCode, r.ErrorMessage))
		}
		for _, c := range r.Configs {
			hidden[c.Name] = c.Value == nil
			if c.Value != nil {
				given[c.Name] = *c.Value
			}
		}
	}
	p := NewPolicy(given)
	_, isListed := hidden["authorizer.class.name"] // a hosted service lists none of them
	p.HidesDefault = hidden["allow.everyone.if.no.acl.found"] || !isListed
	p.HidesSuperUsers = hidden["super.users"] || !isListed
	return p, nil
}

// Answer is whether a user may do something, and why.
type Answer struct {
	Operation string `json:"operation"`
	Allowed   bool   `json:"allowed"`
	Reason    string `json:"reason"`
	// Unknown: the answer depends on a setting that the cluster hides. Allowed is false then.
	Unknown bool `json:"unknown,omitempty"`
}

// Decide answers for each operation as a broker with these rules does. Without a host, only rules
// for all hosts apply. A subnet stands for its first address.
func (p Policy) Decide(rules []Rule, t Target) ([]Answer, error) {
	img, err := imageOf(rules)
	if err != nil {
		return nil, err
	}
	who := t.user().Client()
	answers := []Answer{}
	for _, op := range t.Operations {
		d := p.decider.Decide(img, who, access.Action{Operation: op, Type: t.Kind, Name: t.Name})
		a := Answer{Operation: access.Word(op), Allowed: d.Allowed, Reason: d.String()}
		switch {
		case d.Reason == access.ByDefault && p.HidesDefault:
			a.Unknown = true
			a.Reason = "no rule applies, so allow.everyone.if.no.acl.found decides, whose value the cluster hides"
		case !d.Allowed && p.HidesSuperUsers:
			a.Reason += ", unless the user is in super.users, which the cluster hides"
		}
		answers = append(answers, a)
	}
	return answers, nil
}

// user returns who is tested. A group stands for a member without own rules.
func (t *Target) user() access.Author {
	who := access.Author{Principal: t.Principal, Address: access.ParseHost(t.Host).Addr(), Groups: t.MemberOf}
	if strings.HasPrefix(t.Principal, message.GroupPrefix) {
		who.Principal = ""
	}
	return who
}

// applySubjectDenies turns the right to read a topic into a refusal if a rule denies one of its
// NATS subjects. Only a node knows all subjects that a topic can have.
func (p Policy) applySubjectDenies(ctx context.Context, client *kgo.Client, t Target, answers []Answer) error {
	at := slices.Index(t.Operations, kmsg.ACLOperationRead)
	if at < 0 || t.Kind != kmsg.ACLResourceTypeTopic || !answers[at].Allowed ||
		slices.Contains(p.SuperUsers, t.Principal) {
		return nil
	}
	reply, err := askRules(ctx, client, access.Query{Reader: &access.Reader{User: t.user(), Topic: t.Name}})
	if len(reply.ACLs) > 0 {
		answers[at].Allowed = false
		answers[at].Reason = access.Text(&reply.ACLs[0]) + ", which covers a NATS subject of this topic"
	}
	return err
}

func imageOf(rules []Rule) (*image.Image, error) {
	records := make([]message.MetadataRecord, len(rules))
	for i := range rules {
		records[i] = &message.ACLRecord{ACL: rules[i]}
	}
	img, _, err := image.Empty().Apply(1, records...)
	return img, err
}

// Action is an operation on a resource.
type Action = access.Action

// Decider returns a function for many decisions by the same rules. No rule for a single address
// applies.
func (p Policy) Decider(rules []Rule) (allows func(principal string, a Action) bool, err error) {
	img, err := imageOf(rules)
	decider := p.enforced().decider
	return func(principal string, a Action) bool {
		return decider.Decide(img, access.Client{Principal: principal}, a).Allowed
	}, err
}

// Test reads the cluster's rules and settings, and decides by them. note is about groups, and may
// be empty.
func Test(ctx context.Context, client *kgo.Client, t Target) (answers []Answer, note string, err error) {
	if blocked := blockedAnswers(ctx, client, t); len(blocked) > 0 {
		return blocked, "", nil
	}
	rules, err := ListRules(ctx, client, t.Applicable())
	if err != nil {
		return nil, "", err
	}
	policy, err := LoadPolicy(ctx, client)
	if err != nil {
		return nil, "", err
	}
	if policy.HidesDefault && len(rules) == 0 {
		all, err := ListRules(ctx, client, AnyRule())
		if err != nil {
			return nil, "", err
		}
		policy = policy.probe(ctx, client, all, !policy.HidesSuperUsers && len(policy.SuperUsers) == 0)
	}
	t.MemberOf, note = t.memberships(ctx, client, rules)
	answers, err = policy.enforced().Decide(rules, t)
	if err == nil {
		err = policy.applySubjectDenies(ctx, client, t, answers)
	}
	return answers, strings.TrimSpace(note + " " + NameWarning(ctx, client, t.Principal)), err
}
