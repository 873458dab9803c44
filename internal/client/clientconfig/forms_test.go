package clientconfig

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/sasl/aws"
)

func TestIssuersGetTheSecretInTheirForm(t *testing.T) {
	var refusals atomic.Int32
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, secret, _ := r.BasicAuth()
		accepts := map[string]bool{"/raw": secret == "a+b=", "/rfc": secret == "a%2Bb%3D",
			"/body": r.FormValue("client_secret") == "a+b="}
		if !accepts[r.URL.Path] {
			refusals.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token":"granted"}`)
	}))
	defer issuer.Close()
	for _, file := range []string{
		tokensFile + tokenEndpoint + "=URL\nsasl.jaas.config=M required clientId=a clientSecret='a+b=';",
		strimziFile + "oauth.token.endpoint.uri='URL' oauth.client.id=a oauth.client.secret='a+b=';",
	} {
		for _, c := range []struct {
			path, encode string
			refusals     int32
		}{{"/rfc", "", 0}, {"/body", "", 1}, {"/raw", "", 2},
			{"/raw", "false", 0}, {"/rfc", "false", 1}, {"/rfc", "true", 0}} {
			content := strings.Replace(file, "URL", issuer.URL+c.path, 1) + "\n" + encodeHeader + "=" + c.encode
			logins := bothLogins(t, content, Bounds{})
			refusals.Store(0)
			for range 2 {
				expectLogins(t, logins[:1], "granted")
			}
			if got := refusals.Load(); got != c.refusals {
				t.Errorf("%+v: %d refusals", c, got)
			}
			expectLogins(t, logins, "granted")
		}
	}
}

func TestIAMSignsAsFranzGoDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, token := range []string{"", "a+b /="} {
			peer := aws.Auth{AccessKey: "id", SecretKey: "secret", SessionToken: token, UserAgent: "troupe"}
			_, want, err := peer.AsManagedStreamingIAMMechanism().Authenticate(t.Context(), mskBroker)
			got := iamMessage(AWSKeys{ID: "id", Secret: "secret", Token: token}, hostOf(mskBroker), "eu-west-1")
			if string(got) != string(want) {
				t.Errorf("got %s, want %s: %v", got, want, err)
			}
		}
	})
}

func TestRegionOfAnIAMLogin(t *testing.T) {
	staticKeys(t)
	t.Setenv("AWS_DEFAULT_REGION", "")
	defer func(before func(string) string) { FindAWSRegion = before }(FindAWSRegion)
	login := bothLogins(t, iamFile, Bounds{})[0]
	for _, c := range []struct{ host, variable, profile, want string }{
		{mskBroker, "us-east-2", "us-west-2", "/eu-west-1/"},
		{"a.elb.eu-north-1.amazonaws.com:9098", "us-east-2", "", "/eu-north-1/"},
		{"b-1.eu-west-1.example.com:9098", "", "", "/eu-west-1/"},
		{"proxy.eu-west-1.example.com:9098", "us-east-2", "", "/us-east-2/"},
		{"proxy.eu-west-1.example.com:9098", "", "us-west-2", "/us-west-2/"},
		{"msk-ap-southeast-2a.example.com:9098", "", "", "/ap-southeast-2/"},
		{"b-1.us-gov-west-1.example.com:9098", "", "", "/us-gov-west-1/"},
		{"b.eu-broker-1.example.com:9098", "", "", "set AWS_REGION"},
		{broker, "us-east-2", "us-west-2", "/us-east-2/"},
		{broker, "", "us-west-2", "/us-west-2/"},
		{broker, "", "", "set AWS_REGION"},
	} {
		t.Setenv("AWS_REGION", c.variable)
		FindAWSRegion = func(string) string { return c.profile }
		if got := fmt.Sprint(login(c.host)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
