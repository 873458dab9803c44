package claim

import (
	"encoding/base64"
	"testing"
)

func TestUnverified(t *testing.T) {
	jwt := func(e *base64.Encoding, payload string) string {
		return "e30." + e.EncodeToString([]byte(payload)) + ".c2ln"
	}
	for token, want := range map[string]float64{
		jwt(base64.RawURLEncoding, `{"exp":12}`):   12,
		jwt(base64.URLEncoding, `{"exp":12}`):      12,
		jwt(base64.RawURLEncoding, `{"exp":"12"}`): 0,
		jwt(base64.RawURLEncoding, `[12]`):         0,
		"opaque":                                   0,
		"a.!.b":                                    0,
	} {
		if got := Unverified(token).Seconds("exp"); got != want {
			t.Errorf("%s expires at %v, want %v", token, got, want)
		}
	}
}
