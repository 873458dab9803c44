package metadata

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// Limits of what administrators can store, so that no mistake fills the metadata of every node.
const (
	aclsMax        = 100_000
	credentialsMax = 100_000
	quotasMax      = 100_000
	// securityNameMax is the longest name, in bytes.
	securityNameMax = 1 << 10
)

// twoPhaseCommit is Kafka's last operation (KIP-939).
const twoPhaseCommit kmsg.ACLOperation = 15

// createACLs adds rules, each on its own (S123).
func (t *task) createACLs(m *message.CreateACLs) *message.Results {
	answer := &message.Results{Problems: make([]message.Problem, len(m.ACLs))}
	for i := range m.ACLs {
		a := &m.ACLs[i]
		p := checkACL(a)
		exists := t.image().HasACL(a)
		if p.Code == message.OK && !exists && t.image().ACLCount() >= aclsMax {
			p = refuse(message.InvalidRequest, "There are %d ACLs already, which is the limit.", aclsMax)
		}
		if p.Code == message.OK && !exists {
			t.apply(&message.ACLRecord{ACL: *a})
		}
		answer.Problems[i] = p
	}
	return answer
}

// checkACL refuses rules that Kafka refuses, with Kafka's messages.
func checkACL(a *message.ACL) message.Problem {
	switch {
	case a.ResourceType <= kmsg.ACLResourceTypeAny || a.ResourceType > kmsg.ACLResourceTypeUser:
		return refuse(message.InvalidRequest, "Invalid resourceType %s", enumName(a.ResourceType))
	case a.Pattern != kmsg.ACLResourcePatternTypeLiteral && a.Pattern != kmsg.ACLResourcePatternTypePrefixed:
		return refuse(message.InvalidRequest, "Invalid patternType %s", enumName(a.Pattern))
	case a.Operation <= kmsg.ACLOperationAny || a.Operation > twoPhaseCommit:
		return refuse(message.InvalidRequest, "Invalid operation %s", enumName(a.Operation))
	case a.Permission != kmsg.ACLPermissionTypeAllow && a.Permission != kmsg.ACLPermissionTypeDeny:
		return refuse(message.InvalidRequest, "Invalid permissionType %s", enumName(a.Permission))
	case a.Name == "":
		return refuse(message.InvalidRequest, "Resource name should not be empty")
	case a.ResourceType == kmsg.ACLResourceTypeCluster && a.Name != message.ClusterResource:
		return refuse(message.InvalidRequest, "The only valid name for the CLUSTER resource is %s", message.ClusterResource)
	case !strings.Contains(a.Principal, ":"):
		return refuse(message.InvalidRequest, "Could not parse principal from `%s` (no colon is present separating the principal type from the principal name)", a.Principal)
	}
	for _, text := range []string{a.Name, a.Principal, a.Host} {
		if len(text) > securityNameMax || strings.ContainsRune(text, 0) {
			return refuse(message.InvalidRequest, "The name, principal and host of an ACL have at most %d bytes, and no zero byte.", securityNameMax)
		}
	}
	return message.Problem{}
}

// enumName returns Kafka's name for a number, which it has for unknown ones, too.
func enumName(v fmt.Stringer) string { return strings.ToUpper(v.String()) }

// deleteACLs removes the rules that filters select, each filter on its own.
func (t *task) deleteACLs(m *message.DeleteACLs) *message.ACLsDeleted {
	answer := &message.ACLsDeleted{Results: make([]message.DeletedACLs, len(m.Filters))}
	for i := range m.Filters {
		f, result := &m.Filters[i], &answer.Results[i]
		result.Problem = checkACLFilter(f)
		if result.Code != message.OK {
			continue
		}
		var records []message.MetadataRecord
		for _, a := range t.image().MatchingACLs(f) {
			result.ACLs = append(result.ACLs, *a)
			records = append(records, &message.ACLRecord{ACL: *a, Gone: true})
		}
		t.apply(records...)
	}
	return answer
}

