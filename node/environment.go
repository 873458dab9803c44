package node

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Prefixes of the variables with settings. Later ones override earlier ones.
const (
	kafkaPrefix   = "KAFKA_"     // the images apache/kafka and confluentinc/cp-kafka
	bitnamiPrefix = "KAFKA_CFG_" // the image bitnami/kafka
	ownPrefix     = "TROUPE_"
)

// Variable returns the environment variable of a setting: TROUPE_LOG_RETENTION_MS for
// log.retention.ms.
func Variable(name string) string { return ownPrefix + variableName(name) }

func variableName(name string) string { return strings.ToUpper(strings.ReplaceAll(name, ".", "_")) }

// readEnv reads the settings in environment variables.
//
// TROUPE_LOG_RETENTION_MS is log.retention.ms, and so are the variables of Kafka's container
// images, KAFKA_LOG_RETENTION_MS and KAFKA_CFG_LOG_RETENTION_MS. Other variables with these
// prefixes are only noted, since they may be meant for something else, unless they resemble a
// setting that keeps somebody out.
func readEnv(env []string) (all []assignment, notes []string) {
	names := map[string]string{}
	for _, s := range setting.All(setting.OfBroker) {
		names[variableName(s.Name)] = s.Name
	}
	for _, prefix := range [...]string{kafkaPrefix, bitnamiPrefix, ownPrefix} {
		for _, e := range env {
			variable, value, _ := strings.Cut(e, "=")
			if prefixOf(variable) != prefix || slices.Contains(notSettings, variable) || kubernetesVariable.MatchString(variable) ||
				bitnamiVariable.MatchString(variable) {
				continue
			}
			if secret := secretVariables[variable]; secret != "" && value != "" {
				one, err := readSecretVariable(secret, value)
				if err != nil {
					notes = append(notes, fmt.Sprintf("the environment's %s: %v", variable, err))
				}
				one.source = "the environment's " + variable
				all = append(all, one)
				continue
			}
			name, ok := names[strings.TrimPrefix(variable, prefix)]
			if !ok {
				name = settingName(strings.TrimPrefix(variable, prefix))
				ok = setting.ParseListenerSetting(name).Listener != "" || refusedName(name, value) || prefix != ownPrefix && setting.KafkaOnly(name)
			}
			if ok {
				all = append(all, assignment{name: name, value: value, source: "the environment's " + variable, fromKafka: prefix != ownPrefix})
				continue
			}
			notes = append(notes, unknownVariable(variable, prefix))
		}
	}
	return withListeners(all), append(notes, noteClusterID(env)...)
}

// ClusterIDVariables are the variables in which Kafka's images take the id of a new cluster.
var ClusterIDVariables = []string{"CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"}

func noteClusterID(env []string) (notes []string) {
	for _, e := range env {
		if variable, value, _ := strings.Cut(e, "="); value != "" && slices.Contains(ClusterIDVariables, variable) {
			notes = append(notes, fmt.Sprintf("the environment's %s: it is ignored, and a new cluster chooses its own ID", variable))
		}
	}
	return notes
}

// secretsDirectory is where Kafka's container images expect files with certificates and passwords.
const secretsDirectory = "/etc/kafka/secrets/"

// secretVariables are variables of these images that name a file there. It is the value of a
// setting, or it has the value if that is a password.
var secretVariables = map[string]string{
	"KAFKA_SSL_KEYSTORE_FILENAME": "ssl.keystore.location", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "ssl.keystore.password", "KAFKA_SSL_KEY_CREDENTIALS": "ssl.key.password",
	"KAFKA_SSL_TRUSTSTORE_FILENAME": "ssl.truststore.location", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "ssl.truststore.password",
}

func readSecretVariable(name, file string) (assignment, error) {
	a := assignment{name: name, value: secretsDirectory + file, fromKafka: true}
	if !strings.HasSuffix(name, ".password") {
		return a, nil
	}
	password, err := readStoreFile(a.value)
	a.value = strings.TrimSpace(string(password))
	return a, err
}

func prefixOf(variable string) string {
	for _, prefix := range [...]string{bitnamiPrefix, kafkaPrefix, ownPrefix} {
		if strings.HasPrefix(variable, prefix) {
			return prefix
		}
	}
	return ""
}

// notSettings are variables with these prefixes that are no settings of the broker. They belong to
// Troupe's client commands, and to Kafka's start scripts and images.
var notSettings = []string{
	"TROUPE_BOOTSTRAP",
	"KAFKA_CLUSTER_ID", "KAFKA_DEBUG", "KAFKA_GC_LOG_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_HOME", "KAFKA_JMX_HOSTNAME", "KAFKA_JMX_OPTS", "KAFKA_JMX_PORT",
	"KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_LOG4J_LOGGERS", "KAFKA_LOG4J_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_OPTS",
	"KAFKA_TOOLS_LOG4J_LOGLEVEL", "KAFKA_VERSION",
}

// kubernetesVariable matches the variables that Kubernetes sets in every container for a service
// named kafka or troupe.
var kubernetesVariable = regexp.MustCompile(`^(KAFKA|TROUPE)_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP|SCTP)(_\w+)?)?)$`)

// settingName returns the setting that the image apache/kafka derives from a variable: _ is a dot,
// __ an underscore, ___ a dash.
func settingName(variable string) string {
	return strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(variable))
}

func unknownVariable(variable, prefix string) string {
	if near := setting.Nearest(setting.OfBroker, settingName(strings.TrimPrefix(variable, prefix))); near != "" {
		return fmt.Sprintf("the environment's %s names no setting: is %s%s meant?", variable, prefix, variableName(near))
	}
	return fmt.Sprintf("the environment's %s names no setting", variable)
}

// withListeners adds listeners where only advertised.listeners is given, as Kafka's images do: the
// same names and ports, at every address.
func withListeners(all []assignment) []assignment {
	at := func(name string) int {
		return slices.IndexFunc(all, func(a assignment) bool { return a.fromKafka && a.name == name })
	}
	advertised := at("advertised.listeners")
	if advertised < 0 || at("listeners") >= 0 {
		return all
	}
	listeners := setting.Elements(all[advertised].value)
	for i, one := range listeners {
		name, address, _ := strings.Cut(one, "://")
		listeners[i] = name + "://0.0.0.0" + address[max(strings.LastIndex(address, ":"), 0):]
	}
	one := all[advertised]
	one.name = "listeners"
	one.value = strings.Join(listeners, ",")
	return slices.Insert(all, 0, one)
}
