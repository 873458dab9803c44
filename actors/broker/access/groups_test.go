package access

import (
	"encoding/json"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/claim"
)

func TestPossibleMembersAreDeniedAndNotAllowed(t *testing.T) {
	rule := func(principal, name string, permission kmsg.ACLPermissionType) message.ACL {
		return message.ACL{ResourceType: topic, Pattern: literal, Name: name, Principal: principal, Host: "*",
			Operation: kmsg.ACLOperationRead, Permission: permission}
	}
	img := imageOf(rule("User:*", "wages", allow), rule("Group:interns", "wages", deny),
		rule("Group:interns", "news", allow))
	for token, want := range map[string]struct{ isDenied, isAllowed bool }{
		`{}`:                            {true, false},
		`{"groups":null}`:               {true, false},
		`{"groups":[]}`:                 {false, false},
		`{"groups":"interns"}`:          {true, true},
		`{"groups":["/interns"]}`:       {true, true},
		`{"groups":"ops interns"}`:      {true, false},
		`{"groups":"/ops\t/interns"}`:   {true, false},
		`{"groups":"ops / sales"}`:      {false, false},
		`{"groups":["former interns"]}`: {false, false},
	} {
		var claims claim.Set
		if err := json.Unmarshal([]byte(token), &claims); err != nil {
			t.Fatal(err)
		}
		groups, err := GroupsOfToken(claims, "groups")
		if err != nil {
			t.Fatal(err)
		}
		stored := DecodeAuthors(EncodeAuthors([]Author{{Groups: groups.Encode()}}))[0]
		for _, g := range []*Groups{groups, NewGroups(stored.Groups)} {
			decide := func(name string) Decision {
				return (&Policy{}).Decide(img, Client{Groups: g}, Action{kmsg.ACLOperationRead, topic, name})
			}
			wages, news := decide("wages"), decide("news")
			if wages.Allowed == want.isDenied || news.Allowed != want.isAllowed ||
				wages.IsPresumed != (want.isDenied && !want.isAllowed) {
				t.Errorf("%s reads wages: %s; news: %s", token, wages, news)
			}
		}
	}
	if !UnknownGroups().AreNeeded(img) || UnknownGroups().AreNeeded(imageOf(rule("Group:interns", "news", allow))) {
		t.Error("unknown groups are needed exactly if a group has a deny")
	}
}
