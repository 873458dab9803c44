package metadata

import (
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

func person(user string, names ...string) message.Person {
	return message.Person{Principal: message.UserPrefix + user, Names: names}
}

func blockBy(client message.Person, name string) *message.AlterBlock {
	return &message.AlterBlock{Block: message.Block{Name: name, By: client.Principal}, Client: client}
}

func liftBy(client message.Person, name string) *message.AlterBlock {
	return &message.AlterBlock{Block: message.Block{Name: name}, Lift: true, Client: client}
}

func TestABlockMatchesUsersAndReadableNames(t *testing.T) {
	s, root := newSecurityTest(t), person("root")
	known := &message.NotePeople{People: []message.Person{person("1", "Ann"), person("2", "bob")}}
	for _, request := range []any{known, blockBy(root, "ann"), blockBy(root, "User:bob"),
		&message.NotePeople{People: []message.Person{person("1", "renamed"), person("3", "ann")}}} {
		expectCodes(t, ask[*message.Results](s, request), message.OK)
	}
	snapshot, _, err := image.Empty().Apply(s.img.Index, s.img.Records()...)
	if err != nil || snapshot.NameOf("User:1") != "renamed" {
		t.Fatalf("a snapshot lacks the name: %v", err)
	}
	for _, c := range []struct {
		who  message.Person
		want bool
	}{
		{person("ann"), true}, {person("1"), true}, {person("3"), true}, {person("4", "x", "ANN"), true},
		{person("CN=ann,O=shop"), true}, {person("bob"), true},
		{person("Ann"), false}, {person("an"), false}, {person("anna"), false}, {person("2", "bob"), false},
		{person("CN=anna,O=ann"), false}, {person("5", "User:bob"), false}, {root, false},
	} {
		for _, img := range []*image.Image{s.img, snapshot} {
			if got := img.BlockOf(c.who) != nil; got != c.want {
				t.Errorf("%v is blocked: %t", c.who, got)
			}
		}
	}
}

func TestLiftingABlockLeavesTheOthers(t *testing.T) {
	s, root := newSecurityTest(t), person("root")
	expectCodes(t, ask[*message.Results](s, blockBy(root, "ann")), message.OK)
	expectCodes(t, ask[*message.Results](s, blockBy(root, "User:ann")), message.OK)
	before := s.img
	expectCodes(t, ask[*message.Results](s, liftBy(root, "ann")), message.OK)
	if s.img.BlockOf(person("ann")) == nil || s.img.BlockOf(person("1", "ann")) != nil {
		t.Error("the wrong block was lifted")
	}
	if before.BlockOf(person("1", "ann")) == nil || before.ACLVersion() == s.img.ACLVersion() {
		t.Error("the older image has changed, or cached decisions would stay")
	}
	expectCodes(t, ask[*message.Results](s, liftBy(root, "ann")), message.ResourceNotFound)
}

func TestARepeatedBlockKeepsItsAuthorAndPrincipals(t *testing.T) {
	s := newSecurityTest(t)
	first := blockBy(person("root"), "ann")
	first.Block.Principals = []string{"User:1"}
	first.Block.Reason = "left"
	expectCodes(t, ask[*message.Results](s, first), message.OK)
	expectCodes(t, ask[*message.Results](s, blockBy(person("bob"), "ann")), message.OK)
	if got := s.img.Block("ann"); !reflect.DeepEqual(*got, first.Block) {
		t.Errorf("the block is %+v", got)
	}
}

func TestOneOperatorAlwaysRemains(t *testing.T) {
	s, ann, bob := newSecurityTest(t), person("1", "ann"), person("bob")
	expectCodes(t, ask[*message.Results](s, blockBy(ann, "ann")), message.PolicyViolation)
	expectCodes(t, ask[*message.Results](s, blockBy(bob, "ann")), message.OK)
	expectCodes(t, ask[*message.Results](s, blockBy(ann, "bob")), message.ClusterAuthorizationFailed)
	expectCodes(t, ask[*message.Results](s, liftBy(ann, "ann")), message.ClusterAuthorizationFailed)
}

func TestBlocksThatStopNoLoginAreRefused(t *testing.T) {
	s := newSecurityTest(t)
	for _, name := range []string{"", "User:", " ann", "*", "User:*", "Group:payments", "ANONYMOUS", "User:ANONYMOUS",
		"a\x00", strings.Repeat("a", securityNameMax+1)} {
		expectCodes(t, ask[*message.Results](s, blockBy(person("root"), name)), message.InvalidRequest)
	}
	ofNode := blockBy(person("root"), "ann")
	ofNode.Block.Principals = []string{"Troupe:balancer"}
	expectCodes(t, ask[*message.Results](s, ofNode), message.InvalidRequest)
}

func TestABlockSparesSuperUsersUntilOneSetsIt(t *testing.T) {
	s, boss := newSecurityTest(t), person("1", "ann")
	byOperator := blockBy(person("operator"), "ann")
	byOperator.Block.Spared = []string{boss.Principal}
	for i, step := range []struct {
		request any
		want    bool
	}{
		{byOperator, false}, {&message.NotePeople{People: []message.Person{boss}}, false}, {byOperator, false},
		{blockBy(person("root"), "ANN"), true}, {liftBy(person("root"), "ANN"), false},
		{blockBy(person("root"), "ann"), true}, {byOperator, true},
	} {
		expectCodes(t, ask[*message.Results](s, step.request), message.OK)
		if got := s.img.BlockOf(boss) != nil; got != step.want || s.img.BlockOf(person("2", "ann")) == nil {
			t.Errorf("after step %d the super user is blocked: %t, or a namesake is not", i, got)
		}
	}
}
