package kafka

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Quotas of users, client ids and IP addresses (KIP-546, S113). throttle.go enforces them.
var (
	describeClientQuotas = api{key: 48, min: 0, max: 1, lease: servedWithoutLease,
		schema: "(s 1 s) 1", handle: decoded(onDescribeClientQuotas)}
	alterClientQuotas = api{key: 49, min: 0, max: 1, lease: changesMetadata,
		schema: "((s s) (s 8 1)) 1", handle: decoded(onAlterClientQuotas)}
)

func onDescribeClientQuotas(c stage.Context, r *Request, q *kmsg.DescribeClientQuotasRequest) {
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	p := refusal(r.checkCluster(c, kmsg.ACLOperationDescribeConfigs))
	if p.Code == message.OK {
		p = checkQuotaFilter(q.Components)
	}
	resp.ErrorMessage = stringOrNil(p.Message)
	resp.ErrorCode = int16(p.Code)
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	if p.Code == message.OK {
		for found := range quotaCandidates(r.Image, q) {
			if matchesQuotaFilter(found.Entity, q) {
				resp.Entries = append(resp.Entries, describeQuota(found))
			}
		}
	}
	r.Respond(c, resp)
}

// quotaCandidates returns the quotas that a filter may select. A strict filter with a name or the
// default in each part selects at most one.
func quotaCandidates(img *image.Image, q *kmsg.DescribeClientQuotasRequest) iter.Seq[*image.ClientQuota] {
	if !q.Strict {
		return img.Quotas()
	}
	var entity message.QuotaEntity
	for _, f := range q.Components {
		if f.MatchType == matchAny {
			return img.Quotas()
		}
		entity = append(entity, message.QuotaPart{Type: f.EntityType, Name: f.Match})
	}
	slices.SortFunc(entity, func(a, b message.QuotaPart) int { return cmp.Compare(a.Type, b.Type) })
	return func(yield func(*image.ClientQuota) bool) {
		if found := img.Quota(entity); found != nil {
			yield(found)
		}
	}
}

func describeQuota(q *image.ClientQuota) kmsg.DescribeClientQuotasResponseEntry {
	out := kmsg.NewDescribeClientQuotasResponseEntry()
	for _, part := range q.Entity {
		out.Entity = append(out.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
	}
	for _, name := range slices.Sorted(maps.Keys(q.Values)) {
		out.Values = append(out.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: name, Value: q.Values[name]})
	}
	return out
}

// Match types of a filter.
const (
	matchExact   = 0
	matchDefault = 1
	matchAny     = 2
)

// matchesQuotaFilter reports whether an entity has all parts that a filter names, and with Strict
// no others.
func matchesQuotaFilter(e message.QuotaEntity, q *kmsg.DescribeClientQuotasRequest) bool {
	for _, f := range q.Components {
		if !slices.ContainsFunc(e, func(p message.QuotaPart) bool {
			return p.Type == f.EntityType && (f.MatchType == matchAny || (p.Name == nil) == (f.Match == nil) && (p.Name == nil || *p.Name == *f.Match))
		}) {
			return false
		}
	}
	return !q.Strict || len(e) == len(q.Components)
}

// checkQuotaFilter refuses a filter that Kafka refuses, with Kafka's message.
func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) message.Problem {
	seen := map[string]bool{}
	for _, f := range components {
		if f.EntityType == "" {
			return message.Problem{Code: message.InvalidRequest, Message: "Invalid empty entity type."}
		}
		if seen[f.EntityType] {
			return message.Problem{Code: message.InvalidRequest, Message: "Entity type " + f.EntityType + " cannot appear more than once in the filter."}
		}
		if !slices.Contains(quotaEntities, f.EntityType) {
			return message.Problem{Code: message.UnsupportedVersion, Message: "Unsupported entity type " + f.EntityType}
		}
		seen[f.EntityType] = true
		if text := checkQuotaMatch(f); text != "" {
			return message.Problem{Code: message.InvalidRequest, Message: text}
		}
	}
	if seen["ip"] && len(seen) > 1 {
		return message.Problem{Code: message.InvalidRequest,
			Message: "Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component."}
	}
	return message.Problem{}
}

