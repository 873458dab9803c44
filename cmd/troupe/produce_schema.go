package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// recordEncoder has the flags for the schemas of keys and values, and encodes JSON with them.
type recordEncoder struct {
	registry   registryFlags
	key, value partEncoder
}

// partEncoder encodes either keys or values.
type partEncoder struct {
	schema, message string
	encoder         *rest.Encoder // nil: the bytes are written as they are
	// registered is set if encoder is a draft. Its first call registers the schema's file.
	registered func() (*rest.Encoder, error)
}

func (e *recordEncoder) flags(c *cobra.Command, cluster *clusterAddress) {
	e.registry.flag(c, cluster, brokersLogin)
	f := c.Flags()
	f.StringVar(&e.value.schema, "schema", "",
		"encode values from JSON with this schema: `SUBJECT[:VERSION]`, or a file to register as TOPIC-value")
	f.StringVar(&e.key.schema, "key-schema", "", "the same for keys: `SUBJECT[:VERSION]`, or a file to register as TOPIC-key")
	f.StringVar(&e.value.message, "message", "", "the `name` of the values' message in a Protobuf schema, if it is not the first")
	f.StringVar(&e.key.message, "key-message", "", "the `name` of the keys' message in a Protobuf schema, if it is not the first")
}

// isOn reports whether the input is JSON.
func (e *recordEncoder) isOn() bool { return e.key.schema != "" || e.value.schema != "" }

// prepare fetches or reads the schemas.
func (e *recordEncoder) prepare(c *cobra.Command, topic string, hasKeys, hasSchemaIDs bool) error {
	switch {
	case e.value.schema == "" && c.Flags().Changed("schema"), e.key.schema == "" && c.Flags().Changed("key-schema"):
		return usagef("the schema is empty: write a subject or a file")
	case e.value.message != "" && e.value.schema == "", e.key.message != "" && e.key.schema == "":
		return usagef("--message chooses a message of --schema, and --key-message one of --key-schema: name the schema")
	case e.key.schema != "" && !hasKeys:
		return usagef("--key-schema needs lines with keys: set --key-separator, and leave out --whole; or set --record-key")
	case e.value.schema == "-", e.key.schema == "-":
		return usagef("the standard input is for records: name the schema's file or subject")
	case !e.isOn() && !hasSchemaIDs && e.registry.url != "":
		return usagef("--registry is for --schema, which is not given: add --schema %s-value to encode the lines", topic)
	}
	if err := e.key.prepare(c, &e.registry, topic+"-key"); err != nil {
		return withRegistryRemedy(fmt.Errorf("--key-schema: %w", err))
	}
	if err := e.value.prepare(c, &e.registry, topic+"-value"); err != nil {
		return withRegistryRemedy(fmt.Errorf("--schema: %w", err))
	}
	return nil
}

func (p *partEncoder) prepare(c *cobra.Command, registry *registryFlags, subject string) (err error) {
	var schema *rest.Schema
	switch {
	case p.schema == "":
		return nil
	case isFile(p.schema):
		return p.draft(c, registry, registry.qualify(subject))
	default:
		var version subjectVersion
		version, err = registry.parseSubjectVersion(p.schema)
		if err == nil {
			schema, err = registry.schemaOf(c.Context(), version)
		}
	}
	if err == nil {
		p.encoder, err = schema.Encoder(p.message)
	}
	return err
}

// draft reads the file. Like a serializer, it leaves the registration to the first record.
func (p *partEncoder) draft(c *cobra.Command, registry *registryFlags, subject string) error {
	client, err := registry.open()
	if err != nil {
		return err
	}
	input := schemaInput{registry: registry}
	file, err := input.read(nil, p.schema)
	if err != nil {
		return err
	}
	parsed, err := input.parse(c.Context(), subject, file)
	if err == nil {
		p.encoder, err = rest.Draft(parsed, p.message)
	}
	if err != nil {
		return err
	}
	proposal, err := input.entity(c.Context(), subject, file)
	if err != nil {
		return err
	}
	p.registered = sync.OnceValues(func() (*rest.Encoder, error) {
		var stored schemaEntity
		if err := registry.request(c.Context(), http.MethodPost, versionsPath(subject), proposal, &stored); err != nil {
			return nil, withRegistryRemedy(fmt.Errorf("%v is not registered as %s: %w", file, subject, err))
		}
		schema, err := client.ByID(c.Context(), wire.SchemaID{ID: stored.ID}, subject)
		if err != nil {
			return nil, err
		}
		return schema.Encoder(p.message)
	})
	if err := client.ForeseeConflict(c.Context(), subject, proposal); err != nil {
		return fmt.Errorf("%v is not registered as %s: %w", file, subject, err)
	}
	return nil
}

// register gives an encoded record the IDs of the schemas' files.
func (e *recordEncoder) register(r *kgo.Record) (err error) {
	r.Key, err = e.key.register(r.Key)
	if err == nil {
		r.Value, err = e.value.register(r.Value)
	}
	return err
}

func (p *partEncoder) register(data []byte) ([]byte, error) {
	if p.registered == nil {
		return data, nil
	}
	final, err := p.registered()
	if err != nil {
		return nil, err
	}
	return final.Reframe(p.encoder, data), nil
}

// cutKey splits a line at the separator. A key in JSON may contain the separator.
func (e *recordEncoder) cutKey(line, separator []byte) (key, value []byte, found bool) {
	start := 0
	if e.key.encoder != nil {
		if d := json.NewDecoder(bytes.NewReader(line)); d.Decode(new(json.RawMessage)) == nil {
			start = int(d.InputOffset())
		}
	}
	before, value, found := bytes.Cut(line[start:], separator)
	return line[:start+len(before)], value, found
}

// encode replaces the JSON in a record. A missing key and a tombstone stay null.
func (e *recordEncoder) encode(r *kgo.Record) (err error) {
	r.Key, err = e.key.encode(r.Key)
	if err != nil {
		return fmt.Errorf("the key: %w", err)
	}
	if e.value.encoder != nil && r.Value != nil && len(bytes.TrimSpace(r.Value)) == 0 {
		return errors.New("the value is empty: write JSON, or for a tombstone the word that --null names")
	}
	text := bytes.TrimSpace(r.Value)
	r.Value, err = e.value.encode(r.Value)
	if err != nil {
		return withJSONRemedy(err, text)
	}
	return nil
}

// withJSONRemedy names the cause if the input has another form than one value a line.
func withJSONRemedy(err error, text []byte) error {
	var remedy string
	switch valid := json.Valid(text); {
	case string(text) == "null":
		remedy = "For a tombstone, add --null null"
	case valid && text[0] == '[':
		remedy = "If each element of the array is a record, convert it with jq -c '.[]'"
	case valid || !utf8.Valid(text):
		return err
	case bytes.Contains(text, []byte("}\r{")):
		remedy = `The lines end with \r alone: convert them with tr '\r' '\n'`
	default:
		remedy = "A record is one JSON value on one line (jq -c), without comments or a last comma; --whole reads a file as one record"
	}
	return withAdvice(err, remedy+".")
}

func (p *partEncoder) encode(text []byte) ([]byte, error) {
	if p.encoder == nil || text == nil {
		return text, nil
	}
	text, err := asUTF8(text)
	if err != nil {
		return nil, err
	}
	return p.encoder.Encode(bytes.TrimSpace(text))
}
