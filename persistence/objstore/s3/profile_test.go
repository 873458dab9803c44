//go:build integration

package s3

import (
	"crypto/sha1"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/persistence/objstore"
)

const configFile = `# written by hand
[default]
region = eu-west-1
[profile plain]
Region=us-east-2 ; Ohio
aws_access_key_id = outranked
[profile process]
region = eu-west-1
credential_process = printf '%s' '{"Version": 1, "AccessKeyId": "from-process", "SecretAccessKey": "hush # ;"}'
[profile "own-server"]
region = local
endpoint_url = https://all.example
services = own
credential_process = cat "HOME/two words.json"
[services own]
s3 =
  endpoint_url = https://s3.example
[profile role]
region = eu-west-1
role_arn = first
source_profile = plain
[profile chain]
region = eu-west-1
role_arn = second
source_profile = role
external_id = agreed
[profile self]
region = eu-west-1
role_arn = own
source_profile = self
[profile web]
region = eu-west-1
role_arn = pod
web_identity_token_file = ~/token
[profile sso]
region = eu-west-1
sso_session = company
sso_account_id = 1111
sso_role_name = Operator
[sso-session company]
sso_region = eu-central-1
[profile signed-out]
sso_start_url = https://company.example/start
sso_region = eu-central-1
sso_account_id = 1111
sso_role_name = Operator
[profile mfa]
role_arn = first
source_profile = plain
mfa_serial = phone
[profile login]
login_session = ann
[profile circle]
role_arn = first
source_profile = circle
[profile orphan]
role_arn = first
source_profile = gone
[profile container]
role_arn = first
credential_source = EcsContainer
[profile denied]
role_arn = forbidden
source_profile = plain
[profile failing]
credential_process = echo hush; echo the vault is locked >&2; exit 3
[profile chatty]
credential_process = echo hush
[profile empty]
region = eu-west-1
[unmarked]
region = eu-west-1
`

const credentialsFile = "\ufeff[default]\r\naws_access_key_id = from-default\r\naws_secret_access_key = hush\r\n" +
	"[plain]\n  aws_access_key_id = from-plain\n  aws_secret_access_key = \"hush\"\n[self]\naws_access_key_id=from-self\naws_secret_access_key=hush\n"

// answerAsAmazon gives keys whose names show how they were obtained.
func answerAsAmazon(w http.ResponseWriter, q *http.Request) {
	key, _ := signature(q)
	switch {
	case q.URL.Host == "portal.sso.eu-central-1.amazonaws.com":
		fmt.Fprintf(w, `{"roleCredentials": {"accessKeyId": "%s+%s", "secretAccessKey": "hush", "expiration": 9000000000000}}`,
			q.Header.Get("x-amz-sso_bearer_token"), q.URL.Query().Get("role_name"))
	case !strings.HasPrefix(q.URL.Host, "sts."):
		io.WriteString(w, "<LocationConstraint/>")
	case q.FormValue("RoleArn") == "forbidden":
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not trusted</Message></Error></ErrorResponse>")
	default:
		fmt.Fprintf(w, "<R><%sResult><Credentials><AccessKeyId>%s+%s</AccessKeyId><SecretAccessKey>hush</SecretAccessKey>"+
			"<Expiration>2200-01-01T00:00:00Z</Expiration></Credentials></%[1]sResult></R>",
			q.FormValue("Action"), key+q.FormValue("WebIdentityToken"), q.FormValue("RoleArn")+q.FormValue("ExternalId"))
	}
}

