package clientconfig

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// The names of brokers here are only given to mechanisms, which open no connection to them.
const (
	broker    = "127.0.0.1:1"
	mskBroker = "b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com:9098"

	withSASL     = source + "security.protocol=SASL_SSL\n"
	plainFile    = withSASL + "sasl.mechanism=PLAIN\n"
	tokensFile   = withSASL + "sasl.mechanism=OAUTHBEARER\n"
	strimziFile  = tokensFile + loginHandler + "=" + strimziHandler + "\nsasl.jaas.config=M required "
	allProviders = "config.providers=env, file,k8s\n" +
		"config.providers.k8s.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
	iamFile = withSASL + "sasl.mechanism = AWS_MSK_IAM\n" + clientHandler + " = " + iamHandler +
		"\nsasl.jaas.config = software.amazon.msk.auth.iam.IAMLoginModule required "
)

var anyHost = []string{"*"}

func isGuard(err error) bool {
	return regexp.MustCompile(`is missing|absolute path|node's setting|escapes`).MatchString(fmt.Sprint(err))
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func portableOf(t *testing.T, file string) map[string]string {
	t.Helper()
	inFolder(t, map[string]string{"c.properties": file})
	return carried(t)
}

func idleClient(t *testing.T, options []kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.DisableClientMetrics())...)
	if err != nil {
		t.Fatal(err)
	}
	client.Close()
	return client
}

// loginWith returns a function for the first message of a login at a host.
func loginWith(t *testing.T, options []kgo.Opt, err error) func(string) (string, error) {
	return func(host string) (string, error) {
		if err != nil {
			return "", err
		}
		mechanisms, _ := idleClient(t, options).OptValue(kgo.SASL).([]sasl.Mechanism)
		if len(mechanisms) == 0 {
			return "", nil
		}
		_, first, err := mechanisms[0].Authenticate(t.Context(), host)
		return string(first), err
	}
}

func nodeLogin(t *testing.T, portable map[string]string, b Bounds) func(string) (string, error) {
	options, err := PortableOptions(portable, b)
	return loginWith(t, options, err)
}

// bothLogins returns those of a command and of a node for one file.
func bothLogins(t *testing.T, file string, b Bounds) []func(string) (string, error) {
	inFolder(t, map[string]string{"c.properties": file})
	options, err := Options("c.properties", nil)
	return []func(string) (string, error){loginWith(t, options, err), nodeLogin(t, carried(t), b)}
}

func expectLogins(t *testing.T, logins []func(string) (string, error), want string) {
	t.Helper()
	for i, login := range logins {
		if got, err := login(mskBroker); err != nil || !strings.Contains(got, want) {
			t.Errorf("login %d sends %q, want %q: %v", i, got, want, err)
		}
	}
}

func newIssuer(t *testing.T) string {
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("redirect"); to != "" {
			http.Redirect(w, r, to, http.StatusTemporaryRedirect)
			return
		}
		id, secret, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"%s:%s?%s","expires_in":300}`, id, secret, r.PostForm.Encode())
	}))
	t.Cleanup(issuer.Close)
	return issuer.URL
}

func staticKeys(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "AKID")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_SESSION_TOKEN", "session")
	t.Setenv("AWS_REGION", "us-east-2")
}

func TestFilesOfHostedServices(t *testing.T) {
	staticKeys(t)
	issuer, dir := newIssuer(t), t.TempDir()
	write(t, dir+"/token", "\ufefffiled\r\n")
	client := strimziFile + `oauth.token.endpoint.uri="` + issuer + `" \` + "\n  oauth.client.id=a "
	const connection = "Endpoint=sb://ns.invalid/;SharedAccessKeyName=k;SharedAccessKey=a+b/c="
	for _, c := range []struct{ name, file, want string }{
		{"Event Hubs", plainFile + `sasl.jaas.config=M required username="$ConnectionString" password="` +
			connection + `";`, "\x00$ConnectionString\x00" + connection},
		{"Confluent", plainFile + "sasl.jaas.config=M required username='k' password='s';\nacks=all\n" +
			"basic.auth.user.info=a:b", "\x00k\x00s"},
		{"Confluent with OAuth", tokensFile + tokenEndpoint + "=" + issuer + "\nsasl.jaas.config=M required " +
			"clientId='a' clientSecret='b' extension_logicalCluster='lkc-1';", "logicalCluster=lkc-1"},
		{"Aiven and Redpanda", withSASL + "sasl.mechanism=SCRAM-SHA-256\nssl.truststore.location=trust.jks\n" +
			"ssl.truststore.password=storepass\nsasl.jaas.config=M required username=a password=b;", "n=a,"},
		{"no providers", plainFile + "sasl.username=a\nsasl.password=${env:HOME}", "\x00${env:HOME}"},
		{"no references", allProviders + plainFile + "sasl.username=a\nsasl.password=b", "\x00b"},
		{"MSK", iamFile + ";", "/eu-west-1/kafka-cluster/aws4_request"},
		{"MSK with a token", tokensFile + loginHandler + "=shaded." + iamTokenHandler, "Bearer aHR0cHM6Ly9r"},
		{"a token file", tokensFile + tokenEndpoint + "=file://" + dir + "/token", "Bearer filed\x01"},
		{"Strimzi", client + `oauth.client.secret=b oauth.scope=s oauth.audience=k oauth.sasl.extension.pool=p ` +
			`oauth.ssl.truststore.location="trust.p12" oauth.ssl.truststore.password=storepass;`,
			"a:b?audience=k&grant_type=client_credentials&scope=s\x01pool=p"},
		{"refresh token", client + "oauth.refresh.token=r;", "=a&grant_type=refresh_token&refresh_token=r"},
		{"password", client + "oauth.password.grant.username=u oauth.password.grant.password=p;",
			"grant_type=password&password=p&username=u"},
		{"assertion", client + `oauth.client.assertion.location="` + dir + `/token";`, "assertion=filed&"},
		{"access token", strimziFile + "oauth.access.token=t;", "Bearer t\x01"},
		{"access token file", strimziFile + `oauth.access.token.location="` + dir + `/token";`, " filed\x01"},
	} {
		t.Run(c.name, func(t *testing.T) {
			bounds := Bounds{Dirs: []string{dir}, Hosts: anyHost, AWSIdentities: []string{"default"}}
			expectLogins(t, bothLogins(t, c.file, bounds), c.want)
		})
	}
}

