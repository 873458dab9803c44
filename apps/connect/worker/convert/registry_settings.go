package convert

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	registryPrefix = "schema.registry."
	registryURL    = registryPrefix + "url"
	issuerURL      = "bearer.auth.issuer.endpoint.url"

	topicStrategy       = "io.confluent.kafka.serializers.subject.TopicNameStrategy"
	recordStrategy      = "io.confluent.kafka.serializers.subject.RecordNameStrategy"
	topicRecordStrategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
)

// connectionSettings are the properties of the registry's client. None inherits a login, since the
// worker's own must not reach a URL that a connector names.
func connectionSettings() []connect.Setting {
	all := []connect.Setting{
		{Name: "basic.auth.credentials.source", Choices: []string{"USER_INFO", "URL"}, Doc: "Where the password is."},
		{Name: "basic.auth.user.info", Kind: connect.Password, Doc: "USER:PASSWORD at the registry."},
		{Name: "bearer.auth.credentials.source", Choices: []string{"STATIC_TOKEN", "OAUTHBEARER"}, Doc: "Where the token comes from."},
		{Name: "bearer.auth.token", Kind: connect.Password, Doc: "A token for the registry."},
		{Name: issuerURL, Doc: "The URL that issues tokens."},
		{Name: "bearer.auth.client.id", Doc: "The client's name at the issuer."},
		{Name: "bearer.auth.client.secret", Kind: connect.Password, Doc: "The client's secret at the issuer."},
		{Name: "bearer.auth.scope", Doc: "The scope of tokens."},
		{Name: "bearer.auth.logical.cluster", Doc: "The registry's id in Confluent's cloud."},
		{Name: "bearer.auth.identity.pool.id", Doc: "The identity pool in Confluent's cloud."},
		{Name: "http.read.timeout.ms", Kind: connect.Integer, Min: 1, Max: 600_000, Doc: "The time for a request, 10 s by default."},
	}
	for i := range all {
		all[i].Aliases = []string{registryPrefix + all[i].Name}
	}
	for _, name := range []string{"truststore.location", "truststore.certificates", "truststore.type", "keystore.location",
		"keystore.certificate.chain", "keystore.type", "endpoint.identification.algorithm", "enabled.protocols", "protocol"} {
		all = append(all, connect.Setting{Name: registryPrefix + "ssl." + name, Doc: "As in Kafka's clients."})
	}
	for _, name := range []string{"truststore.password", "keystore.password", "keystore.key", "key.password"} {
		all = append(all, connect.Setting{Name: registryPrefix + "ssl." + name, Kind: connect.Password, Doc: "As in Kafka's clients."})
	}
	return all
}

func registrySettings() []connect.Setting {
	all := slices.Concat([]connect.Setting{
		{Name: registryURL, IsRequired: true, Doc: "The URLs of the schema registry, separated by commas."},
		flag("auto.register.schemas", true, "Whether new schemas are registered."),
		flag("normalize.schemas", false, "Whether the registry normalizes them."),
		flag("use.latest.version", false, "Whether records are written in the latest schema of their subject."),
		{Name: "latest.cache.ttl.sec", Kind: connect.Integer, Default: "-1", Min: -1, Max: 1 << 31,
			Doc: "How long the latest schema is kept. -1 is until the task restarts."},
		{Name: "use.schema.id", Kind: connect.Integer, Default: "-1", Min: -1, Max: 1<<31 - 1,
			Doc: "The id of the schema that records are written in."},
		flag("ignore.default.for.nullables", true, "Whether null is written as null in a field that has a default."),
		replaceNullSetting(), only("generalized.sum.type.support", "false"),
	}, connectionSettings())
	for _, part := range []string{"key", "value"} {
		const ids = "io.confluent.kafka.serializers.schema.id."
		all = append(all, only(part+".schema.id.serializer", ids+"PrefixSchemaIdSerializer"),
			only(part+".schema.id.deserializer", ids+"DualSchemaIdDeserializer"),
			connect.Setting{Name: part + ".subject.name.strategy", Default: topicStrategy, Doc: "How subjects are named.",
				Choices: []string{topicStrategy, recordStrategy, topicRecordStrategy}})
	}
	return slices.Concat(all, ignoredRegistrySettings(), refusedRegistrySettings())
}

