package manifest

import (
	"math"
	"net/netip"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/security"
)

func (r *reader) quota(v value) {
	keys := []string{"user", "clientId", "ip"}
	for _, l := range security.Limits {
		keys = append(keys, l.Name, l.Key)
	}
	o := v.object(keys...)
	q := security.Quota{Limits: map[string]float64{}, Entity: security.Entity{
		User: userName(o.get("user")), ClientID: o.get("clientId").name(), IP: o.get("ip").name()}}
	if address, err := netip.ParseAddr(q.IP); err == nil && !o.get("ip").isExact() {
		q.IP = address.Unmap().String() // connections find their quota by this form
	}
	for _, l := range security.Limits {
		if o.get(l.Name).isSet() || o.get(l.Key).isSet() {
			q.Limits[l.Key] = limitOf(o.oneOf(l.Name, l.Key), l)
		}
	}
	if err := q.Check(q.Limits); err != nil && !o.isFaulty {
		o.fail("%v", err)
	}
	r.addQuota(o.place(), q)
}

func limitOf(v value, l security.Limit) float64 {
	typed := wholeNumber(v.name())
	// Kafka's key takes all that a cluster may have stored.
	if n, err := strconv.ParseFloat(typed, 64); err == nil && v.key == l.Key && n > 0 && n <= math.MaxFloat64 {
		return n
	}
	n, err := l.Parse(typed)
	if err != nil && typed != "" {
		v.fail("%v", err)
	}
	return n
}

func (r *reader) addQuota(at Place, q security.Quota) {
	var parts []string
	for _, part := range entityParts(q.Entity) {
		if part.name != "" {
			parts = append(parts, part.kind+" "+strconv.Quote(part.name))
		}
	}
	r.declare(at, "quota of", strings.Join(parts, " and "))
	r.result.Quotas = append(r.result.Quotas, Quota{at, q})
}

func entityParts(e security.Entity) []resourceName {
	return []resourceName{{"user", e.User}, {"clientId", e.ClientID}, {"ip", e.IP}}
}
