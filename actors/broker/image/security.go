package image

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/sorted"
)

// ClientQuota has the quotas of one entity (KIP-546). It never changes once an image contains it.
type ClientQuota struct {
	Entity message.QuotaEntity
	// Values are by name, such as "producer_byte_rate".
	Values map[string]float64
}

// ACLs returns all rules of access control, ordered by type, pattern and name of their resources.
func (i *Image) ACLs() iter.Seq[*message.ACL] {
	return func(yield func(*message.ACL) bool) {
		i.acls.Ascend("", func(_ string, a *message.ACL) bool { return yield(a) })
	}
}

// ACLVersion identifies the rules and blocks of an image, without keeping the image in memory.
type ACLVersion struct {
	rules  sorted.Map[*message.ACL]
	blocks blocks
}

// ACLVersion returns equal versions for two images if no rule or block has changed between them.
func (i *Image) ACLVersion() ACLVersion { return ACLVersion{i.acls, i.blocks} }

// ACLCount returns the number of rules.
func (i *Image) ACLCount() int { return i.acls.Len() }

// HasACL reports whether exactly this rule exists.
func (i *Image) HasACL(a *message.ACL) bool {
	_, ok := i.acls.Get(aclKey(a))
	return ok
}

// ACLsFor returns the rules that apply to a resource. The cost depends on their number, not on that
// of all rules.
func (i *Image) ACLsFor(kind kmsg.ACLResourceType, name string) iter.Seq[*message.ACL] {
	return func(yield func(*message.ACL) bool) {
		if name != "*" && !i.scanACLs(kind, kmsg.ACLResourcePatternTypeLiteral, "*", yield) {
			return
		}
		if !i.scanACLs(kind, kmsg.ACLResourcePatternTypeLiteral, name, yield) {
			return
		}
		for prefix, ok := i.longestPrefix(kind, name); ok; prefix, ok = i.longestPrefix(kind, prefix[:len(prefix)-1]) {
			if !i.scanACLs(kind, kmsg.ACLResourcePatternTypePrefixed, prefix, yield) || prefix == "" {
				return
			}
		}
	}
}

// scanACLs yields the rules with exactly this pattern. It returns false if yield has.
func (i *Image) scanACLs(kind kmsg.ACLResourceType, pattern kmsg.ACLResourcePatternType, name string, yield func(*message.ACL) bool) bool {
	goOn := true
	i.acls.Ascend(patternKey(kind, pattern, name), func(_ string, a *message.ACL) bool {
		if a.ResourceType != kind || a.Pattern != pattern || a.Name != name {
			return false
		}
		goOn = yield(a)
		return goOn
	})
	return goOn
}

// longestPrefix returns the longest prefix of name that is the pattern of a rule.
//
// The greatest pattern that is not above name is either a prefix of it, or has a first byte that
// differs. No prefix of name beyond that byte is a pattern, since it would be greater.
func (i *Image) longestPrefix(kind kmsg.ACLResourceType, name string) (string, bool) {
	// A client's name can have a zero byte, which would sort it among the keys of one pattern. No
	// pattern has one, so the rest of the name matches none.
	name, _, _ = strings.Cut(name, "\x00")
	for {
		// In a key a zero byte follows the name, so this pivot is above all keys with the name.
		pivot := string([]byte{byte(kind), byte(kmsg.ACLResourcePatternTypePrefixed)}) + name + "\x01"
		found, _ := i.acls.Floor(pivot)
		if found == nil || found.ResourceType != kind || found.Pattern != kmsg.ACLResourcePatternTypePrefixed {
			return "", false
		}
		if strings.HasPrefix(name, found.Name) {
			return found.Name, true
		}
		name = commonPrefix(name, found.Name)
	}
}