func TestSecretsRotateAndDoNotTravel(t *testing.T) {
	dir := t.TempDir()
	set := func(secret string) {
		t.Setenv("SECRET", secret)
		write(t, dir+"/one", secret+"\n")
		write(t, dir+"/all", "a=b\npassword = "+secret+"\r\n")
		write(t, dir+"/module", "M required username=a password='"+secret+"';\n")
	}
	for _, login := range []string{
		`sasl.jaas.config=M required username="a" password="${env:SECRET}";`,
		`sasl.jaas.config=M required username=a password=${file:DIR/all:password};`,
		"sasl.jaas.config=${k8s:DIR:module}",
		"sasl.username=a\nsasl.password=${file:DIR/one}",
	} {
		file := allProviders + plainFile + strings.ReplaceAll(login, "DIR", dir)
		set("hunter2")
		logins := bothLogins(t, file, Bounds{Dirs: []string{dir}, Variables: []string{"SEC*"}, Hosts: anyHost})
		expectLogins(t, logins, "\x00a\x00hunter2")
		portable := portableOf(t, file)
		_, _, olderRelease := settings(portable).protocol()
		if strings.Contains(fmt.Sprint(portable), "hunter2") || olderRelease == nil {
			t.Errorf("%s travels as %v", login, portable)
		}
		set(`with "quotes"; ${env:HOME}`)
		expectLogins(t, logins, "\x00a\x00"+`with "quotes"; ${env:HOME}`)
	}
}

