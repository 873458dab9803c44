package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	clientQuotas = "producer_byte_rate consumer_byte_rate request_percentage controller_mutation_rate"
	// scramIterations is the default and the least number of iterations.
	scramIterations = 4096
)

var (
	// quotaTypes maps entity types to their names in the protocol.
	quotaTypes = map[string]string{"users": "user", "clients": "client-id", "ips": "ip"}
	mechanisms = map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}
	credential = regexp.MustCompile(`^(?:iterations=(-?[0-9]+),)?password=(.*)$`)
)

func alterQuotasOrUser(c *cluster, e entity, ch changes) error {
	quotas := clientQuotas
	if e.types[0] == "ips" {
		quotas = "connection_creation_rate"
	}
	isUser := slices.Equal(e.types, []string{"users"})
	credentials := 0
	for _, name := range ch.names() {
		if _, ok := mechanisms[name]; ok && isUser {
			credentials++
		} else if !among(quotas, name) {
			return kafkaErrorf("Unexpected config name for '%s': %s", strings.Join(e.types, "' and '"), name)
		}
	}
	switch {
	case credentials == 0:
		return alterQuotas(c, e, ch)
	case e.names[0] == "":
		return kafkaErrorf("The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server.")
	case credentials < len(ch.names()):
		return kafkaErrorf("Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.")
	}
	return alterCredentials(c, e.names[0], ch)
}

// alterCredentials sends all changes in one request, as Kafka's tool does. No error has a password.
func alterCredentials(c *cluster, user string, ch changes) error {
	var deletions []kadm.DeleteSCRAM
	for _, name := range ch.delete {
		deletions = append(deletions, kadm.DeleteSCRAM{User: user, Mechanism: mechanisms[name]})
	}
	var upserts []kadm.UpsertSCRAM
	for _, name := range slices.Sorted(maps.Keys(ch.set)) {
		parts := credential.FindStringSubmatch(ch.set[name])
		if parts == nil {
			return kafkaErrorf("Invalid credential property %[1]s: write %[1]s=[iterations=N,password=PASSWORD]", name)
		}
		iterations := int64(scramIterations)
		if parts[1] != "" && parts[1] != "-1" {
			iterations, _ = strconv.ParseInt(parts[1], 10, 32)
		}
		switch {
		case iterations < scramIterations:
			return kafkaErrorf("Iterations %d is less than the minimum %d required for %s", iterations, scramIterations, name)
		case iterations > 4*scramIterations:
			return kafkaErrorf("Too many iterations")
		case parts[2] == "":
			return kafkaErrorf("Password must not be empty")
		}
		upserts = append(upserts, kadm.UpsertSCRAM{User: user, Mechanism: mechanisms[name],
			Iterations: int32(iterations), Password: parts[2]})
	}
	return c.retry("alterUserScramCredentials", func(ctx context.Context) error {
		results, err := kadm.NewClient(c.client).AlterUserSCRAMs(ctx, deletions, upserts)
		if code, ok := errors.AsType[*kerr.Error](results[user].Err); ok {
			return newException(code, results[user].ErrMessage)
		}
		return err
	})
}

func alterQuotas(c *cluster, e entity, ch changes) error {
	existing, err := c.quotas(e)
	if err != nil {
		return err
	}
	var entry kmsg.AlterClientQuotasRequestEntry
	for i, kind := range e.types {
		part := kmsg.AlterClientQuotasRequestEntryEntity{Type: quotaTypes[kind]}
		if e.names[i] != "" {
			part.Name = &e.names[i]
		}
		entry.Entity = append(entry.Entity, part)
	}
	for _, name := range ch.delete {
		isSet := func(v kmsg.DescribeClientQuotasResponseEntryValue) bool { return v.Key == name }
		if len(existing) == 0 || !slices.ContainsFunc(existing[0].Values, isSet) {
			return kafkaErrorf("Invalid config(s): %s", name)
		}
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: name, Remove: true})
	}
	for _, name := range slices.Sorted(maps.Keys(ch.set)) {
		value, err := strconv.ParseFloat(ch.set[name], 64)
		if err != nil {
			return kafkaErrorf("Cannot parse quota configuration value for %s: %s", name, ch.set[name])
		}
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: name, Value: value})
	}
	request := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}}
	_, err = send(c, "alterClientQuotas", request, func(r *kmsg.AlterClientQuotasResponse) (err error) {
		for _, result := range r.Entries {
			err = cmp.Or(err, responseError(result.ErrorCode, result.ErrorMessage))
		}
		return err
	})
	return err
}

