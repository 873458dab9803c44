package sdk_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestLoginsInFiles checks the user and the password that each kind of file gives.
func TestLoginsInFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")
	write(t, "jaas.conf", `KafkaServer { a.PlainLoginModule required username="node" password="x"; };
		KafkaClient { a.ScramLoginModule required username="other" password="x"; a.PlainLoginModule required username="ben" password="b"; };`)
	const java = "sasl.mechanism=PLAIN\nsasl.jaas.config=a.PlainLoginModule required "
	for text, want := range map[string]string{
		java + `username='anna' password='a "b" c=d';`:                      `a "b" c=d`,
		java + `username="anna" password="a" /* password="old" */;`:         "a",
		java + `username="anna" password="a"`:                               "a",
		java + "username=anna password=a;\nsasl.kerberos.service.name=k":    "a",
		java + "username=anna password=a;\nssl.truststore.location=":        "a",
		"sasl.mechanisms=plain\nsasl.username=anna\nsasl.password=a\\n#\\":  `a\n#\`,
		"sasl.mechanism=PLAIN\nssl.endpoint.identification.algorithm=https": "",
	} {
		write(t, "p.properties", text+"\nsecurity.protocol=sasl_plaintext")
		message := "\x00anna\x00" + want
		if want == "" {
			message = "\x00ben\x00b"
		}
		m, _ := login(t, "p.properties", nil)
		if _, first, err := m.Authenticate(t.Context(), "broker"); string(first) != message || err != nil {
			t.Errorf("%s: the message is %q, %v", text, first, err)
		}
	}
}

func TestNamesOfLibrdkafka(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "kcat.conf", "metadata.broker.list=PLAINTEXT://a:1 b:2\n"+
		"queue.buffering.max.ms=0.5\nauto.offset.reset=largest\nrequest.required.acks=1")
	for _, c := range []struct{ option, want any }{
		{kgo.SeedBrokers, []string{"a:1", "b:2"}},
		{kgo.ProducerLinger, 500 * time.Microsecond},
		{kgo.ConsumeResetOffset, kgo.NewOffset().AtEnd()},
		{kgo.RequiredAcks, kgo.LeaderAck()},
	} {
		if got := value(t, "kcat.conf", c.option); !reflect.DeepEqual(got, c.want) {
			t.Errorf("an option is %v, want %v", got, c.want)
		}
	}
}
