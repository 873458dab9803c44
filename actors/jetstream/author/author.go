// Package author ties a schedule to the client that has published it. With access control, the
// schedule's message has a header that names that client, and each run needs the client's rights.
// A schedule without the header runs unchecked.
package author

import (
	"net/netip"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
)

// Header names the author of a schedule. The messages that a schedule publishes lack all headers
// that begin with Nats-Schedule, and so this one.
const Header = "Nats-Schedule-Author"

// Encode returns the header's value for a client, such as "User:anna?host=192.0.2.7&stored=true".
func Encode(img *image.Image, who access.Client) string {
	details := url.Values{"group": who.Groups.Encode()}
	if who.Address.IsValid() {
		details.Set("host", who.Address.String())
	}
	if img.User(strings.TrimPrefix(who.Principal, "User:")).Exists {
		details.Set("stored", "true")
	}
	return url.PathEscape(who.Principal) + "?" + details.Encode()
}

// Required returns the shortest value of the header that decides as Encode's does now. It is the
// principal alone, unless groups, the address or an earlier deletion of the name matter.
func Required(policy *access.Policy, img *image.Image, who access.Client) string {
	isPlain := !policy.NeedsGroups(img, who.Groups) && !isDeleted(img, who.Principal)
	for rule := range img.ACLsAbout(who.Principal) {
		isPlain = isPlain && (rule.Host == "*" || (rule.Principal != who.Principal && rule.Principal != "User:*"))
	}
	if isPlain {
		return url.PathEscape(who.Principal)
	}
	return Encode(img, who)
}

func isDeleted(img *image.Image, principal string) bool {
	name := strings.TrimPrefix(principal, "User:")
	return img.WasDeleted(name) && !img.User(name).Exists
}

// Checker decides on the runs of schedules.
type Checker struct {
	// Policy is nil without access control.
	Policy *access.Policy
}

// Schedule is what a run does. Source is empty if it copies no other message.
type Schedule struct {
	// Author is the value of Header.
	Author                string
	Topic, Target, Source string
}

// MayRun reports whether the author could publish the schedule now. A deleted user could not, even
// if rules for all users would allow it.
func (c Checker) MayRun(img *image.Image, s Schedule) bool {
	if s.Author == "" {
		return true
	}
	// A malformed value stands for a user without a name, address or groups.
	name, query, hasDetails := strings.Cut(s.Author, "?")
	principal, _ := url.PathUnescape(name)
	details, _ := url.ParseQuery(query)
	address, _ := netip.ParseAddr(details.Get("host"))
	isGone := details.Has("stored") && !img.User(strings.TrimPrefix(principal, "User:")).Exists
	if c.Policy != nil && (isGone || (!hasDetails && isDeleted(img, principal))) {
		return false
	}
	who := access.Client{Principal: principal, Address: address, Groups: access.NewGroups(details["group"])}
	return s.allows(c.Policy, img, who, kmsg.ACLOperationWrite, s.Target) &&
		(s.Source == "" || s.allows(c.Policy, img, who, kmsg.ACLOperationRead, s.Source))
}

// allows decides on an operation on one subject of the schedule's stream.
func (s Schedule) allows(policy *access.Policy, img *image.Image, who access.Client, op kmsg.ACLOperation,
	subject string,
) bool {
	d := policy.Decide(img, who, access.Action{Operation: op, Type: kmsg.ACLResourceTypeTopic, Name: s.Topic})
	if !d.Allowed || d.Reason == access.BySuperUser || d.Reason == access.NotConfigured {
		return d.Allowed
	}
	for rule := range img.ACLsFor(kmsg.ACLResourceTypeTopic, subject) {
		if rule.Permission == kmsg.ACLPermissionTypeDeny && config.NamesSubjects(rule) && who.Concerns(rule, op) {
			return false
		}
	}
	return true
}
