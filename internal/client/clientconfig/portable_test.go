package clientconfig

import (
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// storesFolder is absolute, since tests change their folder.
var storesFolder, _ = filepath.Abs("../../format/keystore/testdata")

// inFolder changes to an empty folder with the stores of package keystore, and some more files.
func inFolder(t *testing.T, files map[string]string) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(storesFolder)); err != nil {
		t.Fatal(err)
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	t.Setenv("KAFKA_OPTS", "")
}

// carried returns the properties of c.properties as a node gets them, which has none of the files.
func carried(t *testing.T) map[string]string {
	t.Helper()
	portable, err := Portable("c.properties", "")
	if err != nil {
		t.Fatal(err)
	}
	var received map[string]string
	encoded, _ := json.Marshal(portable)
	if err := json.Unmarshal(encoded, &received); err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if _, err := PortableOptions(received, Bounds{}); err != nil {
		t.Fatal(err)
	}
	return received
}

const source = "bootstrap.servers=127.0.0.1:1\n"

func TestStoresTravelWithTheirProperties(t *testing.T) {
	stores := func(key, trust string) string {
		return source + "security.protocol=SSL\nssl.keystore.location=" + key + "\nssl.keystore.password=storepass\nssl.truststore.location=" + trust +
			"\nssl.truststore.password=storepass\n"
	}
	jks := stores("key.jks", "trust.jks") + "ssl.key.password=keypass\n"
	for name, file := range map[string]string{
		"JKS":              jks,
		"PKCS12":           stores("key.p12", "trust.p12"),
		"PEM":              source + "security.protocol=ssl\nssl.key.location=key.pem\nssl.key.password=keypass\nssl.ca.location=chain/root.der\n",
		"saved by Windows": "\ufeff" + strings.ReplaceAll(jks, "\n", "\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			inFolder(t, map[string]string{"c.properties": file})
			options, _ := PortableOptions(carried(t), Bounds{})
			client, err := kgo.NewClient(options...)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if config := client.OptValue(kgo.DialTLSConfig).(*tls.Config); len(config.Certificates) != 1 || config.RootCAs == nil {
				t.Errorf("the client has %d keys and the authorities %v", len(config.Certificates), config.RootCAs)
			}
		})
	}
}

func TestALoginTravelsFromWhereverItIs(t *testing.T) {
	const password = `a "b" \1 ä`
	const module = `ScramLoginModule required username="anna" password="a \"b\" \\1 ä" tokenauth=true;`
	for name, line := range map[string]string{
		"a JAAS file":      "",
		"sasl.jaas.config": "sasl.jaas.config=" + strings.ReplaceAll(module, `\`, `\\`),
		"librdkafka":       "sasl.username=anna\nsasl.password=" + password,
	} {
		t.Run(name, func(t *testing.T) {
			inFolder(t, map[string]string{"c.properties": source + "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n" + line,
				"jaas.conf": `KafkaClient { PlainLoginModule required username="other" password="other"; ` + module + " };"})
			t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")
			login, err := settings(carried(t)).login("")
			if err != nil || login["username"] != "anna" || login["password"] != password || (login["tokenauth"] == "true") != (name != "librdkafka") {
				t.Errorf("the login is %q: %v", login, err)
			}
		})
	}
}

func TestANodeGetsTokensWithoutTheFilesOfTheirIssuer(t *testing.T) {
	issuer := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"access_token":"`+id+"-"+secret+`"}`)
	}))
	defer issuer.Close()
	const module = `OAuthBearerLoginModule required clientId="a" clientSecret="b"`
	for name, lines := range map[string]string{
		"a JAAS file":       "https.ca.location=ca.der",
		"a store in JAAS":   "sasl.jaas.config=" + module + ` ssl.truststore.location="ca.pem";`,
		"librdkafka's form": "sasl.oauthbearer.client.id=a\nsasl.oauthbearer.client.secret=b\nhttps.ca.location=.",
	} {
		t.Run(name, func(t *testing.T) {
			der := issuer.Certificate().Raw
			inFolder(t, map[string]string{"ca.der": string(der), "ca.pem": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
				"jaas.conf": "KafkaClient { " + module + "; };", "c.properties": source +
					"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=" + issuer.URL + "\n" + lines})
			if name == "a JAAS file" {
				t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")
			}
			login, err := LoginOf(carried(t))
			if err != nil {
				t.Fatal(err)
			}
			if token, err := login.Token(t.Context()); token != "a-b" {
				t.Errorf("the token is %q: %v", token, err)
			}
		})
	}
}

