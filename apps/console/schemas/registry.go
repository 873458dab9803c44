package schemas

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// parallelRequests is how many requests a page sends at once.
const parallelRequests = 8

// readTimeout is how long a read waits. A registry without a leader would let it wait for one.
const readTimeout = 3 * time.Second

// registry is a request of a user with the user's client.
type registry struct {
	*web.Request
	client *rest.Client
}

// version is a schema in requests and responses.
type version struct {
	Subject    string               `json:"subject,omitempty"`
	Number     int                  `json:"version,omitempty"`
	ID         int32                `json:"id,omitempty"`
	Type       format.Type          `json:"schemaType,omitempty"`
	References []sr.SchemaReference `json:"references,omitempty"`
	Text       string               `json:"schema"`
}

func (v version) name() string { return "version " + strconv.Itoa(v.Number) }

// refusal is a response of the registry with an error, in words for a page.
type refusal struct {
	error
	status int
}

func (e refusal) Unwrap() error { return e.error }

func isNotFound(err error) bool {
	e, _ := errors.AsType[refusal](err)
	return e.status == http.StatusNotFound
}

// send sends a request, and decodes the response.
func (r registry) send(method, path string, body, response any, params ...sr.Param) error {
	err := r.client.API.Do(sr.WithParams(r.Context(), params...), method, path, body, response)
	if e, answered := errors.AsType[*sr.ResponseError](err); answered {
		message := strings.TrimSuffix(e.Message, ".") + "."
		if e.StatusCode == http.StatusForbidden {
			message = "You do not have permission for this. A subject uses the ACLs of its topic. " + message
		}
		return refusal{web.Errorf(max(e.StatusCode, http.StatusBadRequest), "%s", message), e.StatusCode}
	}
	err = r.client.Explain(err)
	if access, failed := errors.AsType[*rest.AccessError](err); failed && !access.Refused {
		return web.Errorf(http.StatusServiceUnavailable, "There is no answer: %v.", err)
	}
	return err
}

func (r registry) get(path string, response any, params ...sr.Param) error {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	limited := *r.Request
	limited.HTTP = r.HTTP.WithContext(ctx)
	err := registry{&limited, r.client}.send(http.MethodGet, path, nil, response, params...)
	if err != nil && ctx.Err() != nil {
		return web.Errorf(http.StatusServiceUnavailable, "The schema registry does not answer. Nodes may be down: the overview shows which.")
	}
	return err
}

// checkSubject refuses a name that would change the path of a request, or names a whole context.
func checkSubject(subject string) error {
	if strings.Trim(strings.TrimPrefix(subject, rest.ContextOf(subject)), ". ") == "" || rest.ContextOf(subject) == subject+":" {
		return web.Invalid("%.100q is not a valid subject. Enter its name, such as orders-value.", subject)
	}
	return nil
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// versionPath returns the path of a version, or for 0 that of the latest.
func versionPath(subject string, number int) string {
	if number == 0 {
		return subjectPath(subject) + "/versions/latest"
	}
	return subjectPath(subject) + "/versions/" + strconv.Itoa(number)
}

// version returns a version of a subject, or for 0 the latest.
func (r registry) version(subject string, number int) (v version, err error) {
	if err := checkSubject(subject); err != nil {
		return v, err
	}
	err = r.get(versionPath(subject, number), &v)
	v.Subject = subject
	v.Type = cmp.Or(v.Type, format.Avro)
	return v, err
}

// addressed returns the version of the address's subject whose number is the value with a name.
func (r registry) addressed(name string) (version, error) {
	number, err := r.Number(name, 0, 1, math.MaxInt32)
	if err != nil {
		return version{}, err
	}
	return r.version(r.Value("name"), int(number))
}

// numbers returns those of a subject's versions, the newest first.
func (r registry) numbers(subject string) (all []int, err error) {
	err = r.get(subjectPath(subject)+"/versions", &all)
	slices.SortFunc(all, func(a, b int) int { return cmp.Compare(b, a) })
	return all, err
}

// parse parses a version with its references.
func (r registry) parse(v version) (format.Schema, error) {
	imports, err := r.client.Imports(r.Context(), v.Subject, v.References)
	if err != nil {
		return nil, err
	}
	return parse.Schema(format.Source{Type: v.Type, Text: v.Text, Imports: imports, Stored: v.Number > 0})
}

// qualified returns a subject that another refers to, in the context of that one unless it has its
// own.
func qualified(referrer, subject string) string {
	if rest.ContextOf(subject) == "" {
		return rest.ContextOf(referrer) + subject
	}
	return subject
}

// setting is the compatibility or the mode of a subject.
type setting struct {
	Level  format.Level `json:"compatibilityLevel"`
	Policy string       `json:"compatibilityPolicy"`
	Mode   string
	origin string
}

// Origins of a setting.
const (
	fromSubject  = "set for the subject"
	fromContext  = "from its context"
	fromRegistry = "from the registry"
)

// ownSetting returns what a route, "/config" or "/mode", has for a subject or a context itself.
func (r registry) ownSetting(route, scope, origin string) (s setting, err error) {
	err = r.get(route+"/"+url.PathEscape(scope), &s)
	if err == nil && s.Level == "" && s.Mode == "" || isNotFound(err) {
		return setting{}, nil
	}
	s.origin = origin
	return s, err
}

// inherited returns the setting of a subject that has none of its own. It is requested for the
// subject, since the user may have rights on that alone.
func (r registry) inherited(route, subject string) (s setting, err error) {
	if context := rest.ContextOf(subject); context != "" {
		if s, err := r.ownSetting(route, context, fromContext); err == nil && s.origin != "" {
			return s, nil
		}
	}
	err = r.get(route+"/"+url.PathEscape(subject), &s, sr.DefaultToGlobal)
	if isNotFound(err) { // not every registry knows the parameter
		err = r.get(route, &s)
	}
	s.origin = fromRegistry
	return s, err
}

// setting returns the setting that is in force for a subject.
func (r registry) setting(route, subject string) (setting, error) {
	if s, err := r.ownSetting(route, subject, fromSubject); err != nil || s.origin != "" {
		return s, err
	}
	return r.inherited(route, subject)
}

// command returns one of "troupe schema" for a subject, or for a version of it unless that is 0.
func (r registry) command(verb, subject string, number int, flags ...string) text.Command {
	return text.Command{Name: "troupe schema " + verb, Args: []string{argument(subject, number)}, Flags: flags}.With(r.User.RegistryFlags...)
}

// argument returns SUBJECT[:VERSION]. A colon at the end keeps a name from being read as that.
func argument(subject string, number int) string {
	switch {
	case number > 0:
		return subject + ":" + strconv.Itoa(number)
	case strings.Contains(strings.TrimPrefix(subject, rest.ContextOf(subject)), ":"):
		return subject + ":"
	}
	return subject
}

func versionURL(path, subject string, number int) string {
	return web.URL(path, "name", subject, "version", strconv.Itoa(number))
}