func checkACLFilter(f *message.ACLFilter) message.Problem {
	switch {
	case f.ResourceType <= 0 || f.ResourceType > kmsg.ACLResourceTypeUser || f.Pattern <= 0 || f.Pattern > kmsg.ACLResourcePatternTypePrefixed:
		return refuse(message.InvalidRequest, "Unknown patternFilter.")
	case f.Operation <= 0 || f.Operation > twoPhaseCommit || f.Permission <= 0 || f.Permission > kmsg.ACLPermissionTypeAllow:
		return refuse(message.InvalidRequest, "Unknown entryFilter.")
	}
	return message.Problem{}
}

// The range of iterations of a credential (KIP-554).
const (
	iterationsMin = 4096
	iterationsMax = 16384
)

// alterSCRAMCredentials deletes and sets credentials, each on its own. A user may have only one
// change in a request (S112).
func (t *task) alterSCRAMCredentials(m *message.AlterSCRAMCredentials) *message.Results {
	if m.By.Revoked(t.image()) {
		return refusalOf(m, message.Problem{Code: message.ClusterAuthorizationFailed, Message: message.RevokedLogin}).(*message.Results)
	}
	answer := &message.Results{Problems: make([]message.Problem, 0, len(m.Deletions)+len(m.Upsertions))}
	count := map[string]int{}
	for _, u := range m.Deletions {
		count[u.User]++
	}
	for i := range m.Upsertions {
		count[m.Upsertions[i].User]++
	}
	for _, u := range m.Deletions {
		p := checkSCRAMUser(u, count[u.User])
		if p.Code == message.OK {
			p = t.deleteCredential(u)
		}
		answer.Problems = append(answer.Problems, p)
	}
	for i := range m.Upsertions {
		c := &m.Upsertions[i]
		p := checkSCRAMUser(c.Key(), count[c.User])
		switch {
		case p.Code != message.OK:
		case c.Iterations < iterationsMin:
			p = refuse(message.UnacceptableCredential, "Too few iterations")
		case c.Iterations > iterationsMax:
			p = refuse(message.UnacceptableCredential, "Too many iterations")
		case len(c.Salt) > securityNameMax:
			p = refuse(message.UnacceptableCredential, "A salt has at most %d bytes.", securityNameMax)
		case c.StoredKey == "" || c.ServerKey == "":
			p = refuse(message.UnacceptableCredential, "The salted password is missing.")
		case t.image().CredentialCount() >= credentialsMax && t.image().Credential(c.User, c.Mechanism) == nil:
			p = refuse(message.UnacceptableCredential, "There are %d credentials already, which is the limit.", credentialsMax)
		default:
			t.applyCredential(&message.SCRAMRecord{SCRAMCredential: *c})
		}
		answer.Problems = append(answer.Problems, p)
	}
	return answer
}

// deleteCredential deletes a credential. For a name without any, it ends the delegation tokens.
func (t *task) deleteCredential(u message.SCRAMUser) message.Problem {
	exists := t.image().Credential(u.User, u.Mechanism) != nil
	if exists {
		gone := message.SCRAMCredential{User: u.User, Mechanism: u.Mechanism}
		t.applyCredential(&message.SCRAMRecord{SCRAMCredential: gone, Gone: true})
	}
	hadTokens := t.removeTokensOf(u.User)
	if !exists && !hadTokens {
		return refuse(message.ResourceNotFound, "Attempt to delete a user credential that does not exist")
	}
	return message.Problem{}
}

func checkSCRAMUser(u message.SCRAMUser, count int) message.Problem {
	switch {
	case count > 1:
		return refuse(message.DuplicateResource, "A user credential cannot be altered twice in the same request")
	case u.User == "":
		return refuse(message.UnacceptableCredential, "Username must not be empty")
	case len(u.User) > securityNameMax || strings.ContainsRune(u.User, 0):
		return refuse(message.UnacceptableCredential, "A user's name has at most %d bytes, and no zero byte.", securityNameMax)
	case u.Mechanism != message.SCRAMSHA256 && u.Mechanism != message.SCRAMSHA512:
		return refuse(message.UnsupportedSASLMechanism, "Unknown SCRAM mechanism")
	}
	return message.Problem{}
}

