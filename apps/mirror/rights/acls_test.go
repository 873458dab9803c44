package rights

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// parse reads ACLs such as "+ann read topic a; -* all group shop*".
func parse(list string) (all []message.ACL) {
	for one := range strings.SplitSeq(list, ";") {
		w := strings.Fields(one)
		if len(w) == 0 {
			continue
		}
		a := message.ACL{Principal: "User:" + w[0][1:], Name: w[3], Host: "*",
			Pattern: kmsg.ACLResourcePatternTypeLiteral, Permission: kmsg.ACLPermissionTypeAllow}
		a.Operation, _ = kmsg.ParseACLOperation(w[1])
		a.ResourceType, _ = kmsg.ParseACLResourceType(strings.Replace(w[2], "txn", "transactional-id", 1))
		if w[0][0] == '-' {
			a.Permission = kmsg.ACLPermissionTypeDeny
		}
		if prefix, found := strings.CutSuffix(a.Name, "*"); found && prefix != "" {
			a.Name = prefix
			a.Pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		all = append(all, a)
	}
	return SetOf(all).Sorted()
}

func expect(t *testing.T, name string, got []message.ACL, want string) {
	t.Helper()
	if !slices.Equal(got, parse(want)) {
		t.Errorf("%s: got %v, want %s", name, got, want)
	}
}

func leavesOutHR(a message.ACL) bool { return NamesOne(a) && a.Name == "hr" }

// follow returns the ACLs here after some rounds, as the controller applies them.
func follow(f ACLs) []message.ACL {
	f.LeavesOut = leavesOutHR
	for range 3 {
		before, next := SetOf(f.Stored), SetOf(f.Next())
		maps.DeleteFunc(f.Here, func(a message.ACL, _ bool) bool { return before[a] && !next[a] })
		for a := range next {
			if !before[a] {
				f.Here[a] = true
			}
		}
		f.Stored = next.Sorted()
	}
	return f.Here.Sorted()
}

func TestRightsDuringAMove(t *testing.T) {
	const consumer, same = "+c read group moved; +c read topic in;", "same"
	for name, c := range map[string]struct{ before, source, want string }{
		"followed":         {"+a read topic x; -a read topic y", "+b read topic x", "+b read topic x"},
		"consumer":         {consumer, "", same},
		"producer":         {"+p write topic out; +p write txn p*; +p read topic lookup", "", same},
		"only wildcards":   {"+c read group *; +c read topic *; -c all topic x", "", same},
		"bystander":        {consumer + "+a read group *; +a read topic *; +a read topic in", "", consumer},
		"open group":       {"+c read topic in; +a read topic x", "", "+c read topic in"},
		"everybody":        {"+* read topic *", "", "+* read topic in; +* read topic out"},
		"prefix":           {"+a read topic o*", "", "+a read topic out"},
		"limited grant":    {"+a read topic out; -a all topic *", "", same},
		"shut out":         {consumer, consumer + "-c all topic *; -c read topic in; -* write topic *", same},
		"unrelated denial": {consumer, "-c read topic x", consumer + "-c read topic x"},
		"another's denial": {consumer, "-a all topic *", consumer + "-a all topic *"},
		"promoted topic":   {"", "+a read topic out; -b read topic out", same},
		"changed filter":   {"-a read topic hr", "-a read topic hr; +b read topic hr", same},
	} {
		if c.want == same {
			c.want = c.before
		}
		expect(t, name, follow(ACLs{Stored: parse(c.before), Here: SetOf(parse(c.before)), Source: parse(c.source),
			Moved: Resources{topic: {"out"}, group: {"moved"}}, Inputs: map[string][]string{"moved": {"in"}}}), c.want)
	}
}

func TestRightsInAFailback(t *testing.T) {
	const grant, denial, unknown = "+a read topic x;", "-a read topic x;", "unknown"
	for name, c := range map[string]struct{ copied, here, source, want string }{
		"revoked there":  {grant, grant, "", ""},
		"revoked here":   {grant, "", grant, ""},
		"denied here":    {grant, grant + denial, grant, grant + denial},
		"granted here":   {"", grant, "", ""},
		"granted twice":  {"", grant, grant, grant},
		"lifted there":   {denial, denial, "", ""},
		"new wildcard":   {"", "", "+a read topic *", grant},
		"new ban":        {"", "", "-a all topic *", "-a all topic *"},
		"lifted ban":     {"-a all topic *", "-a all topic *", "", "-a all topic hr"},
		"other prefix":   {"+a read topic h*", "+a read topic h*", "", "+a read topic h*"},
		"without mirror": {unknown, grant + denial + "+a read topic y", "", denial + "+a read topic y"},
	} {
		f := Failback{Here: parse(c.here), Source: parse(c.source), Shared: Resources{topic: {"x"}},
			HasMirror: c.copied != unknown, HasFailedOver: c.copied != unknown}
		if f.HasMirror {
			f.Copied = parse(c.copied)
		}
		expect(t, name, follow(ACLs{Stored: f.First(), Here: SetOf(f.Here), Source: f.Source, Shared: f.Shared,
			Foreign: Resources{topic: {"hr"}}}), c.want)
	}
}

func TestDifferences(t *testing.T) {
	source := parse("+a read topic x; -b read topic x")
	d := ACLs{Stored: source, Source: source, LeavesOut: leavesOutHR,
		Here: SetOf(parse("+a read topic x; -a all topic *; +b write topic x; +own read topic x; -a read topic y")),
	}.Compare(Resources{topic: {"x"}})
	expect(t, "missing", d.Missing, "-b read topic x")
	expect(t, "denials", d.Denials, "-a all topic *")
	expect(t, "extra", d.Extra, "+b write topic x")
}
