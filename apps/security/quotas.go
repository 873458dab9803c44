package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/anynode"
)

// Default stands in an [Entity] for each one that has no quota of its own.
const Default = "*"

// literalDefault stands for a name that is really "*". Other tools can give it a quota.
const literalDefault = `\*`

// Entity is whom a quota limits: a user, a client id, both, or an address.
type Entity struct {
	User     string `json:"user,omitempty"`
	ClientID string `json:"client_id,omitempty"`
	IP       string `json:"ip,omitempty"`
}

// Quota has the limits of an entity, by their keys.
type Quota struct {
	Entity
	Limits map[string]float64 `json:"limits"`
}

func (e *Entity) parts() map[string]*string {
	return map[string]*string{"user": &e.User, "client-id": &e.ClientID, "ip": &e.IP}
}

// Has reports whether a kind of quota applies to the entity.
func (e Entity) Has(l Limit) bool { return (e.IP != "") == (l.Key == connectionsKey) }

// Check refuses an entity that cannot have these limits.
func (e Entity) Check(set map[string]float64) error {
	_, notAddress := netip.ParseAddr(e.IP)
	switch {
	case e == Entity{}:
		return errors.New("a quota is for a user, a client id, both, or an IP address: name one, or write * for each")
	case e.IP != "" && e.User+e.ClientID != "":
		return errors.New("a quota for an IP address has no user and no client id")
	case e.IP != "" && e.IP != Default && notAddress != nil:
		return fmt.Errorf("%.60q is no IP address", e.IP)
	}
	for _, l := range Limits {
		if _, given := set[l.Key]; given && !e.Has(l) {
			return errors.New("connections are limited for IP addresses, and all else for users and client ids")
		}
	}
	return nil
}

// ListQuotas returns all quotas by entity.
func ListQuotas(ctx context.Context, client *kgo.Client) ([]Quota, error) {
	answer, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, anynode.Of(client))
	if err != nil {
		return nil, err
	}
	quotas := []Quota{}
	for _, entry := range answer.Entries {
		q := Quota{Limits: map[string]float64{}}
		for _, part := range entry.Entity {
			q.setPart(part.Type, part.Name)
		}
		for _, v := range entry.Values {
			q.Limits[v.Key] = v.Value
		}
		quotas = append(quotas, q)
	}
	sortQuotas(quotas)
	return quotas, responseError(answer.ErrorCode, answer.ErrorMessage)
}

// setPart takes a part of Kafka's entity.
func (e *Entity) setPart(kind string, name *string) {
	switch part := e.parts()[kind]; {
	case part == nil:
	case name == nil:
		*part = Default
	case *name == Default:
		*part = literalDefault
	default:
		*part = *name
	}
}

func sortQuotas(quotas []Quota) {
	slices.SortFunc(quotas, func(a, b Quota) int {
		return cmp.Or(cmp.Compare(a.IP, b.IP), cmp.Compare(a.User, b.User), cmp.Compare(a.ClientID, b.ClientID))
	})
}

// AlterQuota sets and removes limits of an entity, by their keys.
func AlterQuota(ctx context.Context, client *kgo.Client, e Entity, set map[string]float64, remove []string) error {
	return sendQuota(ctx, client, quotaRequest(e, set, remove))
}

// ValidateQuota is [AlterQuota] without the change.
func ValidateQuota(ctx context.Context, client *kgo.Client, e Entity, set map[string]float64, remove []string) error {
	q := quotaRequest(e, set, remove)
	q.ValidateOnly = true
	return sendQuota(ctx, client, q)
}

func quotaRequest(e Entity, set map[string]float64, remove []string) *kmsg.AlterClientQuotasRequest {
	var entry kmsg.AlterClientQuotasRequestEntry
	parts := e.parts()
	for _, kind := range slices.Sorted(maps.Keys(parts)) {
		name := parts[kind]
		switch *name {
		case "":
			continue
		case Default:
			name = nil
		case literalDefault:
			name = new(Default)
		}
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
	}
	for key, value := range set {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: value})
	}
	for _, key := range remove {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
	}
	q := kmsg.NewPtrAlterClientQuotasRequest()
	q.Entries = append(q.Entries, entry)
	return q
}

func sendQuota(ctx context.Context, client *kgo.Client, q *kmsg.AlterClientQuotasRequest) error {
	answer, err := q.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(answer.Entries) == 0 {
		return errors.New("the broker has not answered for the quota")
	}
	return responseError(answer.Entries[0].ErrorCode, answer.Entries[0].ErrorMessage)
}
