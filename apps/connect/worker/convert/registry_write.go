package convert

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk/connect"
)

type writerKey struct {
	topic  string
	schema *connect.Schema
}

type targetKey struct{ topic, text string }

// target is a schema of the registry that records are written in.
type target struct {
	*codec
	prefix []byte
	// expires is zero for never.
	expires time.Time
}

func (t *target) isExpired() bool { return !t.expires.IsZero() && time.Now().After(t.expires) }

type writer struct {
	*target
	// fits is set if values need no change for the target.
	fits bool
}

func (c *registryConverter) Encode(ctx context.Context, topic string, d connect.Data) (_ []byte, err error) {
	if d.Value == nil {
		return nil, nil
	}
	if c.fillsKey {
		d, err = FillKey(c.losses, topic, d, AllLevels)
		if err != nil {
			return nil, err
		}
	}
	key := writerKey{topic, cmp.Or(d.Schema, scalarSchemas()[typeOf(d.Value)])}
	w := c.writers.entries[key]
	if w == nil || w.isExpired() {
		t, err := c.target(ctx, topic, key.schema)
		if err != nil {
			return nil, err
		}
		w = &writer{t, t.schema == nil || !c.prefersDefault && sameShape(key.schema, t.schema)}
		c.writers.put(key, w, t.nodes*nodeBytes)
	}
	if c.writesDefault {
		d = WithDefaults(d, AllLevels)
	}
	*w.found = nil
	if !w.fits {
		d.Value, err = conformer{prefersDefault: c.prefersDefault, found: w.found}.value(w.schema, d)
		if err != nil {
			return nil, fmt.Errorf("it does not fit the schema in the registry: %w", err)
		}
	}
	encoded, err := w.encode(append(c.buffer[:0], w.prefix...), d)
	if err == nil {
		err = w.found.check(c.losses, topic)
	}
	if err != nil {
		return nil, err
	}
	if cap(encoded) <= bufferBytesMax {
		c.buffer = encoded
	}
	return bytes.Clone(encoded), nil
}

// usesOwnSchemas reports whether the schemas of records count, and not one of the registry.
func (c *registryConverter) usesOwnSchemas() bool {
	return c.config.Has("auto.register.schemas") && c.config.Bool("auto.register.schemas") ||
		!c.config.Bool("use.latest.version") && c.config.Int("use.schema.id") < 0
}

func (c *registryConverter) target(ctx context.Context, topic string, s *connect.Schema) (t *target, err error) {
	key := targetKey{topic: topic}
	if c.usesOwnSchemas() {
		key.text, err = c.describe(c.config, s)
	} else if s != nil {
		key.text = s.Name
	}
	if err != nil {
		return nil, err
	}
	if known := c.targets.entries[key]; known != nil && !known.isExpired() {
		return known, nil
	}
	if c.usesOwnSchemas() {
		t, err = c.ownTarget(ctx, topic, key.text)
	} else {
		t, err = c.givenTarget(ctx, topic, key.text)
	}
	if err == nil {
		c.targets.put(key, t, len(key.text)+t.nodes*nodeBytes)
	}
	return t, err
}

func (c *registryConverter) ownTarget(ctx context.Context, topic, text string) (*target, error) {
	parsed, err := parse.Schema(format.Source{Type: c.typ, Text: text})
	if err != nil {
		return nil, fmt.Errorf("its schema has no form in %s: %w", c.typ, err)
	}
	own, message, err := c.codec(parsed, nil)
	if err != nil {
		return nil, err
	}
	name := message.Name()
	if union, ok := message.(format.Union); ok { // an optional record is one of two branches
		name = cmp.Or(union.BranchName([]byte{0}), union.BranchName([]byte{2}))
	}
	subject, err := c.subject(topic, name)
	if err != nil {
		return nil, err
	}
	id, err := c.register(ctx, subject, parsed.Text())
	if err != nil {
		return nil, connect.Unavailable(fmt.Errorf("the subject %s: %w", subject, err))
	}
	return &target{codec: own, prefix: c.prefix(id, nil)}, nil
}

// givenTarget returns the schema that the settings choose for records whose schema has a name.
func (c *registryConverter) givenTarget(ctx context.Context, topic, name string) (*target, error) {
	subject, err := c.subject(topic, name)
	if err != nil {
		return nil, err
	}
	t := &target{}
	var s *rest.Schema
	if id := c.config.Int("use.schema.id"); id >= 0 {
		s, err = c.client.ByID(ctx, wire.SchemaID{ID: int32(id)}, subject)
	} else {
		s, err = c.client.ByVersion(ctx, subject, rest.Latest)
	}
	if err == nil {
		_, err = s.Encoder("") // it refuses a schema that demands encryption
	}
	var indexes []int
	if err == nil {
		indexes, _ = s.FindMessage(simpleName(name)) // or else the first message
		t.codec, _, err = c.codec(s.Schema, indexes)
	}
	if err != nil {
		return nil, connect.Unavailable(fmt.Errorf("the subject %s: %w", subject, err))
	}
	if seconds := c.config.Int("latest.cache.ttl.sec"); seconds >= 0 {
		t.expires = time.Now().Add(time.Duration(max(seconds, 1)) * time.Second)
	}
	t.prefix = c.prefix(s.ID, indexes)
	return t, nil
}

func (c *registryConverter) prefix(id int32, indexes []int) []byte {
	prefix := wire.SchemaID{ID: id}.Append(nil)
	if c.typ == format.Protobuf {
		prefix = wire.AppendIndexes(prefix, indexes)
	}
	return prefix
}

func (c *registryConverter) subject(topic, name string) (string, error) {
	switch {
	case c.strategy == topicStrategy:
		return topic + "-" + c.part, nil
	case simpleName(name) == "":
		return "", fmt.Errorf("%s needs a schema with a name: add the transform SetSchemaMetadata", simpleName(c.strategy))
	case c.strategy == topicRecordStrategy:
		return topic + "-" + name, nil
	}
	return name, nil
}

// register returns the id of a schema. It looks it up first, which needs no right to write.
func (c *registryConverter) register(ctx context.Context, subject, text string) (int32, error) {
	request := map[string]string{"schema": text}
	if c.typ != format.Avro { // old registries know no schemaType
		request["schemaType"] = string(c.typ)
	}
	if c.config.Bool("normalize.schemas") {
		ctx = sr.WithParams(ctx, sr.Normalize)
	}
	// The source has changed already, so only the subject's level may stop its records. Other
	// registries ignore this parameter.
	ctx = sr.WithParams(ctx, sr.RawParams(url.Values{"safeguards": {"false"}}))
	var response struct{ ID int32 }
	path := "/subjects/" + url.PathEscape(subject)
	err := c.client.Explain(c.client.API.Do(ctx, http.MethodPost, path, request, &response))
	access, isAccess := errors.AsType[*rest.AccessError](err)
	switch isMissing := rest.Code(err)/100 == http.StatusNotFound; {
	case c.config.Bool("auto.register.schemas") && (isMissing || isAccess && access.Refused):
		err = c.client.Explain(c.client.API.Do(ctx, http.MethodPost, path+"/versions", request, &response))
	case isMissing:
		return 0, fmt.Errorf("it lacks the schema, and auto.register.schemas is false: register %.4000s", text)
	}
	switch {
	case rest.Code(err) == http.StatusConflict || rest.Code(err)/100 == http.StatusConflict:
		return 0, fmt.Errorf("the new schema is incompatible: change the subject's compatibility level, or the source: %w", err)
	case err == nil && response.ID <= 0:
		return 0, errors.New("the registry's response has no id")
	}
	return response.ID, err
}
