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

// imageWithReaders takes rules such as "+User:a@jobs" for READ on the topics with a prefix.
func imageWithReaders(t *testing.T, rules string) *image.Image {
	var records []message.MetadataRecord
	for rule := range strings.FieldsSeq(rules) {
		principal, prefix, _ := strings.Cut(rule[1:], "@")
		acl := message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypePrefixed,
			Name: prefix, Principal: principal, Host: "*", Operation: kmsg.ACLOperationRead,
			Permission: kmsg.ACLPermissionTypeAllow}
		if rule[0] == '-' {
			acl.Permission = kmsg.ACLPermissionTypeDeny
		}
		records = append(records, &message.ACLRecord{ACL: acl})
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func TestCopiesGetNoNewReaders(t *testing.T) {
	for _, c := range []struct {
		rules, isOpen string
		want          bool
	}{
		{"+User:a@jobs", "false", true},
		{"+User:a@jobs", "true", false},
		{"", "true", true},
		{"+User:a@dlq.", "true", true},
		{"+User:a@jobs +User:a@dlq.", "false", true},
		{"+User:a@jobs +User:b@dlq.", "false", false},
		{"+User:a@jobs +User:root@dlq.", "false", true},
		{"+User:a@jobs +User:b@dlq. -User:b@dlq.g", "false", true},
		{"+User:*@jobs +User:b@dlq.", "false", true},
		{"+User:*@jobs -User:b@jobs +User:b@dlq.", "false", false},
		{"+User:*@jobs -User:c@jobs +User:b@dlq.", "false", true},
		{"+User:*@jobs -Group:c@jobs +User:b@dlq.", "false", false},
		{"+User:*@jobs -User:b@jobs +User:*@dlq. -User:b@dlq.", "false", true},
	} {
		l := setting.Layers{Static: setting.NewValues(map[string]string{"authorizer.class.name": "acl",
			"super.users": "User:root", "allow.everyone.if.no.acl.found": c.isOpen})}
		if got := MayCopy(imageWithReaders(t, c.rules), l, "jobs", "dlq.g"); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestANamedDeadLetterTopicIsTaken(t *testing.T) {
	img := imageWith(t, "none", access.Author{}, nil)
	l := setting.Layers{Static: setting.NewValues(map[string]string{"authorizer.class.name": "acl"})}
	if !IsTaken(img, l, "dlq.g") || IsTaken(img, l, "dlq.h") || IsTaken(img, setting.Layers{}, "dlq.g") {
		t.Error("only dlq.g is taken, and only with ACLs")
	}
}
