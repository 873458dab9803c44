package rights

import (
	"encoding/json"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// requestAdvisory is the subject of the advisories that repeat a request and its response. The
// others have their stream in the subject: $JS.EVENT.<class>.<object>.<event>.<stream>.
const requestAdvisory = server.JSAuditAdvisory

// advisedStream returns the stream that the subject of an advisory names, or a filter for some.
func advisedStream(s string) (name string, ok bool) {
	const position = 5
	if !strings.HasPrefix(s, eventPrefix) {
		return "", false
	}
	tokens := strings.Split(s, ".")
	if len(tokens) <= position || !subject.Literal(tokens[position]) {
		return "", false
	}
	return tokens[position], true
}

// advisories decides on taking all advisories that match a filter.
func (c *client) advisories(filter string) verdict {
	if name, ok := advisedStream(filter); ok {
		return c.messages(read, name)
	}
	if subject.Overlap(filter, eventPrefix+"ADVISORY.>") || subject.Overlap(filter, eventPrefix+"METRIC.>") {
		return c.readAll()
	}
	return allowed
}

// advisedRequest decides on an advisory about a request, by its body.
func (c *client) advisedRequest(body []byte) verdict {
	var advisory struct{ Subject string }
	_ = json.Unmarshal(body, &advisory) // without a subject, it can be about any stream
	if advisory.Subject == apiPrefix+"INFO" {
		return allowed
	}
	name := ""
	requestKinds.Visit(advisory.Subject, func(kind *requestKind) {
		if kind.position >= 0 {
			name, _ = kind.stream(advisory.Subject)
		}
	})
	if name == "" {
		return c.readAll()
	}
	return c.messages(read, name)
}

// readAll decides on reading all messages of all streams.
func (c *client) readAll() verdict {
	v := c.topic(read, unruled)
	if !v.Allowed {
		v.Name = "*"
	}
	for s := range inOrder(c.rules.streams) {
		if v.Allowed {
			v = c.messages(read, s.topic)
		}
	}
	return v
}
