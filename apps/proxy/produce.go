package proxy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk"
)

const (
	// parsedPerByte is about the memory in which a schema's encoder holds one byte of JSON.
	parsedPerByte = 32
	// recordErrorBytesMax limits the error of one record in a response.
	recordErrorBytesMax = 300
)

var internalTopics = []string{"__consumer_offsets", "__transaction_state", "__share_group_state"}

// produce parses, encodes and checks the whole request before it registers or writes anything.
func produce(x *exchange) error {
	at, err := placeOf(x.r)
	if err != nil {
		return err
	}
	if slices.Contains(internalTopics, at.topic) {
		return problemf(codeInvalid, "%s is an internal topic, which only brokers write to", at.topic)
	}
	in := embeddingIn(x.r.Header.Get("Content-Type"))
	if in == nil {
		return problemf(codeMediaType, "the Content-Type is %.100q: send application/vnd.kafka.FORMAT.v2+json, "+
			"where FORMAT is %s", x.r.Header.Get("Content-Type"), embeddingNames)
	}
	body, err := readBody(x)
	if err != nil {
		return err
	}
	q, err := parseRequest(body, &x.memory)
	if err != nil {
		return err
	}
	ctx, cancel := brokerContext()
	defer cancel()
	sides := []side{
		{name: "key", schema: &q.key, encode: in.key, missingCode: codeNoKeySchema,
			of: func(r *link.Outgoing) *[]byte { return &r.Key }},
		{name: "value", schema: &q.value, encode: in.value, missingCode: codeNoValueSchema,
			of: func(r *link.Outgoing) *[]byte { return &r.Value }},
	}
	for i := range sides {
		s := &sides[i]
		if err := s.useSchema(ctx, x.caller, at.topic, in); err != nil {
			return err
		}
		if err := s.encodeAll(q.records, &x.memory); err != nil {
			return err
		}
	}
	if err := checkRecords(ctx, x.caller, at, q.records); err != nil {
		return err
	}
	if !x.caller.IsValid() { // a body can take long to arrive
		return errRevoked
	}
	for _, s := range sides {
		if err := s.register(ctx, x.caller, at.topic, in, q.records); err != nil {
			return err
		}
	}
	// A write that waits may have relied on the cached metadata of a deleted topic.
	defer time.AfterFunc(metadataAge, func() { _, _ = x.caller.topics.cached(ctx, at, true) }).Stop()
	x.caller.writer.write(at.topic, q.records)
	return report(x, &q)
}

// side encodes either the keys or the values of a request.
type side struct {
	name   string
	schema *schemaChoice
	// encode is nil while the format lacks its schema, which is an error with missingCode.
	encode      func([]byte) ([]byte, error)
	missingCode int
	of          func(*link.Outgoing) *[]byte
	// draft is set while the schema is not registered.
	draft *rest.Encoder
}

func (s *side) useSchema(ctx context.Context, c *caller, topic string, in *embedding) error {
	if !s.schema.isGiven() {
		return nil
	}
	if in.schemaType == "" {
		return problemf(codeInvalid, "the format %s would ignore the %s's schema: "+
			"use the Content-Type of avro, jsonschema or protobuf", in.name, s.name)
	}
	registry, err := c.registry()
	if err != nil {
		return err
	}
	encoder, err := registry.encoder(ctx, topic+"-"+s.name, in.schemaType, s.schema)
	if err != nil {
		return problemf(registryCode(err), "%s_schema: %v", s.name, err)
	}
	if s.schema.id == 0 {
		s.draft = encoder
	}
	s.encode = encoder.EncodeStrictly
	if in.schemaType == format.JSON && s.name == "key" {
		s.encode = func(given []byte) ([]byte, error) {
			key, _ := javaKey(given) // the JSON is valid
			return encoder.EncodeStrictly(key)
		}
	}
	return nil
}

// register registers a new schema, and gives its ID to the records.
func (s *side) register(ctx context.Context, c *caller, topic string, in *embedding, records []link.Outgoing) error {
	if s.draft == nil {
		return nil
	}
	registry, err := c.registry()
	if err != nil {
		return err
	}
	encoder, err := registry.register(ctx, topic+"-"+s.name, in.schemaType, s.schema)
	if err != nil {
		return problemf(registryCode(err), "%s_schema: %v", s.name, err)
	}
	for i := range records {
		data := s.of(&records[i])
		*data = encoder.Reframe(s.draft, *data)
	}
	return nil
}

