//go:build integration

package claims

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	ofTopic   = kmsg.ConfigResourceTypeTopic
	ofBroker  = kmsg.ConfigResourceTypeBroker
	ofLogger  = kmsg.ConfigResourceTypeBrokerLogger
	ofMetrics = kmsg.ConfigResourceTypeClientMetrics
	ofGroup   = kmsg.ConfigResourceTypeGroupConfig

	set      = kmsg.IncrementalAlterConfigOpSet
	remove   = kmsg.IncrementalAlterConfigOpDelete
	add      = kmsg.IncrementalAlterConfigOpAppend
	subtract = kmsg.IncrementalAlterConfigOpSubtract
)

// configs returns the configs of a resource by name.
func (b *broker) configs(kind kmsg.ConfigResourceType, name string, keys ...string) map[string]kmsg.DescribeConfigsResponseResourceConfig {
	b.t.Helper()
	r := request[*kmsg.DescribeConfigsResponse](b, 4, describeConfigsRequest(kind, name, keys...)).Resources[0]
	b.checkCode(name, r.ErrorCode, 0)
	all := map[string]kmsg.DescribeConfigsResponseResourceConfig{}
	for _, c := range r.Configs {
		all[c.Name] = c
	}
	return all
}

// value returns the value of one config of a topic.
func (b *broker) value(topic, key string) string {
	b.t.Helper()
	return deref(b.configs(ofTopic, topic, key)[key].Value)
}

// alter changes the configs of a resource and returns the error code.
func (b *broker) alter(kind kmsg.ConfigResourceType, name string, changes ...change) int16 {
	b.t.Helper()
	return request[*kmsg.IncrementalAlterConfigsResponse](b, 1, incrementalAlterRequest(kind, name, changes...)).Resources[0].ErrorCode
}

// TestDescribeConfigsSources checks which configs a request selects, the source of each value, and
// that synonyms and documentation are returned only if they were asked for (S106).
func TestDescribeConfigsSources(t *testing.T) {
	b := newBroker(t, "log.retention.ms=5000")
	b.createTopic("t", 1, "cleanup.policy", "compact")
	b.checkCode("cluster", b.alter(ofBroker, "", change{set, "log.segment.bytes", "2000000"}), 0)
	b.checkCode("broker", b.alter(ofBroker, "1", change{set, "log.segment.bytes", "3000000"}), 0)
	b.checkCode("cluster", b.alter(ofBroker, "", change{set, "message.max.bytes", "2000000"}), 0)
	all := b.configs(ofTopic, "t")
	if n := len(b.configs(ofTopic, "t", []string{}...)); n != len(all) || n < 30 {
		t.Errorf("without keys: %d of %d configs", n, len(all))
	}
	if one := b.configs(ofTopic, "t", "retention.ms", "no.such"); len(one) != 1 {
		t.Errorf("request for one known key: %v", one)
	}
	for name, want := range map[string]struct {
		source kmsg.ConfigSource
		value  string
		chain  []kmsg.ConfigSource
	}{
		"cleanup.policy":    {1, "compact", []kmsg.ConfigSource{1, 5}},
		"segment.bytes":     {2, "3000000", []kmsg.ConfigSource{2, 3, 5}},
		"max.message.bytes": {3, "2000000", []kmsg.ConfigSource{3, 5}},
		"retention.ms":      {4, "5000", []kmsg.ConfigSource{4, 5}},
		"flush.ms":          {5, "9223372036854775807", nil},
	} {
		c := all[name]
		var chain []kmsg.ConfigSource
		for _, s := range c.ConfigSynonyms {
			chain = append(chain, s.Source)
		}
		if c.Source != want.source || deref(c.Value) != want.value || want.chain != nil && !slices.IsSorted(chain) || len(chain) > 0 && chain[0] != c.Source {
			t.Errorf("%s is %s from source %d with synonyms from %v", name, deref(c.Value), c.Source, chain)
		}
		if c.Documentation == nil || c.ConfigType == 0 {
			t.Errorf("%s has no documentation or no type", name)
		}
	}
	q := describeConfigsRequest(ofTopic, "t")
	q.IncludeDocumentation = false
	q.IncludeSynonyms = false
	for _, c := range request[*kmsg.DescribeConfigsResponse](b, 4, q).Resources[0].Configs {
		if c.Documentation != nil || len(c.ConfigSynonyms) > 0 {
			t.Fatalf("%s has documentation or synonyms that were not asked for", c.Name)
		}
	}
}

