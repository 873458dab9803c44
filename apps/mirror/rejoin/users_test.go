package rejoin

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestANewMirrorInheritsOnlyUserOptions(t *testing.T) {
	type options = protocol.MirrorDefinition
	ended := []Ended{
		{"m", "east", `{"copy_users":true,"rename_users":{"a":"b"},"topics":["t"]}`},
		{"later", "east", `{"rename_users":{"a":"c"}}`},
	}
	for _, c := range []struct {
		name, cluster string
		typed         options
		want          string
	}{
		{"m", "east", options{}, "--copy-users --rename-user a=b"},
		{"m", "east", options{RenameUsers: map[string]string{"x": "y"}}, "--copy-users"},
		{"m", "north", options{}, ""},
		{"new", "east", options{}, "--rename-user a=c"},
		{"new", "east", options{SkipACLs: true}, ""},
	} {
		got := strings.Join(InheritUsers(&c.typed, Predecessor(ended, c.name, c.cluster)), " ")
		if got != c.want || c.typed.Topics != nil {
			t.Errorf("%+v inherits %q", c, got)
		}
	}
}
