package permit

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// imageWith has a queue with one authored setting, whose author has all rights to some topics.
func imageWith(t *testing.T, name string, author access.Author, topics []string) *image.Image {
	var records []message.MetadataRecord
	group := message.Resource{Kind: message.ResourceGroup, Name: "g"}
	for key, value := range map[string]string{
		setting.DeadLetterTopic: "dlq.g", setting.DeadLetterCopy: "true", setting.RetentionHold: "true",
		setting.RecordTTL: "1", setting.AuthorPrefix + name: access.EncodeAuthors([]access.Author{author}),
	} {
		records = append(records, &message.ConfigRecord{Resource: group, Key: key, Value: &value})
	}
	for _, topic := range topics {
		records = append(records, &message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeTopic,
			Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: topic, Principal: author.Principal, Host: "*",
			Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeAllow}})
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func TestSettings(t *testing.T) {
	type outcome struct{ refused, foreign, noHold, noTTL bool }
	layers := setting.Layers{Static: setting.NewValues(map[string]string{"authorizer.class.name": "acl"})}
	for _, c := range []struct {
		name, has, had string
		want           outcome
	}{
		{"none", "", "", outcome{}},
		{setting.DeadLetterTopic, "jobs dlq.g", "", outcome{}},
		{setting.DeadLetterTopic, "dlq.g", "", outcome{refused: true, foreign: true}},
		{setting.DeadLetterTopic, "dlq.g", "jobs", outcome{refused: true}},
		{setting.DeadLetterTopic, "jobs", "", outcome{refused: true}},
		{setting.DeadLetterCopy, "", "", outcome{refused: true, foreign: true}},
		{setting.RetentionHold, "", "other", outcome{noHold: true}},
		{setting.RetentionHold, "", "jobs", outcome{}},
		{setting.RecordTTL, "", "", outcome{}},
		{setting.RecordTTL, "dlq.g", "", outcome{refused: true, foreign: true, noTTL: true}},
	} {
		author := access.Author{Principal: "User:a", Topics: strings.Fields(c.had)}
		img := imageWith(t, c.name, author, strings.Fields(c.has))
		s, p := Settings(img, layers, "g", "jobs")
		if got := (outcome{p.Refusal != "", p.IsForeign, !s.HoldsRetention, s.Index.TTLMillis == 0}); got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
		if _, p := Settings(img, setting.Layers{}, "g", "jobs"); p != (Permit{}) {
			t.Errorf("%+v without an authorizer: %+v", c, p)
		}
	}
}

func TestADeniedSubjectStopsDeadLetters(t *testing.T) {
	layers := setting.Layers{Static: setting.NewValues(map[string]string{"authorizer.class.name": "acl"})}
	author := access.Author{Principal: "User:a"}
	for subjects, isRefused := range map[string]bool{"pay.>": true, "ads.>": false} {
		img, _, err := imageWith(t, setting.DeadLetterTopic, author, []string{"jobs", "dlq.g"}).Apply(2,
			&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: "jobs"},
				Key: "nats.subjects", Value: &subjects},
			&message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Name: "pay.boss",
				Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: author.Principal, Host: "*",
				Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeDeny}})
		if err != nil {
			t.Fatal(err)
		}
		if _, p := Settings(img, layers, "g", "jobs"); (p.Refusal != "") != isRefused {
			t.Errorf("with the subjects %s: %+v", subjects, p)
		}
	}
}
