package rights

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/access"
)

// signaturePrefix begins the subscriptions that tell all nodes whose another subscription is. A
// session makes such a signature before each subscription of its client, and ends it afterwards:
//
//	_TROUPE.by.<the client, encoded>.<the filter>
//
// That of a member of a queue group is in the group _TROUPE.<its name>, and also takes deliveries.
const signaturePrefix = privatePrefix + "by."

// Signature is a client with a subscription.
type Signature struct {
	Who           access.Client
	Filter, Queue string
}

// Subscription returns the subject and the queue group by which the server knows a signature.
func (s Signature) Subscription() (filter, queue string) {
	who, _ := json.Marshal(s.Who) // it has only text and an address
	if s.Queue != "" {
		queue = privatePrefix + s.Queue
	}
	return signaturePrefix + base64.RawURLEncoding.EncodeToString(who) + "." + s.Filter, queue
}

// ParseSignature is the reverse of Subscription. ok is false for other subscriptions.
func ParseSignature(filter, queue string) (s Signature, ok bool) {
	rest, ok := strings.CutPrefix(filter, signaturePrefix)
	if !ok {
		return s, false
	}
	encoded, filter, _ := strings.Cut(rest, ".")
	s = Signature{Filter: filter, Queue: strings.TrimPrefix(queue, privatePrefix)}
	who, err := base64.RawURLEncoding.DecodeString(encoded)
	return s, err == nil && json.Unmarshal(who, &s.Who) == nil
}

// appendSignature appends the line that signs a subscription.
func (s *subscription) appendSignature(dst []byte, who access.Client) []byte {
	filter, queue := Signature{who, s.filter, s.queue}.Subscription()
	if queue == "" {
		return appendLine(dst, []byte("SUB"), []byte(filter), s.signatureID())
	}
	return appendLine(dst, []byte("SUB"), []byte(filter), []byte(queue), s.signatureID())
}

func (s *subscription) signatureID() []byte { return append([]byte{signatureMark}, s.id...) }

// appendEnd appends the lines that end a subscription and its signature.
func (s *subscription) appendEnd(dst []byte) []byte {
	return appendLine(appendLine(dst, []byte("UNSUB"), s.serverID()), []byte("UNSUB"), s.signatureID())
}

// MayConsume reports whether a subscriber counts as a client of a stream's consumers. It needs all
// subjects for a backup, which whole stands for, and of a stream that removes what is consumed.
func (r *Rules) MayConsume(who access.Client, name string, whole bool) bool {
	c := newClient(r, who)
	switch {
	case c.super:
		return true
	case whole || r.removesConsumed(name):
		return c.messages(read, name).Allowed
	}
	return c.stream(read, name).Allowed
}

// DeliveredFrom returns the stream of a delivery, by its reply. ok is false for other messages.
func DeliveredFrom(reply string) (name string, ok bool) {
	rest, ok := strings.CutPrefix(reply, deliveryPrefix)
	return firstToken(rest), ok
}
