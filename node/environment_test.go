package node

import (
	"slices"
	"strings"
	"testing"
)

// TestVariablesOfKafkasImages uses the variables of the compose files in the images' documentation.
func TestVariablesOfKafkasImages(t *testing.T) {
	c, err := Load(Sources{Env: []string{
		"KAFKA_NODE_ID=4", "KAFKA_PROCESS_ROLES=broker,controller",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
		"KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
		"KAFKA_CFG_NUM_PARTITIONS=5", "KAFKA_NUM_PARTITIONS=6", "KAFKA_LOG_RETENTION_HOURS=7", "TROUPE_LOG_RETENTION_HOURS=8",
		"KAFKA_HEAP_OPTS=-Xmx1G", "KAFKA_JMX_PORT=9999", "KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE=false", "KAFKA_SSL_PRINCIPAL_MAPPING_RULES=DEFAULT",
		"KAFKA_DEFAULT_REPLICATION_FACTORS=3", "KAFKAESQUE=1", "TROUPE_BOOTSTRAP=kafka:9092",
		"KAFKA_SERVICE_HOST=10.0.0.1", "KAFKA_SERVICE_PORT_CLIENTS=9092", "KAFKA_PORT=tcp://10.0.0.1:9092", "TROUPE_PORT_9092_TCP_ADDR=10.0.0.1",
	}})
	if err != nil {
		t.Fatal(err)
	}
	l := c.Layers()
	if c.ID != 4 || l.Number("num.partitions") != 5 || l.Number("log.retention.hours") != 8 || l.Number("offsets.topic.replication.factor") != 1 {
		t.Errorf("node %d, num.partitions=%d, log.retention.hours=%d", c.ID, l.Number("num.partitions"), l.Number("log.retention.hours"))
	}
	if len(c.Listeners) != 2 || c.Listeners[1].Address != "0.0.0.0:9092" || c.Listeners[1].Advertised.Host != "localhost" {
		t.Errorf("listeners: %+v", c.Listeners)
	}
	want := "the environment's KAFKA_DEFAULT_REPLICATION_FACTORS names no setting: is KAFKA_DEFAULT_REPLICATION_FACTOR meant?"
	if !slices.Contains(c.Notes, want) || strings.Contains(strings.Join(c.Notes, " "), "KAFKA_HEAP_OPTS") || strings.Contains(strings.Join(c.Notes, " "), "_PORT") || strings.Contains(strings.Join(c.Notes, " "), "TROUPE_BOOTSTRAP") {
		t.Errorf("notes: %q", c.Notes)
	}
}

func TestRefusalsNameTheVariable(t *testing.T) {
	_, err := Load(Sources{Env: []string{"KAFKA_LISTENERS=localhost"}})
	want := `the environment's KAFKA_LISTENERS: listeners: "localhost" is not like NAME://HOST:PORT, as in PLAINTEXT://localhost:9092`
	if err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// TestSettingName checks how the name of a variable becomes that of a setting.
func TestSettingName(t *testing.T) {
	for variable, want := range map[string]string{"ABC_DEF": "abc.def", "ABC__DEF": "abc_def", "ABC___DEF": "abc-def"} {
		if got := settingName(variable); got != want {
			t.Errorf("%s: got %s, want %s", variable, got, want)
		}
	}
}

// TestSecurityVariables checks the variables for a listener's own settings, and those that name
// files or options of Java.
func TestSecurityVariables(t *testing.T) {
	all, notes := readEnv([]string{
		"KAFKA_LISTENER_NAME_IN_SCRAM___SHA___256_SASL_JAAS_CONFIG=x", "TROUPE_LISTENER_NAME_OUT_SSL_CLIENT_AUTH=required",
		"KAFKA_SSL_KEYSTORE_FILENAME=broker.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS=missing", "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas.conf",
	})
	given := givenBy(all)
	if given["listener.name.in.scram-sha-256.sasl.jaas.config"] != "x" || given["listener.name.out.ssl.client.auth"] != "required" || given["ssl.keystore.location"] != "/etc/kafka/secrets/broker.jks" {
		t.Errorf("the settings are %v", given)
	}
	if len(notes) != 1 || !strings.Contains(notes[0], "KAFKA_SSL_KEYSTORE_CREDENTIALS") {
		t.Errorf("the notes are %q", notes)
	}
}
