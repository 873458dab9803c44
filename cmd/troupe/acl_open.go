package main

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/term"

	"github.com/troupe-broker/troupe/apps/security"
)

// closingDelay is how long a user has to react to the warning.
const closingDelay = 8 * time.Second

// openResources has the flags for ACLs on resources that are open to everybody.
type openResources struct{ keep, dry bool }

func (o *openResources) add(c *cobra.Command) {
	c.Flags().BoolVar(&o.keep, "keep-open", false,
		"if resources without ACLs may be open to everyone, add ACLs only to those that already have some")
	c.Flags().BoolVar(&o.dry, "dry-run", false, "only show the ACLs, and whether they would close an open resource")
}

// check returns the rules to create, after a warning if they close a resource.
func (o *openResources) check(c *cobra.Command, client *kgo.Client, rules []security.Rule) ([]security.Rule, error) {
	ctx, cancel := context.WithTimeout(c.Context(), 10*time.Second)
	defer cancel()
	existing, err := security.ListRules(ctx, client, security.AnyRule())
	if err != nil && (o.keep || o.dry) {
		return nil, err
	}
	if err != nil || !security.IsFirst(rules[0], existing) {
		return rules, nil // the request that creates them reports any error
	}
	policy := security.FindPolicy(ctx, client, existing)
	warning := policy.ClosingWarning(rules, existing)
	switch {
	case warning == "":
		return rules, nil
	case o.keep && policy.HidesDefault:
		printEscaped(c.ErrOrStderr(), "Resources without ACLs are left out, since the cluster hides the value of "+
			"allow.everyone.if.no.acl.found. If it is false, repeat this without --keep-open.\n")
		fallthrough
	case o.keep:
		return security.WhereClosed(rules, existing), nil
	}
	printEscaped(c.ErrOrStderr(), "warning: %s --keep-open leaves such resources out.\n", warning)
	// A question would stop a script that runs at a terminal.
	if out, isFile := c.ErrOrStderr().(*os.File); isFile && term.IsTerminal(int(out.Fd())) && !o.dry {
		printEscaped(out, "Press Ctrl-C within %v to cancel.\n", closingDelay)
		select {
		case <-time.After(closingDelay):
		case <-c.Context().Done():
			return nil, errors.New("nothing was changed")
		}
	}
	return rules, nil
}
