package rights

import (
	"bytes"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/persistence/record"
)

// HeaderPrefix begins the names of all headers that need a right.
const HeaderPrefix = "Nats-"

// headers decides on the header block of a message that a stream takes on a subject.
func (c *client) headers(to *claim, s string, block []byte, hasReply bool) verdict {
	all := map[string]string{} // the stream heeds the first value of a name
	_, block, _ = bytes.Cut(block, []byte(lineEnd))
	for line := range bytes.SplitSeq(block, []byte(lineEnd)) {
		name, value, ok := bytes.Cut(line, []byte(":"))
		if _, seen := all[string(name)]; !ok || seen || !bytes.HasPrefix(name, []byte(HeaderPrefix)) {
			continue
		}
		h := record.Header{Key: name, Value: bytes.TrimSpace(value)}
		all[string(name)] = string(h.Value)
		if acts(h) {
			if v := c.act(to.topic, h); !v.Allowed {
				return v
			}
		}
	}
	stored := c.rules.stream(to.topic).storedAs(s)
	return firstRefusal(c.replaces(to.topic, stored, all), c.reveals(to.topic, stored, all, hasReply))
}

// replaces decides on the subjects whose messages a message removes. WRITE on the stream is enough
// for that, unless a rule denies deleting the subject.
func (c *client) replaces(topic, stored string, all map[string]string) verdict {
	subjects := []string{all[server.JSScheduler]}
	if all[server.JSMsgRollup] != "" || all[server.JSSchedulePattern] != "" {
		subjects = append(subjects, stored)
	}
	if all[server.JSScheduleRollup] != "" {
		subjects = append(subjects, all[server.JSScheduleTarget])
	}
	v := allowed
	for _, s := range given(subjects...) {
		v = firstRefusal(v, c.avoids(remove, c.denialsIn(remove, topic), s))
	}
	return v
}

// reveals decides on what the response to a message shows of stored ones: a counter's total, the id
// of the last message, or whether another subject has messages. A batch has one response for all.
func (c *client) reveals(topic, stored string, all map[string]string, hasReply bool) verdict {
	v := allowed
	if !hasReply && all[server.JSBatchId] == "" {
		return v
	}
	if all[server.JSMessageIncr] != "" {
		v = c.messages(read, topic, stored)
	}
	if other := all[server.JSExpectedLastSubjSeqSubj]; other != "" && other != stored {
		v = firstRefusal(v, c.messages(read, topic, other))
	}
	if all[server.JSExpectedLastMsgId] != "" {
		v = firstRefusal(v, c.messages(read, topic))
	}
	return v
}

// acts reports whether a header of a stored message makes its stream copy, write or delete others.
func acts(h record.Header) bool {
	switch string(h.Key) {
	case server.JSMsgRollup, server.JSScheduleRollup:
		return strings.EqualFold(string(h.Value), server.JSMsgRollupAll)
	case server.JSScheduleSource, server.JSScheduleTarget, server.JSScheduler:
		return len(h.Value) > 0
	}
	return false
}

// act decides on a header that acts. It does so in each stream that the message is republished to.
func (c *client) act(topic string, h record.Header) verdict {
	v, value := allowed, string(h.Value)
	for _, one := range c.rules.reachedFrom(topic) {
		switch string(h.Key) {
		case server.JSMsgRollup, server.JSScheduleRollup:
			v = c.messages(remove, one)
		case server.JSScheduleSource:
			v = c.messages(read, one, value)
		default:
			v = c.messages(write, one, value)
		}
		if !v.Allowed {
			break
		}
	}
	return v
}

// ArmsStoredHeaders reports whether a change of nats.stream can give stored headers an effect for
// which no right was checked.
func ArmsStoredHeaders(before, after string) bool { return config.ArmsStoredHeaders(before, after) }

// Producer decides on the headers of a Kafka client's records, as on those of a NATS client. It is
// for one goroutine.
type Producer struct {
	Policy *access.Policy
	Image  *image.Image
	Who    access.Client
	// client is nil until a header needs a right.
	client *client
	// fullAuthor and requiredAuthor are the headers that name it; empty until a schedule needs them.
	fullAuthor, requiredAuthor string
}

// Lacks returns the right that the producer lacks for a header in a topic, if there is one.
func (p *Producer) Lacks(topic string, h record.Header) (access.Action, bool) {
	if !acts(h) {
		return access.Action{}, false
	}
	if p.client == nil {
		p.client = newClient(NewRules(p.Policy, false).For(p.Image), p.Who)
	}
	if p.client.super {
		return access.Action{}, false
	}
	// The stream reads such a value escaped, and so as another subject.
	if bytes.ContainsFunc(h.Value, func(r rune) bool { return r < ' ' || r > '~' }) {
		h.Value = []byte(">")
	}
	v := p.client.act(topic, h)
	return v.Action, !v.Allowed
}
