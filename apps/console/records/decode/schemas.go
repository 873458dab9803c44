package decode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

const (
	// registryTimeout limits a request to the registry. After an outage it gets none for outagePause.
	registryTimeout = 2 * time.Second
	outagePause     = 30 * time.Second
	// lookupsMax limits the schemas that one decoder requests. Binary data can look like any id.
	lookupsMax = 200
)

// errChance is the error for bytes that begin like the id of a schema by chance.
var errChance = errors.New("it names no schema")

// Registered is a schema that records name.
type Registered struct {
	// ID is a number or a GUID, and Language is "Avro", "Protobuf" or "JSON Schema".
	ID, Language string
	// Subject has the schema; it is the topic's own if that does. It is empty if none is known.
	Subject string
	Parsed  *rest.Schema

	err error
}

type lookup struct {
	id   wire.SchemaID
	part Part
}

// schemas has the schemas that a decoder has requested.
type schemas struct {
	ctx      context.Context
	topic    string
	registry func() (*rest.Client, error)
	known    map[lookup]*Registered

	refusal error
	outage  rest.Outage
}

func newSchemas(ctx context.Context, topic string, registry func() (*rest.Client, error)) schemas {
	return schemas{ctx: ctx, topic: topic, registry: registry, known: map[lookup]*Registered{}, outage: rest.Outage{Pause: outagePause}}
}

func schemaHeader(r *read.Record, part Part) (name string, value []byte) {
	name = [...]string{wire.KeyHeader, wire.ValueHeader}[part]
	return name, r.LastHeader(name)
}

func namesSchema(r *read.Record, part Part) bool {
	if id, _, ok := wire.Cut(part.Of(r)); ok && (id.IsGUID || id.ID > 0) {
		return true
	}
	_, header := schemaHeader(r, part)
	return len(header) > 0
}

// appendJSON decodes a part by its schema, and adds that to the result. isGuess is set if nobody
// has chosen that format.
func (s *schemas) appendJSON(out []byte, r *read.Record, part Part, isGuess bool, result *Decoded) ([]byte, error) {
	p := rest.Part{IsKey: part == Key, Data: part.Of(r)}
	if name, header := schemaHeader(r, part); len(header) > 0 {
		p.Headers = []kgo.RecordHeader{{Key: name, Value: header}}
		isGuess = false
	}
	id, err := p.SchemaID()
	if err != nil {
		return out, err
	}
	// A 64-bit integer begins with a zero too, and what follows can fit a schema of another topic.
	mayBeInteger := isGuess && len(p.Data) == 8
	l := lookup{id, part}
	if isGuess && (mayBeInteger || id.IsGUID) && s.known[l] == nil && len(s.known) >= lookupsMax/2 {
		return out, errChance // the other half is for likelier ids
	}
	found := s.find(l)
	switch {
	case mayBeInteger && found.Subject != s.subject(part), isGuess && id.IsGUID && found.err != nil:
		return out, errChance
	case found.err != nil:
		return out, found.err
	case len(p.Data) > BytesMax:
		return out, errTooLarge
	}
	decoded, err := found.Parsed.Decode(out, p)
	if err != nil {
		return out, err
	}
	result.Schema = found
	result.completer, _ = decoded.Message.(completer)
	result.payload = decoded.Payload
	return decoded.JSON, nil
}

func (s *schemas) subject(part Part) string { return s.topic + "-" + part.String() }

var errManySchemas = errors.New("the records name too many different schemas")

func (s *schemas) find(l lookup) *Registered {
	switch found := s.known[l]; {
	case found != nil:
		return found
	case len(s.known) >= lookupsMax:
		return &Registered{err: errManySchemas}
	case s.outage.Lasts(time.Now()):
		return &Registered{err: s.outage.Err}
	}
	found := s.load(l)
	if access, failed := errors.AsType[*rest.AccessError](found.err); failed && access.Refused || web.IsForbidden(found.err) {
		s.refusal = found.err
	} else if s.outage.Observe(found.err, time.Now()) {
		return found
	}
	s.known[l] = found
	return found
}

func (s *schemas) load(l lookup) *Registered {
	ctx, cancel := context.WithTimeout(s.ctx, registryTimeout)
	defer cancel()
	found := &Registered{ID: rest.Name(l.id)}
	client, err := s.registry()
	if err == nil {
		found.Parsed, err = client.ByID(ctx, l.id, s.subject(l.part))
	}
	if err != nil {
		found.err = fmt.Errorf("it begins like a record of schema %s: %w", found.ID, err)
		return found
	}
	languages := map[format.Type]string{format.Avro: "Avro", format.Protobuf: "Protobuf", format.JSON: "JSON Schema"}
	found.Language = languages[found.Parsed.Type()]
	if l.id.IsGUID {
		return found
	}
	subjects, _ := client.API.SubjectsByID(ctx, int(l.id.ID)) // without them there is only no link
	if slices.Contains(subjects, s.subject(l.part)) {
		found.Subject = s.subject(l.part)
	} else if len(subjects) > 0 {
		found.Subject = subjects[0]
	}
	return found
}
