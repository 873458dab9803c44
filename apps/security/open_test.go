package security

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestWhichRulesCloseAResource(t *testing.T) {
	on := func(names string) (all []Rule) {
		for name := range strings.FieldsSeq(names) {
			a := Rule{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: name}
			if prefix, found := strings.CutSuffix(name, "+"); found {
				a.Name = prefix
				a.Pattern = kmsg.ACLResourcePatternTypePrefixed
			}
			all = append(all, a)
		}
		return all
	}
	for _, c := range []struct{ added, existing, narrowed string }{
		{"a", "", ""}, {"a", "a", "a"}, {"ab", "a+", "ab"}, {"a", "ab+", ""}, {"a+", "*", "a+"}, {"ab+", "a+", "ab+"},
		{"a+", "a ab+ b", "a ab+"}, {"*", "a a b+", "a b+"}, {"*", "*", "*"},
	} {
		added, existing := on(c.added), on(c.existing)
		if got := WhereClosed(added, existing); !slices.Equal(got, on(c.narrowed)) {
			t.Errorf("%v is narrowed to %v", c, got)
		}
		warning := Policy{AllowsByDefault: true}.ClosingWarning(added, existing)
		if (warning == "") != (c.added == c.narrowed) || (Policy{}).ClosingWarning(added, existing) != "" {
			t.Errorf("%v has the warning %q", c, warning)
		}
	}
}
