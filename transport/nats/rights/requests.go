package rights

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message/subject"
)

const (
	apiPrefix    = "$JS.API."
	streamPrefix = "$JS.API.STREAM."
	pullPrefix   = "$JS.API.CONSUMER.MSG.NEXT."
)

// isRequest reports whether a subject is one that clients send to JetStream.
func isRequest(s string) bool {
	rest, ok := strings.CutPrefix(s, "$JS.")
	return ok && slices.Contains([]string{"API", "ACK", "FC", "SNAPSHOT"}, firstToken(rest))
}

// requestKind is the rights that a request needs.
type requestKind struct {
	// operation is the right on the stream whose name is the token at position; 0: none.
	operation kmsg.ACLOperation
	position  int
	// admin is set if it needs ALTER on the cluster, and lists if it needs DESCRIBE on every stream.
	admin, lists bool
	// change is what it does to the stream, for the audit log; empty: nothing.
	change string
}

// stream returns the name of the stream that a request of this kind is about.
func (k requestKind) stream(s string) string {
	for range 1 + k.position { // after $JS
		_, s, _ = strings.Cut(s, ".")
	}
	return firstToken(s)
}

// requestKinds finds the kind of a request. No subject has two kinds.
var requestKinds = func() (all subject.Routes[requestKind]) {
	// % stands for the stream's name.
	add := func(kind requestKind, patterns ...string) {
		for _, p := range patterns {
			kind.position = slices.Index(strings.Split(p, "."), "%")
			all.Add("$JS."+strings.Replace(p, "%", "*", 1), kind)
		}
	}
	add(requestKind{operation: read}, "API.STREAM.MSG.GET.%", "API.DIRECT.GET.%", "API.DIRECT.GET.%.>", "ACK.%.>", "FC.%.>",
		"API.CONSUMER.NAMES.%", "API.CONSUMER.LIST.%", "API.CONSUMER.CREATE.%", "API.CONSUMER.CREATE.%.>",
		"API.CONSUMER.DURABLE.CREATE.%.*", "API.CONSUMER.INFO.%.*", "API.CONSUMER.PAUSE.%.*",
		"API.CONSUMER.RESET.%.*", "API.CONSUMER.UNPIN.%.*", "API.CONSUMER.MSG.NEXT.%.*")
	add(requestKind{operation: read, change: "delete a consumer of the stream"}, "API.CONSUMER.DELETE.%.*")
	add(requestKind{operation: kmsg.ACLOperationDelete, change: "delete the stream"}, "API.STREAM.DELETE.%")
	add(requestKind{operation: kmsg.ACLOperationDelete, change: "purge the stream"}, "API.STREAM.PURGE.%")
	add(requestKind{operation: kmsg.ACLOperationDelete, change: "delete a message of the stream"}, "API.STREAM.MSG.DELETE.%")
	add(requestKind{operation: kmsg.ACLOperationDescribe}, "API.STREAM.INFO.%")
	add(requestKind{operation: read, admin: true}, "API.STREAM.SNAPSHOT.%")
	add(requestKind{admin: true, change: "create the stream"}, "API.STREAM.CREATE.%", "API.STREAM.CREATE.%.>")
	add(requestKind{admin: true, change: "change the stream"}, "API.STREAM.UPDATE.%", "API.STREAM.UPDATE.%.>")
	add(requestKind{admin: true, change: "restore the stream"}, "API.STREAM.RESTORE.%", "API.STREAM.RESTORE.%.>")
	add(requestKind{admin: true}, "API.STREAM.LEADER.>", "API.STREAM.PEER.>", "API.CONSUMER.LEADER.>", "API.META.>", "API.SERVER.>",
		"API.ACCOUNT.>", "SNAPSHOT.>")
	add(requestKind{lists: true}, "API.STREAM.NAMES", "API.STREAM.LIST")
	add(requestKind{}, "API.INFO")
	return all
}()

// request decides on a request to JetStream. Only super users send those of an unknown kind.
func (c *client) request(s string) verdict {
	v := forbidden(write, s)
	requestKinds.Visit(s, func(kind requestKind) {
		v = allowed
		if kind.admin {
			v = c.administer()
		}
		if kind.lists {
			v = c.list()
		}
		if kind.operation != 0 && v.Allowed {
			v = c.stream(kind.operation, kind.stream(s))
		}
	})
	return v
}

// list decides on a list of all streams.
func (c *client) list() verdict {
	for _, s := range c.rules.streams {
		if v := c.decide(onTopic(kmsg.ACLOperationDescribe, s.topic)); !v.Allowed {
			return v
		}
	}
	return allowed
}

// bodyCheck decides on the body of a request about a stream.
type bodyCheck func(c *client, stream string, body []byte) verdict

// bodyCheckOf returns nil if the subject of a request shows all rights that it needs.
func bodyCheckOf(s string) (check bodyCheck, stream string) {
	rest, ok := strings.CutPrefix(s, streamPrefix)
	if !ok {
		return nil, ""
	}
	verb, rest, _ := strings.Cut(rest, ".")
	switch verb {
	case "CREATE", "UPDATE", "RESTORE":
		check = (*client).configure
	case "INFO":
		check = (*client).inform
	}
	return check, firstToken(rest)
}

// inform decides on a request for information. The subjects of messages are the keys of records, so
// a list of them needs READ.
func (c *client) inform(name string, body []byte) verdict {
	var request struct {
		Filter string `json:"subjects_filter"`
	}
	_ = json.Unmarshal(body, &request) // JetStream refuses what is malformed
	if request.Filter == "" {
		return allowed
	}
	return c.stream(read, name)
}

// copying is the part of a stream's configuration that moves messages to other streams.
type copying struct {
	Mirror    origin
	Sources   []origin
	Republish *struct{}
}

type origin struct{ Name string }

// configure decides on the configuration of a stream. Only a client that may read a stream has its
// messages copied.
func (c *client) configure(name string, body []byte) verdict {
	var request struct {
		copying
		Config copying // of a restore
	}
	_ = json.Unmarshal(body, &request) // JetStream refuses what is malformed
	for _, one := range []copying{request.copying, request.Config} {
		origins := append(one.Sources, one.Mirror)
		if one.Republish != nil {
			origins = append(origins, origin{name})
		}
		for _, o := range origins {
			if v := c.stream(read, o.Name); o.Name != "" && !v.Allowed {
				return v
			}
		}
	}
	return allowed
}
