package manifest

import (
	"fmt"
	"strings"
	"testing"
)

// custom returns a resource of Strimzi in five lines.
func custom(kind, metadata, spec string) string {
	return fmt.Sprintf("apiVersion: kafka.strimzi.io/v1\nkind: %s\nmetadata: {%s}\nspec: {%s}\n---\n",
		kind, metadata, spec)
}

func TestStrimziRefusals(t *testing.T) {
	topic := custom("KafkaTopic", "name: a", "")
	acl := func(rule string) string { return custom("KafkaUser", "name: a", "authorization: {acls: [{"+rule+"}]}") }
	for _, c := range [][2]string{
		{custom("KafkaTopics", "name: a", ""), "did you mean KafkaTopic?"},
		{custom("Topic", "name: a", ""), ":2: the kind"},
		{custom("KafkaConnect", "name: a", "class: A"), "did you mean KafkaConnector?"},
		{"apiVersion: v1\nkind: kafkauser", "did you mean KafkaUser?"},
		{"apiVersion: v1\nkind: Topics\n" + oneTopic, "has no apiVersion"},
		{"apiVersion: v1\nkind: Template\nobjects: [{kind: KafkaTopic}]", "oc process"},
		{strings.Replace(topic, "kafka.strimzi.io", "platform.confluent.io", 1), ":1: only Strimzi's KafkaTopic"},
		{strings.Replace(topic, "kind", "knid", 1), "kind is missing"},
		{strings.Replace(topic+topic, "---\n", "", 1), ":5: apiVersion is also set in line 1: put a line with ---"},
		{topic + custom("KafkaTopic", "name: b", "topicName: a"), ":9: the topic a is also declared at <stdin>:3"},
		{custom("KafkaTopic", "name: a, spec: {partitions: 3}", ""), "check the indentation"},
		{custom("KafkaTopic", "name: a", "partition: 3"), "did you mean partitions?"},
		{custom("KafkaUser", "name: a", "authentication: {type: oauth}"), "write one of scram-sha-512"},
		{custom("KafkaConnector", "name: a", ""), "class is missing"},
		{acl("resource: {type: topic}, operation: Read"), "name is missing"},
		{acl("resource: {type: cluster}, operation: All, operations: [All]"), "exclude each other"},
		{acl("resource: {type: cluster}, operation: All, type: denny"), "did you mean deny?"},
	} {
		_, err := readText(c[0])
		wantLines(t, err, c[1])
	}
}

func TestSeveralClusters(t *testing.T) {
	topic := func(name, namespace, cluster string) string {
		return custom("KafkaTopic",
			fmt.Sprintf("name: %s, namespace: %q, labels: {strimzi.io/cluster: %q}", name, namespace, cluster), "")
	}
	content := topic("a", "eu", "prod") + topic("b", "us", "prod") + topic("a", "", "dev") + topic("c", "", "")
	_, err := readText(content)
	wantLines(t, err, ":6: this KafkaTopic is for the cluster us/prod, but <stdin>:1 is for eu/prod", "cluster dev")
	_, err = readText(content, "prd")
	wantLines(t, err, "did you mean prod?")
	for cluster, want := range map[string]string{"prod": "abc", "us/prod": "bc", "dev": "ac"} {
		if m := mustRead(t, content, cluster); topicNames(m) != want || len(m.Notes) == 0 {
			t.Errorf("%s selects %s with the notes %v", cluster, topicNames(m), m.Notes)
		}
	}
	mustRead(t, topic("a", "", "prod")+topic("b", "eu", "prod")+topic("c", "", "prod"))
}

func TestUnmanagedResources(t *testing.T) {
	const unmanaged = `, annotations: {strimzi.io/managed: "false"}`
	const paused = `, annotations: {strimzi.io/pause-reconciliation: "true"}`
	m := mustRead(t, custom("KafkaTopic", "name: a"+unmanaged, "topicName: A")+
		custom("KafkaTopic", "name: offsets", "topicName: __consumer_offsets")+
		custom("KafkaUser", "name: b"+paused, "authentication: {type: tls}, quotas: {requestPercentage: 1}")+
		custom("KafkaConnector", "name: c"+paused, "class: A")+
		custom("KafkaTopic", "name: old"+unmanaged, "")+custom("KafkaTopic", "name: new", "topicName: old"))
	const want = "[{<stdin>:1 topic A} {<stdin>:6 topic __consumer_offsets} {<stdin>:11 user CN=b} " +
		"{<stdin>:16 connector c}]"
	if got := fmt.Sprint(m.Unmanaged); got != want || written(t, m) != "topics:\n  - name: old\n" {
		t.Error(got, written(t, m))
	}
}

func TestIgnoredPartsAreNoted(t *testing.T) {
	m := mustRead(t, custom("KafkaConnect", "name: a", "")+
		custom("KafkaUser", "name: a", "authentication: {type: tls}")+
		custom("KafkaConnector", "name: a", "class: A, autoRestart: {enabled: false}, alterOffsets: {}, version: 1"))
	wantLines(t, Problems(m.Notes), "kind KafkaConnect", "no certificate", "alterOffsets", "autoRestart", "version")
}