func (s *side) encodeAll(records []link.Outgoing, memory *lease) (err error) {
	largest := 0
	for i := range records {
		data := s.of(&records[i])
		switch {
		case *data == nil:
			continue
		case s.encode == nil:
			return problemf(s.missingCode, "records[%d] has a %s: add %[2]s_schema or %[2]s_schema_id", i, s.name)
		case s.schema.isGiven() && len(*data) > largest:
			if err := memory.spend(parsedPerByte * (len(*data) - largest)); err != nil {
				return err
			}
			largest = len(*data)
		}
		*data, err = s.encode(*data)
		if err != nil {
			return problemf(codeConversion, "records[%d]: %s: %v", i, s.name, err)
		}
		if err := memory.spend(2 * len(*data)); err != nil { // the producer makes a copy
			return err
		}
	}
	return nil
}

// checkRecords applies the partition of the path, and refuses records that could not be sent.
func checkRecords(ctx context.Context, c *caller, at place, records []link.Outgoing) error {
	const batchFraming, headerFraming = 100, 8
	highest := 0
	for i := range records {
		r := &records[i]
		if r.Partition == link.AnyPartition {
			r.Partition = at.partition
		} else if at.partition != link.AnyPartition && r.Partition != at.partition {
			return problemf(codeInvalid, "records[%d] names partition %d, the path %d", i, r.Partition, at.partition)
		}
		size := batchFraming + link.BytesOf(&kgo.Record{Key: r.Key, Value: r.Value, Headers: r.Headers}, headerFraming)
		if size > c.batchBytes {
			return problemf(codeTooLarge, "records[%d] needs %s bytes, and the proxy's max.request.size is %s",
				i, text.Count(size), text.Count(c.batchBytes))
		}
		if r.Partition > records[highest].Partition {
			highest = i
		}
	}
	_, err := c.topics.cached(ctx, place{at.topic, records[highest].Partition}, true)
	if err != nil && problemOf(err).code == codeNoPartition {
		return fmt.Errorf("records[%d]: %w", highest, err)
	}
	return err
}

// report responds with each record's result. The status is 200 only if all records are durable.
func report(x *exchange, q *produceRequest) error {
	body := append(make([]byte, 0, 80*len(q.records)+80), `{"offsets":[`...)
	unknown, cause := 0, -1
	for i := range q.records {
		r := &q.records[i]
		if r.Err == nil {
			x.written++
			body = appendNumber(appendNumber(body, `{"partition":`, int64(r.Partition)), `,"offset":`, r.Offset)
			body = append(body, `,"error_code":null,"error":null},`...)
			continue
		}
		if errors.Is(r.Err, sdk.ErrOutcomeUnknown) {
			unknown++
		}
		// A failure that can pass decides the status, since clients drop a request after a 4xx.
		if cause < 0 || codeOf(r.Err) > codeOf(q.records[cause].Err) {
			cause = i
		}
		body = appendNumber(body, `{"partition":null,"offset":null,"error_code":`, int64(recordCode(r.Err)))
		body = appendString(append(body, `,"error":`...), text.Clip(r.Err.Error(), recordErrorBytesMax))
		body = append(body, "},"...)
	}
	body = appendSchemaID(body[:len(body)-1], `],"key_schema_id":`, q.key.id)
	body = appendSchemaID(body, `,"value_schema_id":`, q.value.id)
	if cause < 0 {
		respond(x.w, http.StatusOK, mediaType, append(body, "}\n"...))
		return nil
	}
	outcome := fmt.Sprintf("%d of %d records were written", x.written, len(q.records))
	if unknown > 0 {
		outcome += fmt.Sprintf(", and %d more may have been", unknown)
	}
	err := q.records[cause].Err
	return &problem{codeOf(err), fmt.Sprintf("%s; records[%d]: %v", outcome, cause, err), body[1:]}
}

// recordCode returns one of the four codes that Confluent has for a single record.
func recordCode(err error) int {
	switch code := codeOf(err); code {
	case codeLogin, codeForbidden:
		return code
	case codeUnavailable:
		return codeKafkaRetriable
	}
	return codeKafka
}

func appendSchemaID(dst []byte, before string, id int64) []byte {
	if id == 0 {
		return append(append(dst, before...), "null"...)
	}
	return appendNumber(dst, before, id)
}
