package node

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
)

// encrypted returns the lines of a file with three encrypted listeners.
func encrypted(t *testing.T) []string {
	dir := t.TempDir()
	store, _ := keyStore(t, dir, time.Hour)
	return []string{"listeners=Clients://:1,SASL_SSL://:2,MY-APPS://:3,PLAINTEXT://:4",
		"listener.security.protocol.map=CLIENTS:SSL,MY-APPS:SSL,FAR:SSL",
		"sasl.enabled.mechanisms=SCRAM-SHA-256", "ssl.keystore.location=" + store,
		"ssl.truststore.location=" + filepath.Join(dir, "certificate.pem")}
}

// sourcesOf puts variables into the environment, and other lines into a file.
func sourcesOf(t *testing.T, lines ...string) (s Sources) {
	content := ""
	for _, line := range lines {
		if prefixOf(line) != "" {
			s.Env = append(s.Env, line)
		} else {
			content += line + "\n"
		}
	}
	s.File = inFile(t, "server.properties", content)
	return s
}

// TestSpellingsOfListeners checks that a listener's setting has its effect however the listener is
// spelled, and none on other listeners.
func TestSpellingsOfListeners(t *testing.T) {
	base := encrypted(t)
	for line, want := range map[string]string{
		"listener.name.CLIENTS.ssl.client.auth=required":            "CLIENTS",
		"listener.name.my_apps.ssl.client.auth=required":            "MY-APPS",
		"KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required": "SASL_SSL",
		"KAFKA_LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH=required":    "SASL_SSL",
		"KAFKA_LISTENER_NAME_SASL___SSL_SSL_CLIENT_AUTH=required":   "SASL_SSL",
		"TROUPE_LISTENER_NAME_MY_APPS_SSL_CLIENT_AUTH=required":     "MY-APPS",
		"KAFKA_TLS_CLIENT_AUTH=required":                            "CLIENTS MY-APPS",
		"KAFKA_TLS_CLIENT_AUTH=none":                                "",
		"KAFKA_TLS_TYPE=PEM":                                        "CLIENTS MY-APPS",
		"KAFKA_TLS_SASL_SSL_CLIENT_AUTH=required":                   "CLIENTS SASL_SSL MY-APPS",
		"listener.name.far.ssl.client.auth=required":                "",
	} {
		c, err := Load(sourcesOf(t, append(base, line)...))
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		var got []string
		for _, one := range c.Listeners {
			if one.tls != nil && one.tls.options.ClientAuth == tls.RequireAndVerifyClientCert {
				got = append(got, one.Name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v need certificates, want %s", line, got, want)
		}
	}
}

// TestProtectionsWithoutEffectAreRefused checks settings that Kafka or its images would ignore.
func TestProtectionsWithoutEffectAreRefused(t *testing.T) {
	base := encrypted(t)
	for line, want := range map[string]string{
		"listener.name.client.ssl.client.auth=required":                        "listeners has no CLIENT: use one of clients, sasl_ssl",
		"listener.name.ssl.ssl.client.auth=required":                           "listeners has no SSL",
		"listener.name.client.max.connections=5":                               "listeners has no CLIENT",
		"listener.name.plaintext.ssl.client.auth=required":                     "PLAINTEXT speaks PLAINTEXT: give it a protocol with SSL",
		"listener.name.http.sasl.enabled.mechanisms=PLAIN":                     "give it a protocol with SASL",
		"listener.name.sasl_ssl.plain.ssl.client.auth=required":                "write listener.name.sasl_ssl.ssl.client.auth",
		"listener.name.sasl_ssl.scram.connections.max.reauth.ms=5":             "there is no setting",
		"listener.name.clients.ssl.client.auht=required":                       "is listener.name.clients.ssl.client.auth meant?",
		"listener.name.clients.authorizer.class.name=acl":                      "is authorizer.class.name meant?",
		"listener.clients.ssl.client.auth=required":                            "there is no setting",
		"ssl.client.authentication=required":                                   "there is no setting",
		"sasl.oauthbearer.expected.audiences=kafka":                            "is sasl.oauthbearer.expected.audience meant?",
		"authorizer.class=acl":                                                 "there is no setting",
		"KAFKA_AUTHORISER_CLASS_NAME=acl":                                      "KAFKA_AUTHORISER_CLASS_NAME: there is no setting",
		"TROUPE_NATS_SECURITY_PROTOCOLL=SSL":                                   "is nats.security.protocol meant?",
		"TROUPE_PRINCIPAL_BUILDER_CLASS=a.DefaultKafkaPrincipalBuilder":        "runs no Java classes",
		"listener.name.a.oauthbearer.sasl.oauthbearer.jwt.validator.class=a.B": "runs no Java classes",
		"security.providers=a.B":                                               "runs no Java classes",
		"listener.security.protocol.map=CLIENTS:SSL,MY-APPS:SSL,HTTP:SSL":      "set http.security.protocol=SSL",
		"listener.security.protocol.map=CLIENTS:SSL,clients:PLAINTEXT":         "both SSL and PLAINTEXT",
		"cluster.listen=127.0.0.1:1\ninter.broker.listener.name=SASL_SSL":      "add cluster.tls.certificate",
		"KAFKA_CLIENT_USERS=anna":                                              "give each user one",
	} {
		_, err := Load(sourcesOf(t, append(base, line)...))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s:\ngot  %v\nwant %s", line, err, want)
		}
	}
}

// TestHarmlessSettingsAreAccepted checks lines of secured files, and variables for clients.
func TestHarmlessSettingsAreAccepted(t *testing.T) {
	lines := append(encrypted(t), "security.protocol=SASL_SSL", "ssl.protocol=TLS", "ssl.endpoint.identification.algorithm=",
		"sasl.mechanism=PLAIN",
		"ssl.trustmanager.algorithm=PKIX", "ssl.keymanager.algorithm=SunX509", "sasl.kerberos.service.name=kafka",
		"zookeeper.ssl.client.enable=true",
		"sasl.mechanism.inter.broker.protocol=PLAIN", "sasl.oauthbearer.token.endpoint.url=https://a",
		"listener.name.clients.num.network.threads=3",
		"sasl.oauthbearer.jwt.validator.class=org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
		"listener.name.sasl_ssl.oauthbearer.sasl.login.callback.handler.class=a.B", "listener.name.gone.ssl.keystore.location=x",
		"KAFKA_SASL_USERNAME=app", "KAFKA_SASL_PASSWORD=x", "KAFKA_SSL_CA_LOCATION=ca.pem", "KAFKA_SECURITY_PROTOCOL=SSL", "TROUPE_PASSWORD=x")
	if _, err := Load(sourcesOf(t, lines...)); err != nil {
		t.Error(err)
	}
}

// TestControllersInLowerCaseStayClosed checks that their listener is not opened for clients.
func TestControllersInLowerCaseStayClosed(t *testing.T) {
	c, err := Load(sourcesOf(t, "listeners=PLAINTEXT://:1,controller://:2", "controller.listener.names=controller",
		"listener.security.protocol.map=controller:PLAINTEXT"))
	if err != nil || len(c.Listeners) != 1 {
		t.Errorf("%+v, %v", c, err)
	}
}

// TestEncryptedListenersAdvertiseTheirName checks that clients get the name in the certificate.
func TestEncryptedListenersAdvertiseTheirName(t *testing.T) {
	c, err := Load(sourcesOf(t, append(encrypted(t), "listeners=SSL://localhost:1,SASL_SSL://0.0.0.0:2")...))
	if err != nil || c.Listeners[0].Advertised.Host != "localhost" || c.Listeners[1].Advertised.Host != "" {
		t.Errorf("%+v, %v", c, err)
	}
}

// TestUnusedProtectionsAreNotCalledUsed checks the report on a line that Kafka ignores, too.
func TestUnusedProtectionsAreNotCalledUsed(t *testing.T) {
	findings, err := CheckFile(sourcesOf(t, "ssl.client.auth=required", "super.users=User:a", "sasl.enabled.mechanisms=PLAIN").File)
	if err != nil || len(findings) != 3 || slices.ContainsFunc(findings, func(f Finding) bool { return f.Status != Ignored }) {
		t.Errorf("%+v, %v", findings, err)
	}
}

// TestBitnamisUsers checks the image's variables for users, with the passwords in a file.
func TestBitnamisUsers(t *testing.T) {
	c, err := Load(sourcesOf(t, "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1", "KAFKA_CLIENT_USERS=anna,ben@shop",
		"nats.listener=127.0.0.1:2", "nats.security.protocol=SASL_PLAINTEXT",
		"http.listener=127.0.0.1:3", "http.security.protocol=SASL_PLAINTEXT",
		"KAFKA_CLIENT_PASSWORDS_FILE="+inFile(t, "passwords", `one,"t\wo`+"\n")))
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range []Listener{c.Listeners[0], c.otherPorts.nats, c.otherPorts.http} {
		check := func(user, password string) bool { return l.sasl.CheckPassword(image.Empty(), user, password) }
		if !check("anna", "one") || !check("ben@shop", `"t\wo`) || check("ben@shop", "one") {
			t.Errorf("%s: the users do not have their own passwords", l.Name)
		}
	}
}

// TestMessagesHaveNoPasswords checks refusals, notes, the line of the start, and the report on a
// file.
func TestMessagesHaveNoPasswords(t *testing.T) {
	for _, lines := range []string{
		`sasl.jaas.config=PlainLoginModule required user_a="hunter22" user_b="${file:a:b}";`,
		"num.partitions=3 \\\nssl.key.password=hunter22",
		"listeners=PLAINTEXT://:1 \\\nssl.key.password=\"hunter22\"",
		"cluster.listen=127.0.0.1:1\ncluster.join=nats://node:hunter22@127.0.0.1:2",
		"otel.endpoint=https://node:hunter22@traces.example",
		"ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nMIIEhunter22+a\n-----END PRIVATE KEY-----",
	} {
		s := sourcesOf(t, lines)
		findings, _ := CheckFile(s.File)
		c, err := Load(s)
		shown := fmt.Sprint(findings, err)
		if err == nil {
			shown += fmt.Sprint(c.Notes, c.loggedSettings())
		}
		if strings.Contains(shown, "hunter22") {
			t.Error(shown)
		}
	}
	if _, err := Load(Sources{Set: []string{"ssl.key.password hunter22"}}); err == nil || strings.Contains(err.Error(), "hunter22") {
		t.Error(err)
	}
}
