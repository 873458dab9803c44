package main

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// accessAnswer is whether a user may do something, and why.
type accessAnswer struct {
	Operation string `json:"operation"`
	Allowed   bool   `json:"allowed"`
	Reason    string `json:"reason"`
}

func newACLTest() *cobra.Command {
	var b clusterAddress
	var p printer
	var t aclTarget
	c := &cobra.Command{
		Use: "test USER OPERATIONS RESOURCE [NAME]", Short: "Answer whether a user may do something, and by which rule", Args: cobra.RangeArgs(3, 4),
		Long: `Answer whether a user may do something, and by which rule. The exit code is 0 if everything is allowed, and 1 otherwise.

The command reads the rules and the brokers' settings, and decides as a broker does. Without --host, no rule for a single address applies.
` + aclArguments,
		Example: `  troupe acl test anna write topic orders
  troupe acl test anna read group billing --host 192.0.2.7`,
		RunE: func(c *cobra.Command, args []string) error {
			if err := t.parse(args); err != nil {
				return err
			}
			who := access.Client{Principal: t.principal}
			if t.host != "" {
				address, err := netip.ParseAddr(t.host)
				if err != nil {
					return usagef("--host %s is no IP address", t.host)
				}
				who.Address = access.NormalAddress(address)
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error { return t.answer(c, client, &p, who) })
		},
	}
	b.flag(c)
	p.flag(c)
	c.Flags().StringVar(&t.host, "host", "", "the client's IP `address`")
	return c
}

// answer prints whether a client may do each operation.
func (t *aclTarget) answer(c *cobra.Command, client *kgo.Client, p *printer, who access.Client) error {
	policy, img, err := t.loadPolicy(c.Context(), client)
	if err != nil {
		return err
	}
	answers, allowed := []accessAnswer{}, true
	for _, op := range t.operations {
		d := policy.Decide(img, who, access.Action{Operation: op, Type: t.kind, Name: t.name})
		answers = append(answers, accessAnswer{access.Word(op), d.Allowed, d.String()})
		allowed = allowed && d.Allowed
	}
	err = p.print(c.OutOrStdout(), answers, "OPERATION ALLOWED REASON", func(row func(...any)) {
		for _, a := range answers {
			row(a.Operation, map[bool]string{true: "yes", false: "no"}[a.Allowed], a.Reason)
		}
	})
	if err == nil && !allowed {
		return errReported
	}
	return err
}

// loadPolicy asks a broker for its settings, and for the rules that apply to the resource.
func (t *aclTarget) loadPolicy(ctx context.Context, client *kgo.Client) (*access.Policy, *image.Image, error) {
	rules, err := describeACLs(ctx, client, t.applicable())
	if err != nil {
		return nil, nil, err
	}
	records := make([]message.MetadataRecord, len(rules))
	for i := range rules {
		records[i] = &message.ACLRecord{ACL: rules[i]}
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		return nil, nil, err
	}
	given, err := loadAccessSettings(ctx, client)
	return access.NewPolicy(setting.Layers{Static: setting.NewValues(given)}), img, err
}

// loadAccessSettings asks a broker for the settings that decide on access besides the rules.
func loadAccessSettings(ctx context.Context, client *kgo.Client) (map[string]string, error) {
	about, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(about.ControllerID)),
		ConfigNames: []string{"authorizer.class.name", "super.users", "allow.everyone.if.no.acl.found"}}}
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	given := map[string]string{}
	for _, r := range answer.Resources {
		if r.ErrorCode != 0 {
			return nil, fmt.Errorf("read super.users and other settings: %w", aclError(r.ErrorCode, r.ErrorMessage))
		}
		for _, c := range r.Configs {
			given[c.Name] = stringOrEmpty(c.Value)
		}
	}
	return given, nil
}