// ignoredRegistrySettings tune Confluent's client, or choose the Java classes that it returns.
func ignoredRegistrySettings() []connect.Setting {
	return connect.Ignored("schemas.enable", "schemas.cache.config", "schemas.cache.size", "max.schemas.per.subject", "latest.cache.size",
		"latest.compatibility.strict", "id.compatibility.strict", "http.connect.timeout.ms", "max.retries", "retries.wait.ms", "retries.max.wait.ms",
		"missing.*", "specific.*", "url.randomize", registryURL+".randomize", "use.apache.http.client", "bearer.auth.cache.expiry.buffer.seconds",
		"avro.remove.java.properties", "avro.use.logical.type.converters", "avro.reflection.allow.null", "derive.type", "type.property",
		"json.key.type", "json.value.type", "json.fail.unknown.properties", "json.schema.scan.packages", "json.type.allowed.packages")
}

// refusedRegistrySettings change the schemas, records or requests of Confluent's converters.
func refusedRegistrySettings() []connect.Setting {
	const reason = "this option of Confluent's converter is not supported: " + connect.AdviceJavaWorker
	all := connect.Refused(reason, "context.name.strategy", "use.latest.with.metadata", "use.schema.guid", "schema.format", "execution.environment",
		"rule.*", "validation.rules.*", "reference.*", "proxy.*", registryPrefix+"proxy.*", "request.header.*", "bearer.auth.custom.provider.class",
		"bearer.auth.scope.claim.name", "bearer.auth.sub.claim.name", "bearer.auth.uami.*", "json.schema.spec.version", "json.default.property.inclusion")
	for _, name := range []string{"allow.optional.map.keys", "discard.type.doc.default", "ignore.modern.dialects", "preserve.additional.properties",
		"propagate.schema.tags", "schema.reflection", "avro.fail.on.trailing.data", "json.indent.output"} {
		all = append(all, connect.Setting{Name: name, Default: "false", Refusal: reason})
	}
	for _, name := range []string{"flatten.singleton.unions", "skip.known.types", "json.oneof.for.nullables"} {
		all = append(all, connect.Setting{Name: name, Default: "true", Refusal: reason})
	}
	return all
}

func flag(name string, isSet bool, doc string) connect.Setting {
	s := connect.Setting{Name: name, Kind: connect.Boolean, Default: "false", Doc: doc}
	if isSet {
		s.Default = "true"
	}
	return s
}

// only returns a setting of Java's that has one supported value.
func only(name, value string) connect.Setting {
	return connect.Setting{Name: name, Default: value, Choices: []string{value}, Doc: "Only its default is supported."}
}

func scrubSetting() connect.Setting {
	return flag("scrub.invalid.names", false, "Whether forbidden characters in the names of fields become underscores.")
}

// openRegistry returns a client that has only the connector's settings: no file and no variable.
func openRegistry(use connect.Use) (*rest.Client, error) {
	var errs []error
	urls, properties := use.Config.Text(registryURL), map[string]string{}
	if strings.Contains(urls, "@") {
		errs = append(errs, connect.Invalid(registryURL, "a login in the URL would be shown: move it to basic.auth.user.info"))
	}
	for _, s := range connectionSettings() {
		value := use.Config.Text(s.Name)
		var err error
		switch {
		case value == "" && (!use.Config.Has(s.Name) || !strings.HasSuffix(s.Name, ".algorithm")):
			continue
		case s.Name == issuerURL && !strings.HasPrefix(value, "https://") && !strings.HasPrefix(value, "http://"):
			err = errors.New("write a URL that begins with https://")
		case strings.HasSuffix(s.Name, ".location"):
			value, err = allowedFile(use.Directories, value)
		}
		if err != nil {
			errs = append(errs, connect.Invalid(s.Name, "%v", err))
		}
		properties[registryPrefix+strings.TrimPrefix(s.Name, registryPrefix)] = value
	}
	if errs != nil {
		return nil, errors.Join(errs...)
	}
	if strings.TrimSpace(urls) == "" {
		return nil, connect.Invalid(registryURL, "it is required")
	}
	client, err := rest.Open(rest.Config{URL: urls, Properties: properties, NoFile: true})
	if err != nil {
		return nil, connect.Invalid(registryURL, "%v", err)
	}
	return client, nil
}

// allowedFile returns the clean path of a file that the directories allow.
func allowedFile(directories connect.Directories, path string) (string, error) {
	if _, err := directories.ReadFile(path); err != nil {
		return "", err
	}
	return filepath.Abs(path)
}
