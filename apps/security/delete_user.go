package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/anynode"
)

// DeleteUserAndRights is DeleteUserWithWarning, and also removes the rules that allow a stored user
// something, which a later user of that name would inherit. Rules that deny stay.
//
// The broker cannot do this itself: Kafka's request deletes one password, and the name may go on
// with another mechanism or a certificate.
func DeleteUserAndRights(ctx context.Context, client *kgo.Client, name string) (warning string, err error) {
	found, err := FindUser(ctx, client, name)
	if err != nil {
		return "", err
	}
	if found.Name == "" {
		return endTokens(ctx, client, name)
	}
	// No failure with the rules may keep the password valid.
	rules, failure := ListRules(ctx, client, AnyRule())
	if errors.Is(failure, kerr.SecurityDisabled) {
		failure = nil
	}
	onCluster, others := allowsOf(found.Name, rules)
	failure = cmp.Or(failure, revoke(ctx, client, others, rules))
	// Users who delete themselves need their rights on the cluster up to here.
	warning, err = DeleteUserWithWarning(ctx, client, name)
	if err != nil {
		return warning, err
	}
	failure = cmp.Or(failure, revoke(ctx, client, onCluster, rules))
	if failure != nil {
		warning += fmt.Sprintf(" Some of its ACLs remain (%v): remove them with 'troupe acl remove'.", failure)
	}
	return strings.TrimSpace(warning), nil
}

// allowsOf returns the rules that allow one user something. The rules for User:* are everybody's.
func allowsOf(user string, all []Rule) (onCluster, others []Rule) {
	for _, a := range all {
		switch {
		case a.Principal != "User:"+user || a.Permission != kmsg.ACLPermissionTypeAllow || user == "*":
		case a.ResourceType == kmsg.ACLResourceTypeCluster:
			onCluster = append(onCluster, a)
		default:
			others = append(others, a)
		}
	}
	return onCluster, others
}

// revoke removes some of all rules. It opens no resource to everyone by that.
func revoke(ctx context.Context, client *kgo.Client, allows, all []Rule) error {
	if len(allows) == 0 {
		return nil
	}
	denies := closingRules(allows, all)
	if len(denies) > 0 {
		if p := FindPolicy(ctx, client, all); p.AllowsByDefault || p.HidesDefault {
			if err := createStandIns(ctx, client, denies); err != nil {
				return err
			}
		}
	}
	var filters []Filter
	for _, a := range allows {
		filters = append(filters, Exactly(a))
	}
	_, err := RemoveRules(ctx, client, filters...)
	return err
}

// closingRules returns a deny for each resource that would have no rule without the allows.
func closingRules(allows, all []Rule) (denies []Rule) {
	kept := slices.DeleteFunc(slices.Clone(all), func(a Rule) bool { return slices.Contains(allows, a) })
	for _, a := range allows {
		if IsFirst(a, kept) {
			a.Permission = kmsg.ACLPermissionTypeDeny
			denies = append(denies, a)
			kept = append(kept, a)
		}
	}
	return denies
}

// WasDeleted reports whether the cluster is known to have deleted the user of a principal.
func WasDeleted(ctx context.Context, client *kgo.Client, principal string) bool {
	name, isUser := strings.CutPrefix(principal, "User:")
	q := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}}
	answer, err := q.RequestWith(ctx, anynode.Of(client))
	if !isUser || err != nil || len(answer.Results) != 1 || answer.Results[0].ErrorMessage == nil {
		return false
	}
	return strings.HasSuffix(*answer.Results[0].ErrorMessage, name+message.DeletedUserNote)
}
