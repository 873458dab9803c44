package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/console/sso"
)

func parseRoles(issuer, roles string) (File, error) {
	const file = "url: https://a.test\noidc: {issuer: 'https://%s', client-id: a}\nroles: %s"
	return Parse(fmt.Appendf(nil, file, issuer, roles))
}

func TestRolesThatAdmitStrangersOrNobodyAreRefused(t *testing.T) {
	for _, c := range [][3]string{
		{"accounts.google.com", "{default: viewer}", "roles.viewer.domains"},
		{"login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0", "{default: viewer}", "everybody"},
		{"login.test", "{default: root}", "not a role"},
		{"login.test", "{editor: {domains: ['*.corp.example']}}", "roles.editor.domains"},
		{"login.test", "{editor: {domains: ['@corp.example']}}", "not a domain"},
		{"login.test", "{editor: {domains: ['']}}", "not a domain"},
		{"login.test", "{}\nconnect-topics: ['kc-*']", "wildcards"},
	} {
		if _, err := parseRoles(c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s gives %v", c, err)
		}
	}
}

func TestWildcardsMatchNobodyAndRefusalsNameNobodyElse(t *testing.T) {
	f, err := parseRoles("login.test", `{viewer: {groups: ["*"], users: ["*@corp.example"]},
  editor: {groups: [secret], users: [secret@corp.example], domains: [secret.example]}}`)
	ann := &sso.Person{Subject: "17", Email: "ann@corp.example", Domain: "corp.example", Groups: []string{"sales"}}
	if err != nil || f.Roles.Of(ann) != NoRole || strings.Count(fmt.Sprint(f.Warnings()), "matches nobody") != 2 {
		t.Fatal(err, f.Warnings())
	}
	got := fmt.Sprint(Misses(ann, f.Roles, f.Roles))
	for want := range strings.FieldsSeq("viewer.groups viewer.users editor.groups editor.users editor.domains") {
		if strings.Count(got, want) != 1 || strings.Contains(got, "secret") || !strings.Contains(got, "Wildcards") {
			t.Errorf("%s is not explained in %s", want, got)
		}
	}
}

func TestTheDefaultRoleIsNotForGuests(t *testing.T) {
	f, err := parseRoles("login.test", "{default: editor, viewer: {groups: [v]}, administrator: {groups: [a]}}")
	if err != nil {
		t.Fatal(err)
	}
	for want, p := range map[Role]*sso.Person{NoRole: {IsGuest: true}, Viewer: {IsGuest: true, Groups: []string{"v"}},
		Editor: {Groups: []string{"v"}}, Administrator: {Groups: []string{"a"}}} {
		if got := f.Roles.Of(p); got != want {
			t.Errorf("%+v is %s", p, got)
		}
	}
}

func TestAnEmptyListOfConnectTopicsDiffersFromNone(t *testing.T) {
	for content, isSet := range map[string]bool{"connect-topics: []": true, "connect-topics:": false} {
		if f, err := Parse([]byte(content)); err != nil || (f.PolicyOf(Cluster{}).ConnectTopics != nil) != isSet {
			t.Errorf("%s gives %#v, %v", content, f.ConnectTopics, err)
		}
	}
}