func commonPrefix(a, b string) string {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// patternKey is the beginning of the keys of a resource pattern's rules.
func patternKey(kind kmsg.ACLResourceType, pattern kmsg.ACLResourcePatternType, name string) string {
	return string([]byte{byte(kind), byte(pattern)}) + name + "\x00"
}

// aclKey distinguishes a rule from all others: their texts have no zero bytes.
func aclKey(a *message.ACL) string {
	return patternKey(a.ResourceType, a.Pattern, a.Name) + a.Principal + "\x00" + a.Host + "\x00" + string([]byte{byte(a.Operation), byte(a.Permission)})
}

// Credential returns a user's credential, nil if there is none.
func (i *Image) Credential(user string, mechanism message.SCRAMMechanism) *message.SCRAMCredential {
	c, _ := i.credentials.Get(scramKey(user, mechanism))
	return c
}

// Credentials returns all credentials, ordered by user.
func (i *Image) Credentials() iter.Seq[*message.SCRAMCredential] {
	return func(yield func(*message.SCRAMCredential) bool) {
		i.credentials.Ascend("", func(_ string, c *message.SCRAMCredential) bool { return yield(c) })
	}
}

// scramKey orders credentials by user. A user's name has no zero byte.
func scramKey(user string, mechanism message.SCRAMMechanism) string {
	return user + "\x00" + string([]byte{byte(mechanism)})
}

// CredentialCount returns the number of credentials.
func (i *Image) CredentialCount() int { return i.credentials.Len() }

// SameQuotas reports whether another image, which may be nil, has exactly the same quotas because
// none has changed since.
func (i *Image) SameQuotas(other *Image) bool { return other != nil && i.quotas == other.quotas }

// QuotaCount returns the number of entities with quotas.
func (i *Image) QuotaCount() int { return i.quotas.Len() }

// Value returns a quota by its name. Nobody's quotas, nil, have none.
func (q *ClientQuota) Value(name string) (value float64, ok bool) {
	if q == nil {
		return 0, false
	}
	value, ok = q.Values[name]
	return value, ok
}

// Quota returns the quotas of exactly this entity, nil if it has none.
func (i *Image) Quota(e message.QuotaEntity) *ClientQuota {
	q, _ := i.quotas.Get(e.Key())
	return q
}

// Quotas returns all client quotas.
func (i *Image) Quotas() iter.Seq[*ClientQuota] {
	return func(yield func(*ClientQuota) bool) {
		i.quotas.Ascend("", func(_ string, q *ClientQuota) bool { return yield(q) })
	}
}

func (d *Draft) setACL(r *message.ACLRecord) {
	unshare(&d.image.acls, &d.copied.acls)
	d.indexACL(r)
	if r.Gone {
		d.image.acls.Delete(aclKey(&r.ACL))
		return
	}
	d.image.acls.Set(aclKey(&r.ACL), &r.ACL)
}

func (d *Draft) setCredential(r *message.SCRAMRecord) {
	unshare(&d.image.credentials, &d.copied.credentials)
	if r.Gone {
		d.image.credentials.Delete(scramKey(r.User, r.Mechanism))
		return
	}
	d.image.credentials.Set(scramKey(r.User, r.Mechanism), &r.SCRAMCredential)
}

func (d *Draft) setQuota(r *message.QuotaRecord) {
	unshare(&d.image.quotas, &d.copied.quotas)
	next := &ClientQuota{Entity: r.Entity, Values: map[string]float64{}}
	if before := d.image.Quota(r.Entity); before != nil {
		maps.Copy(next.Values, before.Values)
	}
	if r.Remove {
		delete(next.Values, r.Key)
	} else {
		next.Values[r.Key] = r.Value
	}
	if len(next.Values) == 0 {
		d.image.quotas.Delete(r.Entity.Key())
		return
	}
	d.image.quotas.Set(r.Entity.Key(), next)
}

// securityRecords appends the records of ACLs, credentials, quotas, tokens and blocks.
func (i *Image) securityRecords(to []message.MetadataRecord) []message.MetadataRecord {
	for a := range i.ACLs() {
		to = append(to, &message.ACLRecord{ACL: *a})
	}
	for c := range i.Credentials() {
		to = append(to, &message.SCRAMRecord{SCRAMCredential: *c})
	}
	for q := range i.Quotas() {
		for _, name := range slices.Sorted(maps.Keys(q.Values)) {
			to = append(to, &message.QuotaRecord{Entity: q.Entity, QuotaOp: message.QuotaOp{Key: name, Value: q.Values[name]}})
		}
	}
	for t := range i.DelegationTokens() {
		to = append(to, &message.DelegationTokenRecord{DelegationToken: *t})
	}
	return i.blockRecords(to)
}
