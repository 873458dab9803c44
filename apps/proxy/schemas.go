package proxy

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/cache"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

const (
	// schemasAge is how long a caller's schemas are cached. Rights and subjects can change.
	schemasAge = time.Minute
	// schemaCacheBytes and registrationsMax limit the caches of one caller.
	schemaCacheBytes = 4 << 20
	registrationsMax = 1000
)

// schemaChoice is how a request names the schema of its keys or values.
type schemaChoice struct {
	id   int64
	text []byte
}

func (c *schemaChoice) isGiven() bool { return c.id != 0 || len(c.text) > 0 }

// schemas is the registry as one caller sees it.
type schemas struct {
	client     *rest.Client
	opened     time.Time
	registered cache.Cache[registration, int64]
}

// registration is a choice that the registry has confirmed. It counts only within one second, since
// nobody can read records with the ID of a permanently deleted schema.
type registration struct {
	second, id int64
	subject    string
	schemaType format.Type
	text       [sha256.Size]byte
}

func openSchemas(login *callers.Login) (*schemas, error) {
	client, err := login.OpenRegistry(schemaCacheBytes)
	if errors.Is(err, rest.ErrNoURL) {
		return nil, problemf(codeMediaType, "this format needs a schema registry: start the proxy with --registry")
	}
	if err != nil {
		return nil, err
	}
	return &schemas{client: client, opened: time.Now(),
		registered: cache.Cache[registration, int64]{Limit: registrationsMax, ErrorAge: rest.ErrorAge}}, nil
}

// encoder returns the encoder for a choice, and sets the choice's ID. If the subject lacks the
// choice's text, the ID stays 0 and the encoder is a draft.
func (s *schemas) encoder(ctx context.Context, subject string, of format.Type, c *schemaChoice) (*rest.Encoder, error) {
	choice := *c
	key := registration{time.Now().Unix(), c.id, subject, of, sha256.Sum256(c.text)}
	id, err := s.registered.Get(ctx, key, func() (int64, error) {
		if choice.id == 0 {
			return s.lookUp(ctx, subject, of, choice.text)
		}
		if err := s.confirm(ctx, subject, choice.id); err != nil {
			return 0, err
		}
		return choice.id, s.compare(ctx, subject, of, choice)
	})
	if err != nil {
		return nil, err
	}
	if id == 0 {
		s.registered.Forget(key) // the request is about to register it
		return s.draft(ctx, subject, of, c.text)
	}
	c.id = id
	return s.encoderByID(ctx, subject, of, id)
}

func (s *schemas) encoderByID(ctx context.Context, subject string, of format.Type, id int64) (*rest.Encoder, error) {
	schema, err := s.client.ByID(ctx, wire.SchemaID{ID: int32(id)}, subject)
	if err != nil {
		return nil, err
	}
	if schema.Type() != of {
		return nil, fmt.Errorf("schema %d has the type %s, but the Content-Type is for %s", id, schema.Type(), of)
	}
	return schema.Encoder("")
}

// confirm returns an error unless the registry has the ID now, and the subject has that schema or
// would accept it. Otherwise an ID could write records that the topic's consumers cannot read.
func (s *schemas) confirm(ctx context.Context, subject string, id int64) error {
	var found struct {
		Schema     string          `json:"schema"`
		Type       string          `json:"schemaType,omitempty"`
		References json.RawMessage `json:"references,omitempty"`
	}
	path := fmt.Sprintf("/schemas/ids/%d", id)
	err := s.client.API.Do(sr.WithParams(ctx, sr.Subject(subject)), http.MethodGet, path, nil, &found)
	if rest.Code(err) == sr.ErrSchemaNotFound.Code { // some registries look only in the subject
		err = s.client.API.Do(ctx, http.MethodGet, path, nil, &found)
	}
	if err != nil {
		return s.client.Explain(err)
	}
	path = "/subjects/" + url.PathEscape(subject)
	err = s.client.API.Do(ctx, http.MethodPost, path, found, &struct{}{})
	switch rest.Code(err) {
	case sr.ErrSubjectNotFound.Code:
		return nil
	case sr.ErrSchemaNotFound.Code:
		var verdict sr.CheckCompatibilityResult
		err = s.client.API.Do(ctx, http.MethodPost, "/compatibility"+path+"/versions", found, &verdict)
		if err == nil && !verdict.Is {
			return fmt.Errorf("schema %d is incompatible with the subject %s", id, subject)
		}
	}
	return s.client.Explain(err)
}

