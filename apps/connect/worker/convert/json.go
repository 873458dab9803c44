package convert

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func jsonClass() *class {
	c := &class{Name: "org.apache.kafka.connect.json.JsonConverter", New: newJSONConverter, IsComplete: true, Settings: []connect.Setting{
		{Name: "schemas.enable", Kind: connect.Boolean,
			Doc: "Whether records are envelopes of schema and payload. Without it both forms are read, and schemas are written."},
		{Name: "schema.content", Doc: "The schema by which plain JSON is read, as an envelope has it."},
		decimalFormatSetting(), replaceNullSetting(),
		{Name: "schemas.cache.size", IsIgnored: true}, {Name: unusedRegistryTLS, IsIgnored: true},
	}}
	SetJavaDefaults(c, nil)
	return c
}

func decimalFormatSetting() connect.Setting {
	return connect.Setting{Name: "decimal.format", Default: "BASE64", Choices: []string{"BASE64", "NUMERIC"},
		Doc: "How decimals are written. Both forms are read."}
}

func replaceNullSetting() connect.Setting {
	return connect.Setting{Name: "replace.null.with.default", Kind: connect.Boolean, Default: "false",
		Doc: "Whether null becomes the default of an optional field."}
}

func jsonWriterOf(c connect.Config) jsonWriter {
	return jsonWriter{hasNumericDecimals: c.Text("decimal.format") == "NUMERIC", prefersDefault: c.Bool("replace.null.with.default"),
		putsColumnLast: behaviorOf(c).putsColumnLast}
}

type jsonConverter struct {
	writer   jsonWriter
	behavior behavior
	// isEnveloped and isPlain are both false without schemas.enable.
	isEnveloped bool
	isPlain     bool
	// wrapsAll is set if data without a schema is also written in an envelope.
	wrapsAll bool
	// readsText is set if bytes that are no JSON are a string.
	readsText bool
	// keepsHalfPairs is set if the sink decides on half of a surrogate pair.
	keepsHalfPairs bool
	// fillsAbsent gives a member that a payload omits its default, as Java does. fillsKey applies
	// [FillKey].
	fillsAbsent, fillsKey bool
	losses                *connect.Losses
	// found has the losses in the last payload that was read.
	found recordLosses
	// content is the schema of all payloads, or nil.
	content *connect.Schema
	// heads has the text of an envelope before its payload.
	heads cache[*connect.Schema, []byte]
	// schemas has schemas by their text.
	schemas cache[string, *connect.Schema]
	// lastHeads has the head of the last envelope of each topic.
	lastHeads cache[string, envelopeHead]
	buffer    []byte
}

type envelopeHead struct {
	text   []byte
	schema *connect.Schema
}

func newJSONConverter(use connect.Use) (connect.Converter, error) {
	enable, b := use.Config.Text("schemas.enable"), behaviorOf(use.Config)
	c := &jsonConverter{writer: jsonWriterOf(use.Config), isEnveloped: enable == "true", isPlain: enable == "false",
		wrapsAll: enable == "true" || (b.wrapsSchemaless && !use.IsDefault), readsText: use.IsDefault && use.IsKey,
		behavior: b, keepsHalfPairs: use.IsLossless && !use.IsKey, losses: use.Losses,
		fillsAbsent: LeavesNullOpen(use), fillsKey: use.IsKey && LeavesNullOpen(use)}
	content := strings.TrimSpace(use.Config.Text("schema.content"))
	if content == "" {
		return c, nil
	}
	if c.isPlain {
		return nil, connect.Invalid("schema.content", "it has no effect with schemas.enable=false: remove one of them")
	}
	parsed, err := ParseJSON([]byte(content))
	if err == nil {
		c.content, err = parseEnvelopeSchema(parsed)
	}
	if err != nil {
		return nil, connect.Invalid("schema.content", "%v", err)
	}
	return c, nil
}

func (c *jsonConverter) Encode(_ context.Context, topic string, d connect.Data) (_ []byte, err error) {
	if d.Value == nil && (!c.behavior.writesTypedNull || d.Schema == nil || !d.Schema.Optional) {
		return nil, nil
	}
	if c.fillsKey {
		d, err = FillKey(c.losses, topic, d, AllLevels)
		if err != nil {
			return nil, err
		}
	}
	payload, err := c.writer.appendValue(c.buffer[:0], d.Schema, d.Value)
	if err != nil {
		return nil, err
	}
	if cap(payload) <= bufferBytesMax {
		c.buffer = payload
	}
	if c.behavior.escapesSurrogates {
		payload = escapeSurrogates(payload)
	}
	if c.isPlain || d.Schema == nil && !c.wrapsAll && !looksEnveloped(d) {
		return bytes.Clone(payload), nil
	}
	head, err := c.head(d.Schema)
	if err != nil {
		return nil, err
	}
	return bytes.Join([][]byte{head, payload, []byte("}")}, nil), nil
}

// looksEnveloped reports whether a reader would take plain JSON for an envelope. It then gets one.
func looksEnveloped(d connect.Data) bool {
	_, hasSchema := d.Field("schema")
	_, hasPayload := d.Field("payload")
	return hasSchema && hasPayload
}

func (c *jsonConverter) head(s *connect.Schema) (head []byte, err error) {
	if known, ok := c.heads.entries[s]; ok {
		return known, nil
	}
	var described any
	if s != nil {
		described, err = c.writer.envelopeSchema(s)
	}
	if err != nil {
		return nil, fmt.Errorf("a default of the schema: %w", err)
	}
	head, err = AppendJSON([]byte(`{"schema":`), connect.Data{Value: described})
	if err != nil {
		return nil, err
	}
	if c.behavior.escapesSurrogates {
		head = escapeSurrogates(head)
	}
	head = append(head, `,"payload":`...)
	c.heads.put(s, head, len(head))
	return head, nil
}