func TestOnlyTheConnectionTravels(t *testing.T) {
	inFolder(t, map[string]string{"none.properties": "acks=all", "c.properties": source +
		"acks=1\ntransactional.id=a\ninterceptor.classes=B\nbasic.auth.user.info=a:secret\nssl.key.location.content=AAAA\n"})
	t.Setenv(bootstrapVariable, "127.0.0.1:3")
	if got, err := Portable("127.0.0.1:2", "c.properties"); !maps.Equal(got, map[string]string{"bootstrap.servers": "127.0.0.1:2"}) {
		t.Errorf("the properties are %v: %v", got, err)
	}
	for _, path := range []string{"none.properties", ""} {
		if got, err := Portable("", path); err == nil {
			t.Errorf("%q has no address, and gives %v", path, got)
		}
	}
}

// TestANodeReadsNoFileThatAClientNames has all the files, so reading one would succeed.
func TestANodeReadsNoFileThatAClientNames(t *testing.T) {
	inFolder(t, map[string]string{"token": "t", "jaas.conf": `KafkaClient { PlainLoginModule required username="node" password="own"; };`})
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")
	const client = `M required clientId="a" clientSecret="b"`
	tokens := []string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", "sasl.jaas.config=" + client + ";",
		"sasl.oauthbearer.token.endpoint.url=https://127.0.0.1:1"}
	for _, lines := range [][]string{
		{"ssl.truststore.location=key.pem"},
		{"ssl.ca.location=chain/root.crt"},
		{"ssl.keystore.location=key.pem", "ssl.key.password=keypass"},
		{"ssl.key.location=key.pem", "ssl.key.password=keypass"},
		{"ssl.certificate.location=key.pem", "ssl.key.password=keypass"},
		{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN"},
		slices.Concat(tokens, []string{"https.ca.location=chain/root.crt"}),
		slices.Concat(tokens, []string{"sasl.oauthbearer.token.endpoint.url=FILE:token"}),
		slices.Concat(tokens, []string{"sasl.jaas.config=" + client + ` ssl.truststore.location="key.pem";`}),
	} {
		s := settings{"bootstrap.servers": "127.0.0.1:1", "security.protocol": "SSL"}
		for _, line := range lines {
			name, value, _ := strings.Cut(line, "=")
			s[name] = value
		}
		if _, err := s.options(nil); err != nil {
			t.Errorf("%q do not work for a client: %v", lines, err)
		}
		if _, err := nodeLogin(t, s, Bounds{Hosts: anyHost})(broker); !isGuard(err) {
			t.Errorf("%q are accepted", lines)
		}
	}
}

func TestNoRefusalHasAPassword(t *testing.T) {
	const sasl, tls = "security.protocol=SASL_PLAINTEXT\n", "security.protocol=SSL\n"
	for i, lines := range []string{
		sasl + `sasl.jaas.config=M required username="a" password="hunter2`,
		sasl + `sasl.jaas.config=M required username=a password=my hunter2;`,
		sasl + "sasl.mechanism=GSSAPI\nsasl.username=a\nsasl.password=hunter2",
		sasl + "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=ftp://a:hunter2@127.0.0.1:1",
		sasl + "sasl.username=a\nsasl.passwort=hunter2",
		tls + "sasl.username=a\nsasl.password=hunter2",
		tls + "ssl.keystore.location=key.p12\nssl.keystore.password=hunter2",
		tls + "ssl.keystore.location=missing.p12\nssl.keystore.password=hunter2",
		tls + "ssl.keystore.key=-----BEGIN hunter2",
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			inFolder(t, map[string]string{"c.properties": source + lines})
			if _, err := Portable("", "c.properties"); err == nil || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%q: %v", lines, err)
			}
		})
	}
}
