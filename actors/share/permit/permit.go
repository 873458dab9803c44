// Package permit decides what a share group's settings may do to a topic. The broker copies and
// keeps records for the users who have made the settings, so it needs their rights at that moment.
// A setting without an author is trusted: a super user or an earlier release has made it.
package permit

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Permit is what the authors' rights mean for a group's dead letters from one topic.
type Permit struct {
	// Refusal is why no letter may be written; empty if they may.
	Refusal string
	// IsForeign: they are refused because of an author who is not known to have ever had a right to
	// the topic. Retention and compaction do not wait for them.
	IsForeign bool
}

// Settings returns a group's settings as they apply to a topic. A revoked right stops the letters
// but still keeps the records, so that no job is lost when a user leaves.
func Settings(img *image.Image, l setting.Layers, group, topic string) (s setting.Share, p Permit) {
	s = img.Share(group, l)
	own, policy := img.Config(message.ResourceGroup, group), access.NewPolicy(l)
	if policy == nil {
		return s, p
	}
	for _, name := range setting.Authored {
		for _, a := range access.DecodeAuthors(own[setting.AuthorPrefix+name]) {
			mustRead := policy.AuthorMustRead(img, a, name, own)
			mayRead := mayReadAll(img, policy, a, topic)
			isForeign := !mayRead && !slices.Contains(a.Topics, topic)
			switch {
			case !mustRead:
			case name == setting.RetentionHold:
				s.HoldsRetention = s.HoldsRetention && !isForeign
			case s.DeadLetterTopic == "":
			case !mayRead:
				p = Permit{Refusal: refusal(name, "read", topic), IsForeign: p.IsForeign || isForeign}
			case name != setting.DeadLetterTopic:
			case !policy.AuthorMay(img, a, kmsg.ACLOperationWrite, s.DeadLetterTopic):
				p.Refusal = refusal(name, "write to", s.DeadLetterTopic)
			}
			// The expired records would be copied as soon as somebody corrects the settings.
			if name == setting.RecordTTL && isForeign && p.Refusal != "" {
				s.Index.TTLMillis = 0
			}
		}
	}
	return s, p
}

// mayReadAll reports whether an author may read a topic, and every NATS subject that it can have.
func mayReadAll(img *image.Image, policy *access.Policy, a access.Author, topic string) bool {
	return policy.AuthorMay(img, a, kmsg.ACLOperationRead, topic) &&
		(policy.IsSuperUser(a.Principal) || config.DeniedSubjectOf(img, new(a.Client()), topic) == nil)
}

func refusal(name, verb, topic string) string {
	return fmt.Sprintf("the user who has set %s may not %s the topic %s: "+
		"grant that right, or set it again as a user who has it", name, verb, topic)
}
