package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
)

// workerFile is what the properties of a Java worker ask for.
type workerFile struct {
	path string
	all  map[string]string

	group, listen, advertise string
	isHTTPS                  bool
	sessionTimeout           time.Duration
	// defaults are NAME=VALUE, as for --set.
	defaults []string
	// client has the properties for the connection to the brokers.
	client map[string]string
	notes  []note
}

// note reports a property that has no effect.
type note struct{ name, reason string }

func (f *workerFile) load(path string, stdin io.Reader) error {
	content, err := definition.ReadText(path, stdin)
	if err != nil {
		return err
	}
	f.path = path
	f.client = map[string]string{}
	f.all, err = definition.ParseProperties(content)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(f.all)) {
		if err := f.apply(name, f.all[name]); err != nil {
			errs = append(errs, fmt.Errorf("%s: %.200s: %w", path, name, err))
		}
	}
	return errors.Join(errs...)
}

const connectionProperties = "bootstrap.servers security.protocol ssl.* sasl.* client.id client.rack"

func (f *workerFile) apply(name, value string) error {
	switch role, own, _ := strings.Cut(name, "."); {
	case strings.Contains(value, "${") && f.all["config.providers"] != "":
		return errors.New("only the settings of connectors can refer to files and variables: write the value, or use a flag")
	case isConverterSetting(name):
		f.defaults = append(f.defaults, name+"="+value)
	case plan.Matches(name, connectionProperties):
		f.client[name] = value
	case name == "producer.compression.type":
		f.client[own] = value
	case plan.Matches(role, "producer consumer admin") && plan.Matches(own, connectionProperties):
		if value != f.all[own] {
			return fmt.Errorf("tasks connect as their worker does: give %s the same value", own)
		}
	case name == "group.id":
		f.group = value
	case name == "listeners":
		return f.setListener(value)
	case plan.Matches(name, "rest.host.name rest.port"):
		f.listen = cmp.Or(f.listen, net.JoinHostPort(f.all["rest.host.name"], cmp.Or(f.all["rest.port"], "8083")))
	case plan.Matches(name, "rest.advertised.host.name rest.advertised.port"):
		f.advertise = net.JoinHostPort(f.all["rest.advertised.host.name"], f.all["rest.advertised.port"])
	case name == "session.timeout.ms":
		millis, err := strconv.ParseInt(value, 10, 32)
		if err != nil || millis <= 0 {
			return errors.New("write a number of milliseconds")
		}
		f.sessionTimeout = time.Duration(millis) * time.Millisecond
	default:
		return f.ignore(name, value)
	}
	return nil
}

func (f *workerFile) setListener(value string) error {
	scheme, address, _ := strings.Cut(strings.ToLower(value), "://")
	if _, _, err := net.SplitHostPort(address); err != nil || scheme != "http" && scheme != "https" {
		return errors.New("write one listener, such as http://localhost:8083")
	}
	f.listen = address
	f.isHTTPS = scheme == "https"
	return nil
}

// ignore notes a property that has no meaning here, and refuses any other.
func (f *workerFile) ignore(name, value string) error {
	for _, fixed := range []struct{ name, values string }{
		{"header.converter", "*SimpleHeaderConverter *StringConverter *ByteArrayConverter"},
		{"config.providers.file.class", "*.FileConfigProvider"},
		{"config.providers.env.class", "*.EnvVarConfigProvider"},
		{"config.providers.dir.class", "*.DirectoryConfigProvider"},
		{"config.providers.directory.class", "*.DirectoryConfigProvider"},
		{"connector.client.config.override.policy", "All"},
		{"topic.creation.enable", "true"},
		{"topic.tracking.enable", "true"},
		{"topic.tracking.allow.reset", "true"},
		{"consumer.auto.offset.reset", "earliest"},
		{"consumer.isolation.level", "read_committed"},
		{"producer.acks", "all -1"},
		{"producer.enable.idempotence", "true"},
	} {
		if name == fixed.name && plan.Matches(strings.ToLower(value), strings.ToLower(fixed.values)) {
			return nil
		} else if name == fixed.name {
			return fmt.Errorf("it can only be %s", strings.NewReplacer("*.", "", "*", "", " ", " or ").Replace(fixed.values))
		}
	}
	for _, unused := range []struct{ patterns, reason string }{
		{"*.storage.topic offset.storage.file.filename", "the state is in the group's own topics, and that of Java's workers is not read"},
		{"*.storage.*", "the worker creates its topics with up to three replicas"},
		{"plugin.path plugin.discovery", "the connectors are part of the program"},
		{"exactly.once.source.support", "sources always write in transactions"},
		{"config.providers", "the providers are file, env and directory"},
		{"offset.flush.* task.shutdown.* scheduled.rebalance.* connect.protocol worker.*.ms rebalance.timeout.ms heartbeat.interval.ms " +
			"request.timeout.ms *backoff*.ms metadata.max.age.ms connections.max.idle.ms *.buffer.bytes metric* internal.*.converter* " +
			"inter.worker.* rest.advertised.listener client.dns.lookup producer.*.ms producer.*.size producer.buffer.memory producer.retries " +
			"consumer.*.ms consumer.*.bytes consumer.max.poll.records admin.*.ms", "it only tunes Java's worker"},
	} {
		if plan.Matches(name, unused.patterns) {
			f.notes = append(f.notes, note{name, unused.reason})
			return nil
		}
	}
	switch {
	case plan.Matches(name, "listeners.https.* rest.extension.classes"):
		return errors.New("it is not supported: use --rest-cert, --rest-key, --rest-client-ca and --rest-users")
	case plan.Matches(name, "config.providers.*"):
		return errors.New("it is not supported: the providers are file, env and directory, with --secret-dir and --allow-env")
	}
	return errors.New("a worker has no such property, or cannot obey it")
}

// checkTopics refuses a group whose own topics would be those of Java's workers.
func (f *workerFile) checkTopics(group string) error {
	for _, name := range []string{"config.storage.topic", "offset.storage.topic", "status.storage.topic"} {
		if slices.Contains([]string{group + "-configs", group + "-offsets", group + "-status"}, f.all[name]) {
			return fmt.Errorf("%s: %s: this worker would write its own format to %s: choose another --group, "+
				"or remove the line if no Java worker has used the topic", f.path, name, f.all[name])
		}
	}
	return nil
}
