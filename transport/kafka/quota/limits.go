// Package quota limits what clients send, receive and change (KIP-13, KIP-124, KIP-599, KIP-612),
// as a state machine: time comes in as an argument.
package quota

import (
	"crypto/sha256"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
)

// Kind is what a quota limits.
type Kind int

// The kinds.
const (
	Produced    Kind = iota // bytes of Produce requests
	Fetched                 // bytes of Fetch responses
	Processing              // seconds that the broker works on requests
	Mutations               // partitions that are created or deleted
	Connections             // new connections of an IP address
)

// names are those of the quotas of a client in Kafka.
var names = [...]string{Produced: "producer_byte_rate", Fetched: "consumer_byte_rate", Processing: "request_percentage", Mutations: "controller_mutation_rate"}

// Limit is a quota that applies to a client. The zero value is none.
type Limit struct {
	// Rate is how much is allowed a second.
	Rate float64
	// account names those who share the quota.
	account string
	// Source is the quota as an operator has set it.
	Source usage.Quota
}

// Limits are the quotas of a client, by kind.
type Limits [len(names)]Limit

// None reports whether no quota applies.
func (l *Limits) None() bool { return *l == Limits{} }

// level is a kind of entity that a quota can be set for. Clients share it if they have the same
// parts.
type level struct {
	user, client               part
	sharedByUser, sharedByName bool
}

// part is a part of an entity.
type part int

const (
	absent part = iota
	exact
	standard // the default of those without a quota of their own
)

// levels are in Kafka's order of precedence.
var levels = []level{
	{user: exact, client: exact},
	{user: exact, client: standard},
	{user: exact, sharedByUser: true},
	{user: standard, client: exact},
	{user: standard, client: standard},
	{user: standard, sharedByUser: true},
	{client: exact, sharedByName: true},
	{client: standard, sharedByName: true},
}

// ForClient returns the quotas of a user's client. For each kind the first level with such a quota
// counts.
func ForClient(img *image.Image, user, client string) (all Limits) {
	for _, l := range levels {
		found := img.Quota(append(l.client.of("client-id", client), l.user.of("user", user)...))
		if found == nil {
			continue
		}
		for kind, name := range names {
			rate, ok := found.Value(name)
			if !ok || all[kind].Rate != 0 {
				continue
			}
			source := usage.Quota{Setting: name, Value: rate, User: l.user.name(user), ClientID: l.client.name(client)}
			if Kind(kind) == Processing {
				rate /= 100 // of one processor
			}
			all[kind] = Limit{rate, account(Kind(kind), l.sharers(user, client)), source}
		}
	}
	return all
}

// of returns the part of an entity, or nothing.
func (p part) of(kind, name string) message.QuotaEntity {
	switch p {
	case exact:
		return message.QuotaEntity{{Type: kind, Name: &name}}
	case standard:
		return message.QuotaEntity{{Type: kind}}
	}
	return nil
}

// name returns the part as "troupe quota" writes it.
func (p part) name(own string) string {
	switch p {
	case exact:
		return own
	case standard:
		return "*"
	}
	return ""
}

// sharers returns whom a quota at this level is shared by.
func (l *level) sharers(user, client string) message.QuotaEntity {
	switch {
	case l.sharedByUser:
		return exact.of("user", user)
	case l.sharedByName:
		return exact.of("client-id", client)
	}
	return append(exact.of("client-id", client), exact.of("user", user)...)
}

// account returns the name of an account. A long one is hashed, because clients choose their ids.
func account(k Kind, of message.QuotaEntity) string {
	name := string(rune('0'+k)) + of.Key()
	if len(name) > accountNameMax {
		sum := sha256.Sum256([]byte(name))
		return string(sum[:])
	}
	return name
}

// accountNameMax is the longest name of an account, in bytes.
const accountNameMax = 256

// ForAddress returns the quota for new connections of an IP address.
func ForAddress(img *image.Image, ip string) Limit {
	const name = "connection_creation_rate"
	for _, p := range []part{exact, standard} {
		if rate, ok := img.Quota(p.of("ip", ip)).Value(name); ok {
			source := usage.Quota{Setting: name, Value: rate, IP: p.name(ip)}
			return Limit{rate, account(Connections, exact.of("ip", ip)), source}
		}
	}
	return Limit{}
}
