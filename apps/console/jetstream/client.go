package jetstream

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/nats-io/nats.go"

	"github.com/troupe-broker/troupe/apps/console/provenance"
	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// requestTimeout outlasts the wait of a node for the leaders of the streams in a list.
	requestTimeout = 6 * time.Second
	// refusalInterval is how often a waiting request looks for its refusal.
	refusalInterval = 10 * time.Millisecond
	// listedMax bounds the streams or consumers of a list.
	listedMax = 20_000
	// parallelRequests is how many requests a page sends at once.
	parallelRequests = 4
)

// client is a request of a user with the user's connection.
type client struct {
	*web.Request
	conn *nats.Conn
}

// isToken reports whether a name stays one literal token in a subject. Another name could turn a
// request into a different one.
func isToken(name string) bool {
	const bytesMax = 1024
	return name != "" && name != "*" && name != ">" && len(name) <= bytesMax &&
		!strings.ContainsFunc(name, func(r rune) bool { return r == '.' || r == ' ' || r < unicode.MaxASCII && unicode.IsControl(r) })
}

// send returns the response to a message. A server responds to none that it refuses: it reports a
// violation on the connection.
func (c client) send(m *nats.Msg) ([]byte, error) {
	ctx, cancel := context.WithTimeout(c.Context(), requestTimeout)
	defer cancel()
	earlier := c.conn.LastError()
	isRefused := func() bool {
		last := c.conn.LastError()
		return errors.Is(last, nats.ErrPermissionViolation) && last != earlier && strings.Contains(last.Error(), strconv.Quote(m.Subject))
	}
	go func() {
		for !isRefused() {
			if !delay.For(ctx, refusalInterval) {
				return
			}
		}
		cancel()
	}()
	response, err := c.conn.RequestMsgWithContext(ctx, m)
	switch {
	case err == nil:
		return response.Data, nil
	case errors.Is(err, context.Canceled) && c.Context().Err() == nil:
		return nil, web.Errorf(http.StatusForbidden,
			"You do not have permission for this. A stream uses the ACLs of its topic, and an ACL can also deny individual subjects.")
	case errors.Is(err, nats.ErrNoResponders), errors.Is(err, context.DeadlineExceeded):
		return nil, web.Errorf(http.StatusServiceUnavailable,
			"JetStream does not answer. The node that leads the stream may be down: the overview shows which.")
	}
	return nil, err
}

// errNotFound is wrapped by the error for a stream, a consumer or a message that does not exist.
var errNotFound = web.Errorf(http.StatusNotFound, "It does not exist, or has been deleted.")

// exchange sends a message, and decodes the response or its error.
func (c client) exchange(m *nats.Msg, response any) error {
	data, err := c.send(m)
	if err != nil {
		return err
	}
	var failure struct{ Error *nats.APIError }
	if err := errors.Join(json.Unmarshal(data, &failure), json.Unmarshal(data, response)); err != nil {
		return fmt.Errorf("the response is not that of JetStream: %w", err)
	}
	switch e := failure.Error; {
	case e == nil:
		return nil
	case e.Code == http.StatusNotFound:
		return fmt.Errorf("%w JetStream reports: %s", errNotFound, e.Description)
	case e.Code == http.StatusServiceUnavailable, e.Code == http.StatusForbidden:
		return web.Errorf(e.Code, "JetStream cannot serve the request: %s.", e.Description)
	default:
		return web.Invalid("JetStream has refused the request: %s.", e.Description)
	}
}

// fields are the body of a request.
type fields map[string]any

// selectsSubjects reports whether the response would reveal which keys a stream has.
func (f fields) selectsSubjects() bool {
	return slices.ContainsFunc([]string{"subjects_filter", "filter", "last_by_subj", "next_by_subj"}, func(name string) bool {
		return f[name] != nil && f[name] != ""
	})
}

// call sends a request such as "STREAM.INFO" for a stream and maybe a consumer. response may be
// nil.
func (c client) call(api string, body fields, response any, names ...string) error {
	if api == "STREAM.DELETE" || api == "STREAM.PURGE" {
		if err := provenance.CheckReserved(c.Request, topicName(names[0])); err != nil {
			return err
		}
	}
	if body.selectsSubjects() {
		if decode.NewMasker(c.Context(), c.User, topicName(names[0])).CoversKeys() {
			return web.Errorf(http.StatusForbidden, "The keys of this stream are masked, so they cannot be listed or looked up.")
		}
	}
	m := nats.NewMsg("$JS.API." + api)
	for _, name := range names {
		if !isToken(name) {
			return web.Errorf(http.StatusNotFound, "%.100q is not a valid stream or consumer name.", name)
		}
		m.Subject += "." + name
	}
	if body != nil {
		m.Data, _ = json.Marshal(body) // it has only texts, numbers and times of this age
	}
	return c.exchange(m, cmp.Or(response, any(&struct{}{})))
}

// list is the streams, or the consumers of one.
type list[T any] struct {
	items []T
	// missing has the names of those that have not answered.
	missing []string
	total   int
}

func loadList[T any](c client, api string, names ...string) (l list[T], err error) {
	for offset := 0; offset < listedMax; {
		var part struct {
			Streams, Consumers []T
			Missing            []string
			Total, Limit       int
		}
		if err := c.call(api, fields{"offset": offset}, &part, names...); err != nil {
			return l, err
		}
		l.items = append(append(l.items, part.Streams...), part.Consumers...)
		l.missing = append(l.missing, part.Missing...)
		l.total = part.Total
		offset += part.Limit
		if part.Limit <= 0 || offset >= part.Total {
			break
		}
	}
	return l, nil
}

// gaps returns the notices for what a list lacks.
func (l list[T]) gaps(noun string) (blocks []web.Block) {
	if len(l.missing) > 0 {
		blocks = append(blocks, web.Notice{Tone: web.Warning, Title: "No answer from " + text.Plural(len(l.missing), noun),
			Text: "The leader of " + text.List(l.missing) + " is down or slow.", Links: []web.Link{{Text: "Overview", URL: web.URL("")}}})
	}
	if l.total > listedMax {
		blocks = append(blocks, web.Notice{Text: "These are the first of " + text.Plural(l.total, noun) + "."})
	}
	return blocks
}
