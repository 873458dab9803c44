package rights

import (
	"testing"
)

func TestParseRename(t *testing.T) {
	for pair, want := range map[string]string{
		"sa-123=billing":      "User:sa-123 User:billing",
		"CN=a,OU=b=billing":   "User:CN=a,OU=b User:billing",
		"CN=a=billing":        "User:CN=a User:billing",
		`sa-1=CN=a,O=b\, Inc`: `User:sa-1 User:CN=a,O=b\, Inc`,
		"CN=a,O=b=CN=c,O=d":   "User:CN=a,O=b User:CN=c,O=d",
		"User:CN=A=User:B":    "User:CN=A User:B",
		"CN=A=B":              "", "a": "", "a=": "", "a=*": "", "a=b,c=d": "", "CN=a,O=b": "",
	} {
		old, next, err := ParseRename(pair)
		if (err == nil) != (want != "") || (err == nil && old+" "+next != want) {
			t.Errorf("%s gives %q, %q and %v", pair, old, next, err)
		}
	}
}

func TestRenamesKeepUsersApart(t *testing.T) {
	swap, source := Renames{"User:a": "User:b", "User:b": "User:a"}, parse("+a read topic x; -b read topic y")
	expect(t, "swapped", swap.ACLs(source), "+b read topic x; -a read topic y")
	if swap.Merged(source) != nil || (Renames{"User:a": "User:b"}).Merged(source) == nil {
		t.Error("only a rename to a user that stays merges rights")
	}
	if (Renames{"User:a": "User:c", "User:b": "User:c"}).Check() == nil {
		t.Error("two users get one name")
	}
}
