package main

import (
	"net/netip"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/security"
)

func newACLTest() *cobra.Command {
	var b clientFlags
	var t security.Target
	c := b.attach(&cobra.Command{
		Use: "test USER OPERATIONS RESOURCE [NAME]", Short: "Check whether a user has a permission, and show which ACL decides it", Args: cobra.RangeArgs(3, 4),
		Long: `Check whether a user has a permission, and show which ACL decides it. The exit code is 0 if everything is allowed, and 1 otherwise.

The command reads the ACLs and the brokers' settings, and decides as a broker does. Without --host, ACLs for a specific host are ignored.
Kafka hides the value of allow.everyone.if.no.acl.found. If the answer depends on it, a super user gets "unknown":
run the command as another user, who can try it out.

Without rights on the cluster, you can test your own login. The node then decides, with the groups in your token.
` + aclArguments,
		Example: `  troupe acl test anna write topic orders
  troupe acl test anna write topic payments.in --member-of payments
  troupe acl test anna read group billing --host 192.0.2.7`,
		RunE: func(c *cobra.Command, args []string) error {
			if err := t.Parse(args...); err != nil {
				return usageError{err}
			}
			if _, err := netip.ParseAddr(t.Host); err != nil && t.Host != "" {
				return usagef("--host %s is no IP address", t.Host)
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				answers, note, err := security.TestVisible(c.Context(), client, t)
				if err != nil {
					return err
				}
				if note != "" {
					printEscaped(c.ErrOrStderr(), "warning: %s\n", note)
				}
				return b.printAnswers(c, answers)
			})
		},
	})
	c.Flags().StringVar(&t.Host, "host", "", "the client's IP `address`")
	c.Flags().StringArrayVar(&t.MemberOf, "member-of", nil, "the `groups` in the user's token, separated by commas")
	c.Flags().BoolVar(&t.HasType, "principal", false, principalUsage)
	return c
}

// printAnswers fails unless everything is allowed.
func (p *printer) printAnswers(c *cobra.Command, answers []security.Answer) error {
	err := p.print(c.OutOrStdout(), answers, "OPERATION ALLOWED REASON", func(row func(...any)) {
		for _, a := range answers {
			word := map[bool]string{true: "yes", false: "no"}[a.Allowed]
			if a.Unknown {
				word = "unknown"
			}
			row(a.Operation, word, a.Reason)
		}
	})
	if err == nil && slices.ContainsFunc(answers, func(a security.Answer) bool { return !a.Allowed }) {
		return errReported
	}
	return err
}
