package s3

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRoleMayRequireEitherDefaultSessionName(t *testing.T) {
	for _, c := range []struct {
		given, allowed string
		refusal        int
		want           string
	}{
		{"", "troupe aws-msk-iam-auth", 403, "troupe"}, {"", "troupe", 403, "troupe"},
		{"", "aws-msk-iam-auth", 403, "aws-msk-iam-auth"},
		{"", "aws-msk-iam-auth", 503, ""}, {"mine", "aws-msk-iam-auth", 403, ""},
	} {
		sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			name := q.FormValue("RoleSessionName")
			if !strings.Contains(c.allowed, name) {
				w.WriteHeader(c.refusal)
				return
			}
			io.WriteString(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>"+name+
				"</AccessKeyId><SecretAccessKey>s</SecretAccessKey></Credentials></AssumeRoleResult></AssumeRoleResponse>")
		}))
		t.Cleanup(sts.Close)
		variables := map[string]string{"AWS_ENDPOINT_URL_STS": sts.URL}
		id := Identity{Role: "arn:aws:iam::1:role/r", Session: c.given, RoleKeys: Keys{ID: "id", Secret: "secret"}}
		keys, err := id.Keys(t.Context(), func(name string) string { return variables[name] })
		if keys.ID != c.want {
			t.Errorf("%+v: the session is %q: %v", c, keys.ID, err)
		}
	}
}