// quotaNames lists the quotas by what they can be set for (S113).
var quotaNames = map[string][]string{
	"user":      clientQuotaNames,
	"client-id": clientQuotaNames,
	"ip":        {"connection_creation_rate"},
}

var clientQuotaNames = []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}

// wholeQuotas have no fractions.
var wholeQuotas = []string{"producer_byte_rate", "consumer_byte_rate", "connection_creation_rate"}

// alterClientQuotas sets and removes quotas, each entity on its own (KIP-546).
func (t *task) alterClientQuotas(m *message.AlterClientQuotas) *message.Results {
	answer := &message.Results{Problems: make([]message.Problem, len(m.Entries))}
	for i := range m.Entries {
		answer.Problems[i] = t.attempt(!m.ValidateOnly, func(t *task) message.Problem { return t.alterQuota(&m.Entries[i]) })
	}
	return answer
}

func (t *task) alterQuota(e *message.AlterQuotaEntry) message.Problem {
	if p := checkQuotaEntity(e.Entity); p.Code != message.OK {
		return p
	}
	before := t.image().Quota(e.Entity)
	if before == nil && t.image().QuotaCount() >= quotasMax {
		return refuse(message.InvalidRequest, "There are %d entities with quotas already, which is the limit.", quotasMax)
	}
	for i, op := range e.Ops {
		names := quotaNames[e.Entity[len(e.Entity)-1].Type]
		switch {
		case slices.ContainsFunc(e.Ops[:i], func(o message.QuotaOp) bool { return o.Key == op.Key }):
			return refuse(message.InvalidRequest, "Duplicate quota key %s", op.Key)
		case !slices.Contains(names, op.Key):
			return refuse(message.InvalidRequest, "Invalid configuration key %s", op.Key)
		case !op.Remove && !(op.Value > 0):
			return refuse(message.InvalidRequest, "Quota %s must be greater than 0", op.Key)
		case !op.Remove && !(op.Value <= 1<<62):
			return refuse(message.InvalidRequest, "Proposed value for %s is too large for a LONG.", op.Key)
		case !op.Remove && slices.Contains(wholeQuotas, op.Key) && op.Value != math.Trunc(op.Value):
			return refuse(message.InvalidRequest, "%s cannot be a fractional value.", op.Key)
		}
		if _, set := before.Value(op.Key); set || !op.Remove {
			t.collect(&message.QuotaRecord{Entity: e.Entity, QuotaOp: op})
		}
	}
	return message.Problem{}
}

func isAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}

// checkQuotaEntity accepts a user, a client id, both, or an IP address.
func checkQuotaEntity(e message.QuotaEntity) message.Problem {
	if len(e) == 0 {
		return refuse(message.InvalidRequest, "Invalid empty client quota entity")
	}
	for i, part := range e {
		switch {
		case quotaNames[part.Type] == nil:
			return refuse(message.InvalidRequest, "Unhandled client quota entity type: %s", part.Type)
		case i > 0 && e[i-1].Type >= part.Type:
			return refuse(message.InvalidRequest, "Invalid client quota entity: a type must appear only once")
		case part.Type == "ip" && len(e) > 1:
			return refuse(message.InvalidRequest, "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId")
		case part.Name != nil && *part.Name == "":
			return refuse(message.InvalidRequest, "Empty %s not supported", part.Type)
		case part.Name != nil && len(*part.Name) > securityNameMax:
			return refuse(message.InvalidRequest, "The name of a quota's %s has at most %d bytes.", part.Type, securityNameMax)
		case part.Type == "ip" && part.Name != nil && !isAddress(*part.Name):
			return refuse(message.InvalidRequest, "%s is not a valid IP address.", *part.Name)
		}
	}
	return message.Problem{}
}
