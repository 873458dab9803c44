package rights

import (
	"encoding/json"
	"slices"
	"strings"
)

// payloadCheck decides on the header and the body of a message whose subject is allowed. It ignores
// errors in JSON, because JetStream refuses what is malformed.
type payloadCheck func(c *client, header, body []byte) verdict

// payloadCheck returns nil if the subject of a message shows all rights that it needs.
func (c *client) payloadCheck(s string, hasHeader, hasReply bool) (check payloadCheck) {
	switch {
	case strings.HasPrefix(s, apiPrefix):
		return c.requestCheck(s)
	case hasHeader && !c.super:
		c.rules.stored.Visit(s, func(one *claim) {
			check = func(c *client, header, _ []byte) verdict { return c.headers(one, s, header, hasReply) }
		})
	}
	return check
}

func (c *client) requestCheck(s string) (check payloadCheck) {
	requestKinds.Visit(s, func(kind *requestKind) {
		name, rest := kind.stream(s)
		switch {
		case kind.admin && kind.change != "":
			exists := strings.HasPrefix(s, streamPrefix+"UPDATE.")
			check = func(c *client, _, body []byte) verdict { return c.configure(name, exists, body) }
		case c.super:
		case kind.selects != nil && len(c.denialsIn(kind.operation, name)) > 0:
			check = func(c *client, _, body []byte) verdict {
				v := c.messages(kind.operation, name, kind.selects(rest, body)...)
				if v.Allowed && kind.delivers {
					return c.deliver(body)
				}
				return v
			}
		case kind.delivers:
			check = func(c *client, _, body []byte) verdict { return c.deliver(body) }
		case strings.HasPrefix(s, streamPrefix+"INFO."):
			check = func(c *client, _, body []byte) verdict { return c.inform(name, body) }
		}
	})
	return check
}

// deliver decides on the subject to which a request has a push consumer or a backup sent.
func (c *client) deliver(body []byte) verdict {
	type target struct {
		To string `json:"deliver_subject"`
	}
	var request struct {
		target
		Config target
	}
	_ = json.Unmarshal(body, &request)
	v := allowed
	for _, to := range given(request.To, request.Config.To) {
		v = firstRefusal(v, c.direct(to))
	}
	v.advice = "its deliver_subject needs the right to publish"
	return v
}

// inform decides on a request for information. The subjects of messages are the keys of records, so
// a list of them needs READ.
func (c *client) inform(name string, body []byte) verdict {
	var request struct {
		Filter string `json:"subjects_filter"`
	}
	_ = json.Unmarshal(body, &request)
	if request.Filter == "" {
		return allowed
	}
	return c.messages(read, name, request.Filter)
}

// given returns the filters that are not empty.
func given(filters ...string) []string {
	return slices.DeleteFunc(filters, func(f string) bool { return f == "" })
}

func selectedByGet(_ string, body []byte) []string {
	var request struct {
		Last string `json:"last_by_subj"`
		Next string `json:"next_by_subj"`
	}
	_ = json.Unmarshal(body, &request)
	return given(request.Last, request.Next)
}

func selectedByDirectGet(rest string, body []byte) []string {
	if rest != "" {
		return []string{rest}
	}
	var request struct {
		Several []string `json:"multi_last"`
	}
	_ = json.Unmarshal(body, &request)
	return append(request.Several, selectedByGet("", body)...)
}

func selectedByConsumer(_ string, body []byte) []string {
	var request struct {
		Config struct {
			One     string   `json:"filter_subject"`
			Several []string `json:"filter_subjects"`
		}
	}
	_ = json.Unmarshal(body, &request)
	return append(request.Config.Several, given(request.Config.One)...)
}

func selectedByPurge(_ string, body []byte) []string {
	var request struct{ Filter string }
	_ = json.Unmarshal(body, &request)
	return given(request.Filter)
}
