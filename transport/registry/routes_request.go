package registry

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// BodyBytesMax limits the body of a request. Escaping makes a schema longer.
const BodyBytesMax = 4 * format.TextBytesMax

// request is a request that has a route.
type request struct {
	routes *Routes
	http   *http.Request
	user   User
	query  url.Values
	// context is that of the path's prefix /contexts/NAME; empty without one.
	context   string
	arguments []string
	// catalog is set by load.
	catalog *catalog.Catalog
	// referrersSeen counts the work of mayRead.
	referrersSeen int
}

// load gets a catalog with all earlier changes.
func (q *request) load() (err error) {
	q.catalog, err = q.routes.opts.Store.Current(q.http.Context())
	return err
}

// scope returns the subject of the path, or the context if the path has none.
func (q *request) scope() string {
	if len(q.arguments) == 0 {
		return q.context
	}
	return catalog.Qualify(q.context, q.arguments[0])
}

// resolve returns the subject that the path stands for. An alias counts only for a user who may use
// one of the two, because a refusal would name the other.
func (q *request) resolve() string {
	scope := q.scope()
	subject := q.catalog.Resolve(scope)
	if subject != scope && !q.user.May(Read, scope) && !q.user.May(Read, subject) && !q.user.May(Write, scope) {
		return scope
	}
	return subject
}

// loadSubject loads the catalog, and returns the subject that the path stands for if the user has a
// right on it.
func (q *request) loadSubject(right Right) (string, error) {
	if err := q.load(); err != nil {
		return "", err
	}
	subject := q.resolve()
	return subject, q.user.Require(right, subject)
}

// flag reports whether a parameter of the query is true, in any case.
func (q *request) flag(name string) bool { return strings.EqualFold(q.query.Get(name), "true") }

// listed reports whether the parameters deleted and deletedOnly include a version.
func (q *request) listed(v *catalog.Version) bool {
	if q.flag("deletedOnly") {
		return v.Deleted
	}
	return !v.Deleted || q.flag("deleted")
}

// versionNumber returns the version of the path, or subjects.Latest.
func (q *request) versionNumber() (int32, error) {
	text := strings.TrimSpace(q.arguments[1])
	if strings.EqualFold(text, "latest") {
		return subjects.Latest, nil
	}
	number, err := strconv.ParseInt(text, 10, 32)
	if err != nil || number < 1 && number != subjects.Latest {
		return 0, subjects.Errorf(subjects.InvalidVersion,
			`The specified version '%.40s' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`, text)
	}
	return int32(number), nil
}

// findVersion returns a version of a subject. With deleted, soft-deleted ones count.
func (q *request) findVersion(subject string, number int32, deleted bool) (*catalog.Version, error) {
	counts := func(v *catalog.Version) bool { return deleted || !v.Deleted }
	if v := q.catalog.Version(subject, number); v != nil && counts(v) {
		return v, nil
	}
	newest := catalog.First(q.catalog.Newest(subject), counts)
	switch {
	case newest == nil:
		return nil, subjects.ErrSubjectNotFound(subject)
	case number != subjects.Latest:
		return nil, subjects.ErrVersionNotFound(number)
	}
	return newest, nil
}

// withRules calls a function that parses schemas, when it is this request's turn.
func withRules[T any](q *request, work func(subjects.Rules) (T, error)) (result T, err error) {
	resume := pause(q.http.Context()) // the wait is not the user's time
	err = q.routes.parsing.Acquire(q.http.Context(), 1)
	resume()
	if err != nil {
		return result, subjects.Errorf(subjects.Unavailable, "The registry is busy with other schemas: try again")
	}
	defer q.routes.parsing.Release(1)
	rules := q.routes.opts.Rules
	rules.Catalog = q.catalog
	return work(rules)
}

// readBody decodes the body. It refuses the media types that a page of another site can make a
// browser send without asking.
func (q *request) readBody(into any) error {
	if media, _, _ := mime.ParseMediaType(q.http.Header.Get("Content-Type")); !strings.HasSuffix(media, "json") &&
		media != "application/octet-stream" && (media != "" || q.http.Header.Get("Origin") != "") {
		return subjects.Errorf(http.StatusUnsupportedMediaType, "The Content-Type %.80q is not supported: send %s", media, mediaType)
	}
	body, err := io.ReadAll(io.LimitReader(q.http.Body, BodyBytesMax+1))
	switch {
	case len(body) > BodyBytesMax:
		return subjects.Errorf(http.StatusRequestEntityTooLarge, "The request is larger than %d bytes", BodyBytesMax)
	case err != nil:
		return subjects.Errorf(subjects.BadRequest, "The request cannot be read: %v", err)
	case !utf8.Valid(body):
		return subjects.Errorf(subjects.BadRequest, "The request is not UTF-8")
	}
	err = json.Unmarshal(bytes.TrimPrefix(body, []byte("\ufeff")), into)
	var wrongType *json.UnmarshalTypeError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &wrongType) && wrongType.Field == "schema":
		return subjects.Errorf(subjects.BadRequest, `The field "schema" must be a string with the schema's text, not a JSON %s`, wrongType.Value)
	case wrongType != nil:
		return subjects.Errorf(subjects.BadRequest, "The request cannot have a JSON %.40s at %.200q", wrongType.Value, wrongType.Field)
	}
	return subjects.Errorf(subjects.BadRequest, "The request is not JSON: %v", err)
}

// loadProposal returns the subject of the path and the schema of the body, if the user may read a
// version of the one, or the subject itself, and the references of the other.
func (q *request) loadProposal() (subject string, p *subjects.Proposal, err error) {
	p = &subjects.Proposal{}
	if err := cmp.Or(q.readBody(p), q.load()); err != nil {
		return "", nil, err
	}
	p.Normalize = q.flag("normalize")
	subject = q.resolve()
	if !q.user.May(Write, subject) && catalog.First(q.catalog.Newest(subject), q.mayRead) == nil {
		if err := q.user.Require(Read, subject); err != nil {
			return "", nil, err
		}
	}
	return subject, p, q.requireReferences(subject, p)
}