// quotas returns the quotas of the entities that have exactly the types of e, and its names.
func (c *cluster) quotas(e entity) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	request := &kmsg.DescribeClientQuotasRequest{Strict: true}
	for i, kind := range e.types {
		part := kmsg.DescribeClientQuotasRequestComponent{EntityType: quotaTypes[kind]}
		switch {
		case i >= len(e.names):
			part.MatchType = kmsg.QuotasMatchTypeAny
		case e.names[i] == "":
			part.MatchType = kmsg.QuotasMatchTypeDefault
		default:
			part.Match = &e.names[i]
		}
		request.Components = append(request.Components, part)
	}
	r, err := send(c, "describeClientQuotas", request, func(r *kmsg.DescribeClientQuotasResponse) error {
		return responseError(r.ErrorCode, r.ErrorMessage)
	})
	if err != nil {
		return nil, err
	}
	return r.Entries, nil
}

// quotaHash is the hashCode of Java's ClientQuotaEntity.
func quotaHash(q kmsg.DescribeClientQuotasResponseEntry) uint32 {
	h := uint32(31)
	for _, part := range q.Entity {
		h += stringHash(part.Type) ^ stringHash(*cmp.Or(part.Name, new("")))
	}
	return h
}

func describeQuotasAndUsers(v *invocation, c *cluster, e entity) error {
	all, err := c.quotas(e)
	if err != nil {
		return err
	}
	for _, q := range hashOrder(all, len(all), quotaHash) {
		var values []string
		for _, value := range hashOrder(q.Values, len(q.Values),
			func(v kmsg.DescribeClientQuotasResponseEntryValue) uint32 { return stringHash(v.Key) }) {
			values = append(values, value.Key+"="+formatFloat(value.Value, 64))
		}
		v.printf("Quota configs for %s are %s\n", formatQuotaEntity(q.Entity), strings.Join(values, ", "))
	}
	if !slices.Equal(e.types, []string{"users"}) || slices.Contains(e.names, "") {
		return nil
	}
	request := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range e.names {
		request.Users = append(request.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	r, err := send(c, "describeUserScramCredentials", request,
		func(r *kmsg.DescribeUserSCRAMCredentialsResponse) error {
			return responseError(r.ErrorCode, r.ErrorMessage)
		})
	if err != nil {
		return err
	}
	for _, user := range r.Results {
		var texts []string
		for _, info := range user.CredentialInfos {
			texts = append(texts, fmt.Sprintf("%s=iterations=%d", kadm.ScramMechanism(info.Mechanism), info.Iterations))
		}
		if err := responseError(user.ErrorCode, user.ErrorMessage); err == nil {
			v.printf("SCRAM credential configs for user-principal '%s' are %s\n", user.User, strings.Join(texts, ", "))
		} else if !errors.Is(err, kerr.ResourceNotFound) {
			v.printf("Error retrieving SCRAM credential configs for user-principal '%s': ExecutionException: %s\n", user.User, withClass(err))
		}
	}
	return nil
}

func formatQuotaEntity(parts []kmsg.DescribeClientQuotasResponseEntryEntity) string {
	var texts []string
	for _, label := range []string{"user-principal", "client-id", "ip"} {
		for _, part := range parts {
			switch {
			case part.Type != strings.TrimSuffix(label, "-principal"):
			case part.Name == nil:
				texts = append(texts, "the default "+label)
			default:
				texts = append(texts, label+" '"+*part.Name+"'")
			}
		}
	}
	return strings.Join(texts, ", ")
}
