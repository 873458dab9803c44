package access

import (
	"encoding/json"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Author is a user who has set one of setting.Authored. A list of them is stored as JSON.
type Author struct {
	Principal string     `json:"principal"`
	Address   netip.Addr `json:"address"`
	// Groups were in the user's token at that time. They are the result of Groups.Encode.
	Groups []string `json:"groups,omitempty"`
	// Topics are those of the group that the user could read at that time.
	Topics []string `json:"topics,omitempty"`
}

// EncodeAuthors returns the stored form of a setting's authors.
func EncodeAuthors(all []Author) string {
	encoded, _ := json.Marshal(all) // its types cannot fail
	return string(encoded)
}

// DecodeAuthors reads the stored form. A malformed one stands for a user without a name.
func DecodeAuthors(stored string) (all []Author) {
	if stored != "" && json.Unmarshal([]byte(stored), &all) != nil {
		return []Author{{}}
	}
	return all
}

// Client returns the author as the rules see it.
func (a Author) Client() Client {
	return Client{Principal: a.Principal, Address: a.Address, Groups: NewGroups(a.Groups)}
}

// AuthorMay reports whether an author may do something to a topic now.
func (p *Policy) AuthorMay(img *image.Image, a Author, op kmsg.ACLOperation, topic string) bool {
	return p.Decide(img, a.Client(), Action{op, kmsg.ACLResourceTypeTopic, topic}).Allowed
}

// AuthorMustRead reports whether the author of a setting needs the right to read the topics of a
// group with these settings. For one that only makes records dead, that is so if the author can
// read their copies.
func (p *Policy) AuthorMustRead(img *image.Image, a Author, name string, own map[string]string) bool {
	isOn := func(name string) bool { return strings.EqualFold(strings.TrimSpace(own[name]), "true") }
	target := strings.TrimSpace(own[setting.DeadLetterTopic])
	switch name {
	case setting.DeadLetterTopic:
		return target != ""
	case setting.DeadLetterCopy, setting.RetentionHold:
		return isOn(name)
	}
	return target != "" && isOn(setting.DeadLetterCopy) && p.AuthorMay(img, a, kmsg.ACLOperationRead, target)
}