// compare returns an error if a choice has an ID, and the text of another schema. A text that
// cannot be parsed alone may have references, so it contradicts nothing.
func (s *schemas) compare(ctx context.Context, subject string, of format.Type, c schemaChoice) error {
	if len(c.text) == 0 {
		return nil
	}
	given, parseErr := parseText(of, c.text)
	named, err := s.client.ByID(ctx, wire.SchemaID{ID: int32(c.id)}, subject)
	if err != nil || parseErr != nil || given.LookupKey() == named.LookupKey() {
		return err
	}
	if id, err := s.lookUp(ctx, subject, of, c.text); err != nil || id == c.id {
		return err
	}
	return fmt.Errorf("it is not schema %d, which the request also names: send only one of them", c.id)
}

// parseText is as lenient as for a stored schema, since the registry is the judge.
func parseText(of format.Type, source []byte) (format.Schema, error) {
	return parse.Schema(format.Source{Type: of, Text: string(source), Stored: true})
}

func proposalOf(of format.Type, source []byte) object {
	return object{"schemaType": of, "schema": string(source)}
}

// lookUp returns the ID of a subject's schema, or 0. It needs no right to write.
func (s *schemas) lookUp(ctx context.Context, subject string, of format.Type, source []byte) (int64, error) {
	if len(source) > format.TextBytesMax {
		return 0, fmt.Errorf("it has more than %s", text.Bytes(format.TextBytesMax))
	}
	var stored struct{ ID int64 }
	err := s.client.API.Do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject), proposalOf(of, source), &stored)
	if rest.Code(err) != 0 {
		return 0, nil
	}
	return stored.ID, s.client.Explain(err)
}

func (s *schemas) draft(ctx context.Context, subject string, of format.Type, source []byte) (*rest.Encoder, error) {
	parsed, err := parseText(of, source)
	if err == nil {
		err = s.client.ForeseeConflict(ctx, subject, proposalOf(of, source))
	}
	if err != nil {
		return nil, err
	}
	return rest.Draft(parsed, "")
}

// register registers the text of a choice, sets its ID, and returns its encoder.
func (s *schemas) register(ctx context.Context, subject string, of format.Type, c *schemaChoice) (
	*rest.Encoder, error) {
	var stored struct{ ID int64 }
	path := "/subjects/" + url.PathEscape(subject) + "/versions"
	if err := s.client.API.Do(ctx, http.MethodPost, path, proposalOf(of, c.text), &stored); err != nil {
		return nil, s.client.Explain(err)
	}
	c.id = stored.ID
	return s.encoderByID(ctx, subject, of, c.id)
}

// show appends a key or a value that names its schema, as JSON.
func (s *schemas) show(ctx context.Context, dst []byte, part rest.Part) ([]byte, error) {
	payload, err := s.client.Payload(ctx, part)
	if err != nil {
		return dst, err
	}
	decoded, err := payload.Schema.Decode(dst, part)
	return decoded.JSON, err
}

// registryCode returns the code for an error of the registry.
func registryCode(err error) int {
	access, failed := errors.AsType[*rest.AccessError](err)
	switch {
	case failed && access.Refused:
		return codeForbidden
	case failed, fault.IsOneOf(err, context.DeadlineExceeded, context.Canceled):
		return codeUnavailable
	}
	return codeInvalidSchema
}
