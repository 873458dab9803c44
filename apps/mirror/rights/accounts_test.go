package rights

import (
	"testing"
)

func TestWhichAccountsFollow(t *testing.T) {
	for name, c := range map[string]struct {
		Account
		follows bool
		copied  string
	}{
		"new":               {Account{Source: "1"}, true, "1"},
		"changed":           {Account{Here: "1", Copied: "1", Source: "2"}, true, "2"},
		"deleted":           {Account{Here: "1", Copied: "1"}, true, ""},
		"restored":          {Account{Here: "1", Source: "1"}, false, "1"},
		"own":               {Account{Here: "1"}, false, ""},
		"same name":         {Account{Here: "1", Source: "2"}, false, ""},
		"super user":        {Account{Source: "1", IsProtected: true}, false, ""},
		"interrupted":       {Account{Here: "half", Copied: Pending, Source: "2"}, true, "2"},
		"changed here":      {Account{Here: "2", Copied: "1", Source: "1"}, false, "1"},
		"moved":             {Account{Here: "1", Copied: "1", HasMoved: true}, false, "1"},
		"changed there":     {Account{Here: "1", Given: "1", Source: "2", IsFailback: true}, true, "2"},
		"deleted there":     {Account{Here: "1", Given: "1", IsFailback: true}, true, ""},
		"deleted in outage": {Account{Given: "1", Source: "1", IsFailback: true}, false, "1"},
		"stays deleted":     {Account{Copied: "1", Given: "1", Source: "1", IsFailback: true}, false, "1"},
		"changed in outage": {Account{Here: "2", Given: "1", Source: "1", IsFailback: true}, false, "1"},
	} {
		if follows, copied := c.Decide(); follows != c.follows || copied != c.copied {
			t.Errorf("%s: follows is %t, and the note %q", name, follows, copied)
		}
	}
}