func TestProfiles(t *testing.T) {
	t.Parallel()
	dir := home(t, ".aws/credentials", credentialsFile, "token", "signed-token\n", "broken", "[default]\nhush\n",
		"two words.json", `{"Version": 1, "AccessKeyId": "from-file", "SecretAccessKey": "hush", "Expiration": "2200-01-01T00:00:00+0000"}`,
		fmt.Sprintf(".aws/sso/cache/%x.json", sha1.Sum([]byte("company"))), `{"accessToken": "login", "expiresAt": "2200-01-01T00:00:00Z"}`)
	must(t, os.WriteFile(filepath.Join(dir, ".aws/config"), []byte(strings.ReplaceAll(configFile, "HOME", dir)), 0o600))
	const ireland = " at shop.s3.eu-west-1.amazonaws.com"
	for given, want := range map[string]string{
		"":                       "from-default" + ireland,
		"AWS_REGION=us-west-2":   "from-default at shop.s3.us-west-2.amazonaws.com",
		"AWS_PROFILE=plain":      "from-plain at shop.s3.us-east-2.amazonaws.com",
		"AWS_PROFILE=process":    "from-process" + ireland,
		"AWS_PROFILE=own-server": "from-file at s3.example",
		"AWS_PROFILE=role":       "from-plain+first" + ireland,
		"AWS_PROFILE=chain":      "from-plain+first+secondagreed" + ireland,
		"AWS_PROFILE=self":       "from-self+own" + ireland,
		"AWS_PROFILE=web":        "signed-token+pod" + ireland,
		"AWS_PROFILE=sso":        "login+Operator" + ireland,
		"AWS_PROFILE=signed-out": "run 'aws sso login --profile signed-out'",
		"AWS_PROFILE=mfa":        "mfa_serial, which is not supported",
		"AWS_PROFILE=login":      "login_session, which is not supported",
		"AWS_PROFILE=circle":     "circle: circle, circle",
		"AWS_PROFILE=orphan":     "there is no profile gone",
		"AWS_PROFILE=container":  "no keys from its source_profile or credential_source, EcsContainer",
		"AWS_PROFILE=denied":     `status 403: "AccessDenied: not trusted"`,
		"AWS_PROFILE=failing":    `the credential_process of the profile failing gives no keys for the bucket: exit status 3: "the vault is locked"`,
		"AWS_PROFILE=chatty":     "must print JSON",
		"AWS_PROFILE=empty":      "there are no keys in the profile empty",
		"AWS_PROFILE=unmarked":   "write [profile unmarked]",
		"AWS_PROFILE=typo":       "there is no profile typo",

		staticKeys + "AWS_PROFILE=mfa AWS_REGION=eu-west-1":                "from-variables" + ireland,
		staticKeys + "AWS_SHARED_CREDENTIALS_FILE=~/broken":                "from-variables" + ireland,
		"AWS_WEB_IDENTITY_TOKEN_FILE=" + dir + "/token AWS_ROLE_ARN=irsa":  "signed-token+irsa" + ireland,
		"AWS_PROFILE=own-server AWS_ENDPOINT_URL=https://variable.example": "from-file at variable.example",
		"AWS_CONFIG_FILE=~/broken":                                         "broken: line 2 is not valid",
		"AWS_CA_BUNDLE=~/token":                                            "no readable file with certificates",
	} {
		var got string
		b, err := openOffline(t, "shop", Encryption{}, "HOME="+dir+" "+given, func(w http.ResponseWriter, q *http.Request) {
			key, _ := signature(q)
			got = key + " at " + q.URL.Host
			answerAsAmazon(w, q)
		})
		if err == nil {
			err = b.Put("a", nil)
		}
		if err == nil && got != want || err != nil && (!strings.Contains(err.Error(), want) || !objstore.IsPermanent(err)) ||
			strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("%s: %q, %v; want %q", given, got, err, want)
		}
	}
}

func TestAFailingAgentIsNamedAndValidKeysOutlastIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		status := http.StatusServiceUnavailable
		const variables = "AWS_REGION=us-east-1 AWS_CONTAINER_CREDENTIALS_FULL_URI=http://127.0.0.1/agent"
		b, err := openOffline(t, "shop", Encryption{}, variables, func(w http.ResponseWriter, q *http.Request) {
			if q.Method == http.MethodGet {
				w.WriteHeader(status)
				fmt.Fprintf(w, `{"AccessKeyId": "id", "SecretAccessKey": "secret", "Expiration": %q}`, time.Now().Add(time.Hour).Format(time.RFC3339))
			}
		})
		must(t, err)
		expectFailure := func(isPermanent bool) {
			t.Helper()
			err := b.Put("a", nil)
			if !strings.HasPrefix(fmt.Sprint(err), "the credential agent of the container gives no keys") || objstore.IsPermanent(err) != isPermanent {
				t.Errorf("an agent with status %d gives %v", status, err)
			}
		}
		expectFailure(false)
		status = http.StatusOK
		must(t, b.Put("a", nil))
		status = http.StatusForbidden
		time.Sleep(55 * time.Minute)
		must(t, b.Put("a", nil))
		time.Sleep(5 * time.Minute)
		expectFailure(true)
	})
}

func TestNewKeysInTheFileReplaceExpiredOnes(t *testing.T) {
	t.Parallel()
	keys := func(id string) string { return "[default]\naws_access_key_id=" + id + "\naws_secret_access_key=hush\n" }
	dir := home(t, ".aws/credentials", keys("yesterday"))
	synctest.Test(t, func(t *testing.T) {
		b, err := openOffline(t, "shop", Encryption{}, "AWS_REGION=us-east-1 HOME="+dir, func(w http.ResponseWriter, q *http.Request) {
			if key, _ := signature(q); key != "today" {
				w.WriteHeader(http.StatusBadRequest)
				io.WriteString(w, "<Error><Code>ExpiredToken</Code></Error>")
			}
		})
		must(t, err)
		if err := b.Put("a", nil); !objstore.IsPermanent(err) || !strings.Contains(err.Error(), "the profile default") {
			t.Errorf("expired keys give %v", err)
		}
		must(t, os.WriteFile(filepath.Join(dir, ".aws/credentials"), []byte(keys("today")), 0o600))
		must(t, b.Put("a", nil))
	})
}