// TestDescribeBrokerConfigs checks that a broker lists its listeners and other static settings
// (L11), and that only settings that cannot change are read-only (S106).
func TestDescribeBrokerConfigs(t *testing.T) {
	all := newBroker(t).configs(ofBroker, "1")
	for _, name := range []string{"advertised.listeners", "listeners", "log.dirs", "node.id", "broker.rack"} {
		if c, ok := all[name]; !ok || !c.ReadOnly {
			t.Errorf("%s: listed %v, read-only %v, want both", name, ok, c.ReadOnly)
		}
	}
	if c := all["log.retention.ms"]; c.ReadOnly {
		t.Error("log.retention.ms is read-only")
	}
}

// TestDescribeConfigsResourceTypes checks the error code for each type of resource, and that a
// broker without a name stands for the cluster-wide defaults (S107).
func TestDescribeConfigsResourceTypes(t *testing.T) {
	b := newBroker(t)
	for _, c := range []struct {
		kind kmsg.ConfigResourceType
		name string
		want int16
	}{
		{ofTopic, "missing", unknownTopicOrPartition}, {ofTopic, "bad name!", invalidTopicException}, {ofBroker, "", 0}, {ofBroker, "1", 0},
		{ofBroker, "2", invalidRequest}, {ofBroker, "one", invalidRequest}, {ofLogger, "1", 0}, {ofLogger, "2", invalidRequest},
		{ofMetrics, "m", 0}, {ofGroup, "g", 0}, {7, "x", invalidRequest},
	} {
		eachVersion(0, 4, func(v int16) {
			b.checkCode(c.name, request[*kmsg.DescribeConfigsResponse](b, v, describeConfigsRequest(c.kind, c.name)).Resources[0].ErrorCode, c.want)
		})
	}
	if n := len(b.configs(ofBroker, "")); n != 0 {
		t.Errorf("there are %d cluster-wide defaults before one is set", n)
	}
	b.checkCode("set", b.alter(ofBroker, "", change{set, "log.retention.ms", "77"}), 0)
	if all := b.configs(ofBroker, ""); len(all) != 1 || deref(all["log.retention.ms"].Value) != "77" || all["log.retention.ms"].Source != 3 {
		t.Errorf("the cluster-wide defaults are %v", all)
	}
}

// TestIncrementalAlterConfigs checks each operation, that a resource changes as a whole or not at
// all, and that validate_only changes nothing (S108).
func TestIncrementalAlterConfigs(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 1)
	step := func(what string, want int16, key, value string, changes ...change) {
		t.Helper()
		b.checkCode(what, b.alter(ofTopic, "t", changes...), want)
		if got := b.value("t", key); got != value {
			t.Errorf("%s: %s is %s, want %s", what, key, got, value)
		}
	}
	step("set", 0, "retention.ms", "1000", change{set, "retention.ms", "1000"})
	step("append", 0, "cleanup.policy", "delete,compact", change{add, "cleanup.policy", "compact"})
	step("subtract", 0, "cleanup.policy", "compact", change{subtract, "cleanup.policy", "delete"})
	step("append to a number", invalidConfig, "retention.ms", "1000", change{add, "retention.ms", "1"})
	step("a key twice", invalidRequest, "retention.ms", "1000", change{set, "retention.ms", "1"}, change{set, "retention.ms", "2"})
	step("one value is invalid", invalidConfig, "retention.ms", "1000", change{set, "retention.ms", "1"}, change{set, "segment.ms", "soon"})
	step("an unknown config", invalidConfig, "retention.ms", "1000", change{set, "no.such", "1"})
	step("delete", 0, "retention.ms", "604800000", change{remove, "retention.ms", ""})
	q := incrementalAlterRequest(ofTopic, "t", change{set, "retention.ms", "5"})
	q.ValidateOnly = true
	b.checkCode("validate_only", request[*kmsg.IncrementalAlterConfigsResponse](b, 1, q).Resources[0].ErrorCode, 0)
	if got := b.value("t", "retention.ms"); got != "604800000" {
		t.Errorf("validate_only set retention.ms=%s", got)
	}
	two := incrementalAlterRequest(ofTopic, "missing", change{set, "retention.ms", "5"})
	two.Resources = append(two.Resources, incrementalAlterRequest(ofTopic, "t", change{set, "retention.ms", "5"}).Resources...)
	r := request[*kmsg.IncrementalAlterConfigsResponse](b, 1, two).Resources
	b.checkCode("one of two resources", r[0].ErrorCode, unknownTopicOrPartition)
	if b.checkCode("the other resource", r[1].ErrorCode, 0); b.value("t", "retention.ms") != "5" {
		t.Error("the other resource was not altered")
	}
	same := incrementalAlterRequest(ofTopic, "t", change{set, "retention.ms", "6"})
	same.Resources = append(same.Resources, same.Resources...)
	for _, r := range request[*kmsg.IncrementalAlterConfigsResponse](b, 1, same).Resources {
		b.checkCode("a resource twice", r.ErrorCode, invalidRequest)
	}
}