func (c *jsonConverter) Decode(_ context.Context, topic string, data []byte, _ []connect.Header) (connect.Data, error) {
	if data == nil {
		return connect.Data{}, nil
	}
	if c.readsText && isPaddedScalar(data) {
		return connect.String(string(data)), nil
	}
	d, err := c.decode(topic, withoutMark(data))
	switch {
	case err == nil && c.fillsKey:
		d, err = FillKey(c.losses, topic, d, AllLevels)
		return d, cmp.Or(err, c.found.check(c.losses, topic))
	case err == nil:
		return d, c.found.check(c.losses, topic)
	case len(data) >= 5 && data[0] == 0 && !c.readsText:
		return connect.Data{}, errors.New("it is no JSON, and begins with the magic byte of a schema registry: " +
			"name AvroConverter, ProtobufConverter or JsonSchemaConverter as its converter, with schema.registry.url")
	case c.readsText:
		if _, err := ParseJSON(data); err != nil {
			return connect.String(string(data)), nil
		}
	}
	return connect.Data{}, err
}

// isPaddedScalar reports whether JSON would read a key such as " 1" as the key "1".
func isPaddedScalar(data []byte) bool {
	trimmed := bytes.TrimSpace(data)
	return len(trimmed) > 0 && len(trimmed) < len(data) && !bytes.ContainsAny(trimmed, `"{[`)
}

func (c *jsonConverter) decode(topic string, data []byte) (connect.Data, error) {
	if c.isPlain || c.content != nil {
		return c.payload(data, 0, c.content)
	}
	if last, ok := c.lastHeads.entries[topic]; ok && bytes.HasPrefix(data, last.text) && data[len(data)-1] == '}' {
		if d, err := c.payload(data[:len(data)-1], len(last.text), last.schema); err == nil {
			return d, nil
		}
	}
	if schema, payload, ok := splitEnvelope(data); ok {
		s, isSchema, err := c.schema(data[:schema.end], schema.start)
		if err != nil && (isSchema || c.isEnveloped) {
			return connect.Data{}, fmt.Errorf("the schema of the envelope: %w", err)
		}
		if err == nil {
			if schema.start < payload.start {
				c.lastHeads.put(topic, envelopeHead{bytes.Clone(data[:payload.start]), s}, payload.start)
			}
			return c.payload(data[:payload.end], payload.start, s)
		}
	}
	d, err := c.payload(data, 0, nil)
	if err == nil && c.isEnveloped {
		return d, errors.New(`with schemas.enable=true a record has exactly the members "schema" and "payload": ` +
			"set schemas.enable=false for plain JSON, or remove the setting to read both")
	}
	return d, err
}

func (c *jsonConverter) payload(data []byte, start int, s *connect.Schema) (connect.Data, error) {
	r := jsonReader{prefersDefault: c.writer.prefersDefault, fillsAbsent: c.fillsAbsent}
	value, err := r.read(data, start, s)
	if err != nil && c.keepsHalfPairs {
		r = jsonReader{scanner: scanner{keepsHalfPairs: true}, prefersDefault: c.writer.prefersDefault,
			fillsAbsent: c.fillsAbsent}
		value, err = r.read(data, start, s)
	}
	c.found = r.found
	return connect.Data{Schema: s, Value: value}, err
}

// schema returns the schema in data[start:]. isSchema is false for JSON that has none of its types.
func (c *jsonConverter) schema(data []byte, start int) (s *connect.Schema, isSchema bool, err error) {
	if known, ok := c.schemas.entries[string(data[start:])]; ok {
		return known, true, nil
	}
	parsed, err := readJSON(data, start, nil)
	if err != nil || parsed == nil {
		return nil, true, err
	}
	s, err = parseEnvelopeSchema(parsed)
	if err == nil {
		c.schemas.put(string(data[start:]), s, len(data)-start)
	}
	return s, typeNamed(member[string](parsed, "type")) != 0, err
}

type span struct{ start, end int }

// splitEnvelope finds the two members of an envelope, in either order. It checks all but their
// values.
func splitEnvelope(data []byte) (schema, payload span, ok bool) {
	at := 0
	accept := func(token string) bool {
		for at < len(data) && isBlank(data[at]) {
			at++
		}
		if !bytes.HasPrefix(data[at:], []byte(token)) {
			return false
		}
		at += len(token)
		return true
	}
	for _, before := range []string{"{", ","} {
		var found *span
		switch {
		case !accept(before):
		case accept(`"schema"`):
			found = &schema
		case accept(`"payload"`):
			found = &payload
		}
		if found == nil || found.start > 0 || !accept(":") {
			return schema, payload, false
		}
		*found = span{at, valueEnd(data, at)}
		at = found.end
	}
	return schema, payload, accept("}") && accept("") && at == len(data)
}

// valueEnd returns the position of the comma or the brace after the value of a member.
func valueEnd(data []byte, at int) int {
	for depth := 0; at < len(data); at++ {
		switch c := data[at]; {
		case c == '"':
			for at++; at < len(data) && data[at] != '"'; at++ {
				if data[at] == '\\' {
					at++
				}
			}
		case c == '{' || c == '[':
			depth++
		case depth == 0 && (c == ',' || c == '}'):
			return at
		case c == '}' || c == ']':
			depth--
		}
	}
	return len(data)
}