func TestBoundsOfANode(t *testing.T) {
	staticKeys(t)
	t.Setenv("OWN", "hunter2")
	outer, issuer, stranger := t.TempDir(), newIssuer(t), newIssuer(t)
	dir := filepath.Join(outer, "offered")
	if err := errors.Join(os.Mkdir(dir, 0o700), os.Symlink("../offered-not", dir+"/link")); err != nil {
		t.Fatal(err)
	}
	write(t, dir+"-not", "hunter2")
	write(t, dir+"/secret", "hunter2")
	write(t, dir+"/module", `M required oauth.ssl.truststore.location="`+dir+`-not" oauth.access.token=t;`)
	bounds := Bounds{Dirs: []string{dir}, Variables: []string{"OWN_*"}, AWSIdentities: []string{"default"},
		Hosts: []string{broker, "*.example", strings.TrimPrefix(issuer, "http://")}}
	password := allProviders + plainFile + "sasl.username=a\nsasl.password="
	client := allProviders + strimziFile + `oauth.client.id=a oauth.client.secret="${file:DIR/secret}" ` +
		`oauth.token.endpoint.uri="`
	for _, c := range []struct{ file, host, want string }{
		{password + "${env:OWN}", broker, "mirror.secret.variables"},
		{password + "${file:DIR-not}", broker, "mirror.secret.dirs"},
		{password + "${k8s:DIR:../offered-not}", broker, "mirror.secret.dirs"},
		{password + "${file:DIR/link}", broker, "escapes"},
		{password + "${file:DIR}", broker, "not a regular file"},
		{password + "${file:DIR/secret}", "127.0.0.1:2", "mirror.secret.hosts"},
		{password + "${file:DIR/secret}", "[::1%a.example]:2", "mirror.secret.hosts"},
		{password + "\nsasl.username=${file:DIR/secret}", broker, "[hidden]"},
		{tokensFile + tokenEndpoint + "=file:DIR-not", broker, "mirror.secret.dirs"},
		{tokensFile + tokenEndpoint + "=file:DIR/secret", "127.0.0.1:2", "mirror.secret.hosts"},
		{strimziFile + `oauth.access.token.location="DIR-not";`, broker, "mirror.secret.dirs"},
		{allProviders + strimziFile + "\nsasl.jaas.config=${file:DIR/module}", broker, "content is missing"},
		{client + stranger + `";`, broker, "mirror.secret.hosts"},
		{client + issuer + "?redirect=" + stranger + `";`, broker, "mirror.secret.hosts"},
		{iamFile, broker, "mirror.aws.hosts"},
		{iamFile, mskBroker[:len(mskBroker)-5] + ".example:9098", "mirror.aws.hosts"},
		{iamFile + "\nsecurity.protocol=SASL_PLAINTEXT", mskBroker, "mirror.aws.hosts"},
		{iamFile + "awsProfileName=admin", mskBroker, "mirror.aws.identities"},
		{iamFile + `awsRoleArn="arn:aws:iam::1:role/admin"`, mskBroker, "mirror.aws.identities"},
	} {
		sent, err := nodeLogin(t, portableOf(t, strings.ReplaceAll(c.file, "DIR", dir)), bounds)(c.host)
		if text := fmt.Sprint(sent, err); !strings.Contains(text, c.want) || strings.Contains(text, "hunter2") {
			t.Errorf("%s\nat %s gives %s, want %q", c.file, c.host, text, c.want)
		}
	}
}

func TestStrimzisVariablesAreThoseOfTheCommand(t *testing.T) {
	t.Setenv("OAUTH_ACCESS_TOKEN", "command")
	portable := portableOf(t, strimziFile)
	t.Setenv("OAUTH_ACCESS_TOKEN", "node")
	if sent, err := nodeLogin(t, portable, Bounds{})(broker); !strings.Contains(sent, "Bearer command") {
		t.Errorf("the node sends %q: %v", sent, err)
	}
	portable = maps.Clone(portable)
	portable["sasl.jaas.config"] = "M required;"
	if sent, err := nodeLogin(t, portable, Bounds{})(broker); err == nil {
		t.Errorf("the node sends %q", sent)
	}
}

func TestANodeReadsTheSecretsOfTLSForEachConnection(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}
	server.StartTLS()
	defer server.Close()
	inFolder(t, map[string]string{"ca.der": string(server.Certificate().Raw), "c.properties": allProviders + source +
		"security.protocol=SSL\nssl.ca.location=ca.der\nssl.keystore.location=key.p12\nssl.keystore.password=${env:P}"})
	options, _ := PortableOptions(carried(t), Bounds{Variables: []string{"P"}, Hosts: anyHost})
	dial := idleClient(t, options).OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	for _, password := range []string{"outdated", "storepass"} {
		t.Setenv("P", password)
		conn, err := dial(t.Context(), "tcp", server.Listener.Addr().String())
		if (err == nil) != (password == "storepass") {
			t.Errorf("with %s: %v", password, err)
		}
		if err == nil {
			conn.Close()
		}
	}
}

func TestKeysAreRenewedBeforeTheyExpire(t *testing.T) {
	defer func() { FindAWSKeys = keysInVariables }()
	synctest.Test(t, func(t *testing.T) {
		requests := 0
		FindAWSKeys = func(context.Context, AWSIdentity) (AWSKeys, error) {
			requests++
			if requests > 2 {
				return AWSKeys{}, errors.New("down")
			}
			return AWSKeys{ID: fmt.Sprint(requests), Expires: time.Now().Add(time.Hour)}, nil
		}
		var cache keyCache
		for i, want := range []string{"1", "1", "2", "2", "2", ""} {
			if keys, err := cache.get(t.Context(), AWSIdentity{}); keys.ID != want {
				t.Errorf("login %d has the keys %q, want %q: %v", i, keys.ID, want, err)
			}
			time.Sleep(25 * time.Minute)
		}
	})
}
