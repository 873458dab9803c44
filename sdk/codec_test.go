package sdk_test

import (
	"encoding/hex"
	"math"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk"
)

func checkNumber[V comparable](t *testing.T, codec sdk.Codec[V], name string, value V, want string) {
	t.Helper()
	encoded, err := codec.Encode(value)
	if err != nil || hex.EncodeToString(encoded) != want {
		t.Fatalf("%v is encoded as %x, %v; want %s", value, encoded, err, want)
	}
	if got, err := codec.Decode(encoded); err != nil || got != value {
		t.Errorf("%s is decoded as %v, %v", want, got, err)
	}
	for _, wrong := range [][]byte{nil, encoded[1:], append(encoded, 0)} {
		if _, err := codec.Decode(wrong); err == nil || !strings.Contains(err.Error(), "a Java "+name+" has") {
			t.Errorf("%x is decoded with the error %v", wrong, err)
		}
	}
}

func TestNumbersOfJava(t *testing.T) {
	checkNumber(t, sdk.Long(), "Long", 258, "0000000000000102")
	checkNumber(t, sdk.Long(), "Long", math.MinInt64, "8000000000000000")
	checkNumber(t, sdk.Integer(), "Integer", -2, "fffffffe")
	checkNumber(t, sdk.Double(), "Double", -1.5, "bff8000000000000")
	if encoded, _ := sdk.Double().Encode(math.NaN()); hex.EncodeToString(encoded) != "7ff8000000000000" {
		t.Errorf("NaN is encoded as %x", encoded)
	}
}

// Go 1.26, with which 0.6.0 was built, wrote the expected bytes.
func TestJSONKeysKeepTheirBytes(t *testing.T) {
	type city struct{ Name string }
	cases := []struct {
		key  any
		want string
	}{
		{"Köln"[:2], `"K\ufffd"`},
		{"\xe2\x82x", `"\ufffd\ufffdx"`},
		{city{"K\xf6ln"}, `{"Name":"K\ufffdln"}`},
		{map[string]int{"\xff": 1, "b": 2}, `{"b":2,"\ufffd":1}`},
		{"K\ufffdln", "\"K\ufffdln\""},
		{"Köln <", `"Köln \u003c"`},
	}
	for _, c := range cases {
		if got, err := sdk.JSON[any]().Encode(c.key); err != nil || string(got) != c.want {
			t.Errorf("%+q is encoded as %+q, %v; want %+q", c.key, got, err, c.want)
		}
	}
}
