//go:build integration

package kinds

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

const (
	validatedTopic   = "validated"
	validatedSubject = validatedTopic + "-value"
	// validatedSchema has a version's number in the ledger as its default.
	validatedSchema  = `{"type":"record","name":"Order","fields":[{"name":"version","type":"long","default":%d}]}`
	recordsOfASchema = 12
)

func init() {
	register(kind{name: "schemas", title: "Schemas with validation", topics: []string{validatedTopic},
		promise: "Each schema keeps its ID, each record has the schema of its writer, and invalid records are refused.",
		build: func(s *site) workload {
			return &validatedSchemas{site: s, records: s.newLedger(), versions: s.newLedger(), ids: map[int]int{}}
		}})
}

type validatedSchemas struct {
	site              *site
	records, versions *ledger
	// ids has the registry's ID of each version.
	ids map[int]int
	// left counts the records that are still to be written with the current version.
	current, left int
	producer      *kgo.Client
	registry      *sr.Client
}

func (v *validatedSchemas) create(ctx context.Context) error {
	return v.site.createTopic(ctx, validatedTopic, 1, "schema.value.validation=payload")
}

func (v *validatedSchemas) start(context.Context) (err error) {
	v.left = 0 // a producer that restarts has no cached ID
	v.registry, err = sr.NewClient(sr.URLs(slices.Clone(v.site.registry)...), sr.BasicAuth(adminUser, adminPassword))
	if err == nil {
		v.producer, err = v.site.client()
	}
	return err
}

func (v *validatedSchemas) stop() {
	if v.producer != nil {
		v.producer.Close()
		v.producer = nil
	}
}

func (v *validatedSchemas) step(ctx context.Context) error {
	if v.left == 0 {
		if err := v.versions.record(func(version int) (err error) {
			schema := sr.Schema{Schema: fmt.Sprintf(validatedSchema, version)}
			v.current = version
			v.ids[version], err = v.registry.RegisterSchema(ctx, validatedSubject, schema, -1, -1)
			return err
		}); err != nil {
			return err
		}
		v.left = recordsOfASchema
	}
	v.left--
	return v.records.record(func(id int) error {
		return v.send(ctx, id, binary.AppendVarint(nil, int64(v.current)))
	})
}

func (v *validatedSchemas) send(ctx context.Context, id int, payload []byte) error {
	r := numbered(validatedTopic, id)
	r.Value = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(v.ids[v.current])), payload...)
	return sendRecord(ctx, v.producer, r)
}

func (v *validatedSchemas) check(ctx context.Context) error {
	records, err := v.site.read(ctx, validatedTopic)
	if err != nil {
		return err
	}
	var seen []int
	needed := map[int]bool{}
	for _, r := range records {
		id, _ := strconv.Atoi(string(r.Key))
		version, _ := binary.Varint(r.Value[5:])
		seen = append(seen, id)
		needed[int(version)] = true
	}
	for version, id := range v.ids {
		if !needed[version] && !v.versions.isOwed(version) {
			continue
		}
		schema, err := v.registry.SchemaByID(ctx, id)
		if err != nil || !strings.Contains(schema.Schema, strconv.Itoa(version)) {
			return errors.Join(fmt.Errorf("schema %d is missing: its ID %d has %q", version, id, schema.Schema), err)
		}
		if found, err := v.registry.LookupSchema(ctx, validatedSubject, schema); err != nil || found.ID != id {
			return errors.Join(fmt.Errorf("the subject lacks schema %d with the ID %d", version, id), err)
		}
	}
	switch err := v.send(ctx, 0, []byte{0xff}); {
	case err == nil:
		return final{errors.New("an invalid record is accepted")}
	case !errors.Is(err, kerr.InvalidRecord):
		return err
	}
	return v.records.exactlyOnce(seen)
}

func (v *validatedSchemas) remove(ctx context.Context) error {
	return cmp.Or(v.site.deleteTopics(ctx, validatedTopic), v.plantLoss(ctx))
}

// plantLoss deletes the schemas.
func (v *validatedSchemas) plantLoss(ctx context.Context) error {
	_, softErr := v.registry.DeleteSubject(ctx, validatedSubject, sr.SoftDelete)
	_, err := v.registry.DeleteSubject(ctx, validatedSubject, sr.HardDelete)
	return cmp.Or(softErr, err)
}