// TestAlterConfigs checks that AlterConfigs replaces all configs of a resource, and that neither
// validate_only nor an invalid value changes anything (S108).
func TestAlterConfigs(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 1, "retention.ms", "1000", "cleanup.policy", "compact")
	r := request[*kmsg.AlterConfigsResponse](b, 2, alterConfigsRequest("t", "segment.ms", "5000")).Resources[0]
	b.checkCode("alter", r.ErrorCode, 0)
	if b.value("t", "retention.ms") != "604800000" || b.value("t", "cleanup.policy") != "delete" || b.value("t", "segment.ms") != "5000" {
		t.Error("the request has not replaced all configs of the topic")
	}
	q := alterConfigsRequest("t")
	q.ValidateOnly = true
	b.checkCode("validate_only", request[*kmsg.AlterConfigsResponse](b, 2, q).Resources[0].ErrorCode, 0)
	b.checkCode("an invalid value", request[*kmsg.AlterConfigsResponse](b, 2, alterConfigsRequest("t", "segment.ms", "x")).Resources[0].ErrorCode, invalidConfig)
	if b.value("t", "segment.ms") != "5000" {
		t.Error("validate_only or a refused request has changed segment.ms")
	}
}

// TestListConfigResources checks that each resource with configs is listed. Version 0 lists only
// client metrics (KIP-1142).
func TestListConfigResources(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 1)
	b.checkCode("metrics", b.alter(ofMetrics, "m", change{set, "interval.ms", "1000"}), 0)
	b.checkCode("group", b.alter(ofGroup, "g", change{set, "consumer.session.timeout.ms", "50000"}), 0)
	names := func(version int16, kinds ...int8) (all []string) {
		q := kmsg.NewPtrListConfigResourcesRequest()
		q.ResourceTypes = kinds
		for _, r := range request[*kmsg.ListConfigResourcesResponse](b, version, q).ConfigResources {
			all = append(all, r.Name)
		}
		return all
	}
	if got := names(0); !slices.Equal(got, []string{"m"}) {
		t.Errorf("version 0: %v", got)
	}
	if got := names(1); !slices.Equal(got, []string{"t", "1", "1", "m", "g"}) {
		t.Errorf("all types: %v", got)
	}
	if got := names(1, 2, 32); !slices.Equal(got, []string{"t", "g"}) {
		t.Errorf("two types: %v", got)
	}
	q := kmsg.NewPtrListConfigResourcesRequest()
	q.ResourceTypes = []int8{99}
	b.checkCode("an unknown type", request[*kmsg.ListConfigResourcesResponse](b, 1, q).ErrorCode, unsupportedVersion)
}

// TestTheRootLoggerIsTheLogLevel checks how kafka-configs changes a broker's log level.
func TestTheRootLoggerIsTheLogLevel(t *testing.T) {
	b := newBroker(t)
	b.checkCode("the root logger", b.alter(ofLogger, "1", change{set, "root", "ERROR"}), 0)
	b.checkCode("another logger", b.alter(ofLogger, "1", change{set, "kafka.log", "DEBUG"}), invalidRequest)
	b.checkCode("an unknown level", b.alter(ofLogger, "1", change{set, "root", "LOUD"}), invalidRequest)
	root, level := b.configs(ofLogger, "1")["root"], b.configs(ofBroker, "1")["log.level"]
	if deref(root.Value) != "ERROR" || deref(level.Value) != "error" {
		t.Errorf("the root logger has %s, and log.level is %s", deref(root.Value), deref(level.Value))
	}
}
