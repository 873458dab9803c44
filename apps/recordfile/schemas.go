package recordfile

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// parsePart returns the key or the value. A chosen encoder removes the header of r that names the
// former schema.
func (p *Parser) parsePart(ctx context.Context, f fields, name string, chosen *rest.Encoder,
	r *kgo.Record) ([]byte, error) {
	hasID, isBinary := f.has(name+"_schema_id"), f.has(name+"_base64")
	switch {
	case isBinary && (hasID || chosen != nil):
		return nil, fmt.Errorf("a schema encodes JSON, and not %s_base64: save the records with --registry", name)
	case !hasID && chosen == nil && f.has(name+"_inexact"):
		return nil, errors.New("it was decoded, and names no schema ID: choose one with --schema or --key-schema")
	case !hasID && (chosen == nil || !f.has(name)):
		return p.undecodedPart(f, name, r)
	case chosen != nil:
		r.Headers = link.Place{IsKey: name == "key", Headers: r.Headers}.OtherHeaders()
		return encodeChosen(chosen, f[name])
	case f.has(name + "_inexact"):
		return nil, fmt.Errorf("its JSON does not restore the stored bytes: save the records with --exact, "+
			"or remove %s_inexact to encode the JSON anyway", name)
	}
	part := rest.Part{Subject: p.Topic + "-" + name, IsKey: name == "key", Headers: r.Headers}
	data, err := p.encodeByID(ctx, f, name, part)
	if err != nil && !f.has(name) {
		err = fmt.Errorf("%w; for a null %s, remove %[2]s_schema_id", err, name)
	}
	return data, err
}

// plausibleIDMax separates schema IDs from other binary data in the files of other tools, which
// name no cluster. A GUID depends on its schema alone, so it cannot mean another one.
const plausibleIDMax = 1 << 22

// undecodedPart refuses bytes with a schema ID that may be another cluster's, where it can mean
// anything.
func (p *Parser) undecodedPart(f fields, name string, r *kgo.Record) ([]byte, error) {
	data, err := f.content(name)
	id, hasID := rest.Part{IsKey: name == "key", Data: data, Headers: r.Headers}.LikelySchemaID()
	if !hasID || p.Cluster == "" || string(f["cluster"]) == strconv.Quote(p.Cluster) {
		return data, err
	}
	origin := "another cluster"
	if !f.has("cluster") {
		if !p.NeedsOrigin || id.IsGUID || id.ID > plausibleIDMax {
			return data, err
		}
		origin = "an unknown cluster"
	}
	return nil, fmt.Errorf("it seems to have schema %s of %s: save the records with --registry, "+
		"or add --raw if the ID means the same here", rest.Name(id), origin)
}

// encodeChosen also takes JSON within a string, which is how most tools print a decoded record.
func encodeChosen(chosen *rest.Encoder, text []byte) ([]byte, error) {
	data, err := chosen.Encode(text)
	if content, _ := bytesOf(text); err != nil && text[0] == '"' && json.Valid(content) {
		return chosen.Encode(content)
	}
	return data, err
}

// encodeByID returns the stored bytes if the file has them and the JSON was not edited.
func (p *Parser) encodeByID(ctx context.Context, f fields, name string, part rest.Part) ([]byte, error) {
	id, err := f.schemaID(name + "_schema_id")
	if err != nil {
		return nil, err
	}
	part.Data, err = f.content(name + "_stored")
	if err != nil {
		return nil, err
	}
	if former, err := part.SchemaID(); err == nil && former != id {
		return nil, fmt.Errorf("it was stored with schema %s: choose another with --schema or --key-schema",
			rest.Name(former))
	}
	registry, err := p.Registry()
	if err != nil {
		return nil, err
	}
	schema, err := registry.ByID(ctx, id, part.Subject)
	if err != nil {
		return nil, err
	}
	if hash := name + "_schema_hash"; f.has(hash) && string(f[hash]) != `"`+p.fingerprints.Of(schema)+`"` {
		return nil, fmt.Errorf("schema %s of this registry is not the one that it was saved with: "+
			"choose a schema with --schema or --key-schema, or remove %s to use this one", rest.Name(id), hash)
	}
	if part.Data != nil {
		if stored, err := schema.Decode(nil, part); err == nil && equalJSON(stored.JSON, f[name]) {
			return part.Data, nil
		}
	}
	return encode(schema, id, part, f[name])
}

func (f fields) schemaID(name string) (wire.SchemaID, error) {
	if guid, ok := wire.ParseGUID(strings.Trim(string(f[name]), `"`)); ok {
		return wire.SchemaID{IsGUID: true, GUID: guid}, nil
	}
	id, err := f.integer(name, 0, math.MaxInt32)
	return wire.SchemaID{ID: int32(id)}, err
}

// encode encodes JSON with the framing and the Protobuf message of former. If former names no
// schema, the ID goes in front and the first message counts.
func encode(schema *rest.Schema, id wire.SchemaID, former rest.Part, text []byte) ([]byte, error) {
	if _, err := schema.Encoder(""); err != nil { // the schema may demand encryption
		return nil, err
	}
	if _, err := former.SchemaID(); err != nil {
		former.Data = id.Append(nil)
		if schema.Type() == format.Protobuf {
			former.Data = wire.AppendIndexes(former.Data, nil)
		}
	}
	indexes, payload, err := former.Payload(schema.Type())
	if err != nil {
		return nil, err
	}
	message, err := schema.Message(indexes)
	if err != nil {
		return nil, err
	}
	return message.AppendPayload(append([]byte{}, former.Data[:len(former.Data)-len(payload)]...), text)
}

// Remainder is what a file needs beside the JSON of a key or value.
type Remainder struct {
	// Stored has the part's bytes, or only those that name its schema and message.
	Stored []byte
	// IsInexact is set if a Parser cannot restore the part, as with unknown Protobuf fields.
	IsInexact bool
}

// RemainderOf returns what a Parser needs to get a part back from the JSON that is printed for it.
// Unless isExact is set, the result has none of the part's content, which a script may redact.
func RemainderOf(payload rest.Payload, part rest.Part, printed []byte, isExact bool) Remainder {
	restores := func(framing []byte) bool {
		former := rest.Part{IsKey: part.IsKey, Headers: part.Headers, Data: framing}
		again, err := encode(payload.Schema, payload.ID, former, printed)
		return err == nil && bytes.Equal(again, part.Data)
	}
	// The spacing of a key decides its partition.
	mayLoseSpacing := !isExact && !part.IsKey && payload.Schema.Type() == format.JSON
	if mayLoseSpacing || restores(nil) {
		return Remainder{}
	}
	if isExact {
		return Remainder{Stored: part.Data}
	}
	_, content, err := part.Payload(payload.Schema.Type())
	if err != nil {
		return Remainder{IsInexact: true}
	}
	framing := part.Data[:len(part.Data)-len(content)]
	return Remainder{Stored: framing, IsInexact: !restores(framing)}
}

func equalJSON(a, b []byte) bool {
	var values [2]any
	for i, text := range [][]byte{a, b} {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		if decoder.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
