package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/tlsconfig"
)

// The names that are refused here are legal, but far more likely a slip than a client's name.

// checkACLSpelling refuses a rule that is most likely meant for another user or resource.
func (n newRules) checkACLSpelling(a *message.ACL) error {
	isNamedByClient := a.ResourceType == kmsg.ACLResourceTypeGroup ||
		a.ResourceType == kmsg.ACLResourceTypeTransactionalId
	if prefix, hasStar := strings.CutSuffix(a.Name, "*"); isNamedByClient && hasStar && prefix != "" {
		return fmt.Errorf("a rule has no wildcards, and %q would be one name: write '%s' --prefix", a.Name, prefix)
	}
	switch user, isUser := strings.CutPrefix(a.Principal, message.UserPrefix); {
	case !isUser || user == "*":
		return nil
	case a.Permission == kmsg.ACLPermissionTypeDeny:
		return cmp.Or(n.checkUserSpelling(user), n.checkIsID(user))
	default:
		return n.checkUserSpelling(user)
	}
}

// checkQuotaSpelling refuses an entity that is most likely meant for other clients.
func (n newRules) checkQuotaSpelling(e message.QuotaEntity) (err error) {
	for _, part := range e {
		switch {
		case part.Name == nil || part.Type == "ip" || (part.Type == "user" && n.logins.HasUser(*part.Name)):
		case *part.Name == "<default>":
			return fmt.Errorf("%q would be a name: write '*', or --entity-default in Kafka's tools", *part.Name)
		case part.Type == "user":
			err = cmp.Or(err, n.checkUserSpelling(*part.Name), n.checkIsID(*part.Name))
		case strings.HasSuffix(*part.Name, "*"):
			return fmt.Errorf("a quota has no wildcards, and %q would be one client ID: "+
				"set one for each, or the default for all", *part.Name)
		}
	}
	return err
}

// checkUserSpelling passes the name of any user who has a password or has logged in.
func (n newRules) checkUserSpelling(user string) error {
	if kind, name, _ := strings.Cut(user, ":"); strings.EqualFold(kind, "user") && name != "" && !n.knows(user) {
		return fmt.Errorf("no user has the name %q: write %s", user, name)
	}
	parts, isName := tlsconfig.ParseName(user)
	if !isName || n.knows(user) {
		return nil
	}
	right := strings.Join(parts, ",")
	slices.Reverse(parts)
	if reversed := strings.Join(parts, ","); n.knows(reversed) {
		return fmt.Errorf("the certificate with this subject logs in as %q: write that", reversed)
	}
	// Mapping rules can give any name, and a directory's names in tokens are often in lower case.
	if right == user || n.isSet("ssl.principal.mapping.rules") ||
		(strings.EqualFold(right, user) && n.isSet("sasl.oauthbearer.jwks.endpoint.url")) {
		return nil
	}
	return fmt.Errorf("no certificate logs in as %q: write %q", user, right)
}

// checkIsID refuses a user that is only known as the readable name of another principal. With
// mapping rules, it can also be a certificate's user who has not logged in at this node.
func (n newRules) checkIsID(user string) error {
	principal := n.byReadableName()[strings.ToLower(user)]
	if principal == "" || n.knows(user) || n.isSet("ssl.principal.mapping.rules") {
		return nil
	}
	return fmt.Errorf("%s is the readable name of %s, and rules go by the ID: write that, "+
		"or end all access with 'troupe user block'", user, principal)
}

// principalsByName maps each readable name, in lower case, to a principal that has it.
func principalsByName(img *image.Image) map[string]string {
	all := map[string]string{}
	for p := range img.People() {
		for _, name := range p.Names {
			all[strings.ToLower(name)] = p.Principal
		}
	}
	return all
}

// knows reports whether a user has a password, or has logged in with exactly this name.
func (n newRules) knows(user string) bool {
	principal := message.UserPrefix + user
	return n.logins.HasUser(user) || n.r.Image.NameOf(principal) != "" ||
		len(n.r.conn.opts.Audit.Roster().Covered(&message.Block{Name: principal})) > 0
}

// isSet reports whether this node or one of its listeners has a setting of its own.
func (n newRules) isSet(name string) bool {
	static := n.r.Layers().Static
	return slices.ContainsFunc(static.Names(), func(given string) bool {
		value, _ := static.Get(given)
		return strings.HasSuffix(given, name) && value != "" && value != "DEFAULT"
	})
}