// quotaEntities are the entity types of quotas.
var quotaEntities = []string{"user", "client-id", "ip"}

func checkQuotaMatch(f kmsg.DescribeClientQuotasRequestComponent) string {
	switch {
	case f.MatchType == matchExact && f.Match == nil:
		return "Request specified MATCH_TYPE_EXACT, but set match string to null."
	case f.MatchType == matchDefault && f.Match != nil:
		return "Request specified MATCH_TYPE_DEFAULT, but also specified a match string."
	case f.MatchType == matchAny && f.Match != nil:
		return "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string."
	case f.MatchType < matchExact || f.MatchType > matchAny:
		return fmt.Sprintf("Unknown match type %d", f.MatchType)
	}
	return ""
}

func onAlterClientQuotas(c stage.Context, r *Request, q *kmsg.AlterClientQuotasRequest) {
	ask := &message.AlterClientQuotas{ValidateOnly: q.ValidateOnly}
	for _, e := range q.Entries {
		change := message.AlterQuotaEntry{Entity: quotaEntity(e.Entity)}
		for _, op := range e.Ops {
			change.Ops = append(change.Ops, message.QuotaOp{Key: op.Key, Value: op.Value, Remove: op.Remove})
		}
		ask.Entries = append(ask.Entries, change)
	}
	respond := func(c stage.Context, results *message.Results, p message.Problem) {
		resp := kmsg.NewPtrAlterClientQuotasResponse()
		resp.Entries = []kmsg.AlterClientQuotasResponseEntry{}
		all := problems(results, p, len(ask.Entries))
		for i, p := range all {
			out := kmsg.NewAlterClientQuotasResponseEntry()
			out.ErrorMessage = stringOrNil(p.Message)
			out.ErrorCode = int16(p.Code)
			out.Entity = []kmsg.AlterClientQuotasResponseEntryEntity{}
			for _, of := range ask.Entries[i].Entity {
				out.Entity = append(out.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: of.Type, Name: of.Name})
			}
			resp.Entries = append(resp.Entries, out)
		}
		r.awaitImage(c, func(img *image.Image) bool { return ask.ValidateOnly || haveQuotas(img, ask, all) }, func(c stage.Context) { r.Respond(c, resp) })
	}
	if refused := r.checkCluster(c, kmsg.ACLOperationAlterConfigs); refused != message.OK {
		respond(c, nil, refusal(refused))
		return
	}
	passed, s := screen(ask.Entries, newRulesOf(r, &q.UnknownTags).checkQuota)
	s.ask(c, r, &message.AlterClientQuotas{Entries: passed, ValidateOnly: ask.ValidateOnly}, respond)
}

// haveQuotas reports whether an image has the changes that were accepted. all has a problem for
// each entity.
func haveQuotas(img *image.Image, m *message.AlterClientQuotas, all []message.Problem) bool {
	for i, e := range m.Entries {
		for _, op := range e.Ops {
			value, set := img.Quota(e.Entity).Value(op.Key)
			if all[i].Code == message.OK && (set == op.Remove || set && value != op.Value) {
				return false
			}
		}
	}
	return true
}

// quotaEntity returns the parts of an entity by ascending type. Of two parts of one type the last
// one counts, as in Kafka.
func quotaEntity(parts []kmsg.AlterClientQuotasRequestEntryEntity) message.QuotaEntity {
	byType := map[string]*string{}
	for _, p := range parts {
		byType[p.Type] = p.Name
	}
	var e message.QuotaEntity
	for _, kind := range slices.Sorted(maps.Keys(byType)) {
		e = append(e, message.QuotaPart{Type: kind, Name: byType[kind]})
	}
	return e
}
