package objects

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	confluentSinkClass   = "io.confluent.connect.s3.S3SinkConnector"
	confluentSourceClass = "io.confluent.connect.s3.source.S3SourceConnector"
	aivenSinkClass       = "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector"
	aivenSourceClass     = "io.aiven.kafka.connect.s3.source.S3SourceConnector"

	confluentAzureSinkClass   = "io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector"
	confluentAzureSourceClass = "io.confluent.connect.azure.blob.storage.AzureBlobStorageSourceConnector"
	aivenAzureSinkClass       = "io.aiven.kafka.connect.azure.sink.AzureBlobSinkConnector"
	aivenAzureSourceClass     = "io.aiven.kafka.connect.azure.source.AzureBlobSourceConnector"

	confluentGoogleSinkClass   = "io.confluent.connect.gcs.GcsSinkConnector"
	confluentGoogleSourceClass = "io.confluent.connect.gcs.GcsSourceConnector"
	aivenGoogleSinkClass       = "io.aiven.kafka.connect.gcs.GcsSinkConnector"

	unsupported = "it is not supported: " + connect.AdviceJavaWorker
)

// sinkBehavior lists the changes that a Java class makes to the sink, besides its settings and
// defaults. The zero value is our own behavior.
type sinkBehavior struct {
	// rotatesOnSchema lets a record that does not fit its object end all open ones of its partition.
	rotatesOnSchema bool
	// separatesSchemas keeps JSON and bytes of different schemas apart with schema.compatibility=NONE
	// too.
	separatesSchemas bool
	// waitsForFlushSize leaves a sink with flush.size without a default schedule.
	waitsForFlushSize bool
	// rotatesOnlyTimePaths applies rotate.interval.ms only with a partitioner by time.
	rotatesOnlyTimePaths bool
	// ignoresUnusedCompression accepts s3.compression.type with Avro and Parquet.
	ignoresUnusedCompression bool

	// ignoresUnusedFields accepts partition.field.name with the Default partitioner.
	ignoresUnusedFields bool
	// allowsEmptyDelimiters does not replace an empty delimiter by its default.
	allowsEmptyDelimiters bool
	// keepsRawPaths puts values into directories unescaped, if a key can hold them.
	keepsRawPaths bool
	// namesNullAsText names the directory of a null field "null", instead of as Hive does.
	namesNullAsText bool
	// readsTextInUTC takes an ISO time without a zone as UTC. Java takes the zone of the JVM, which
	// containers have as UTC.
	readsTextInUTC bool

	// usesTemplate takes names and formats from file.name.template and format.output.*. The fields
	// above then have no effect.
	usesTemplate bool
	// storeNames are used in the errors of the store.
	storeNames aliases
}

func sinkBehaviorOf(c connect.Config) sinkBehavior {
	if c.JavaClass() == "" {
		return sinkBehavior{}
	}
	b := sinkBehavior{
		rotatesOnSchema:          true,
		separatesSchemas:         true,
		waitsForFlushSize:        true,
		rotatesOnlyTimePaths:     true,
		ignoresUnusedCompression: true,
		ignoresUnusedFields:      true,
		allowsEmptyDelimiters:    true,
		keepsRawPaths:            true,
		namesNullAsText:          true,
		readsTextInUTC:           true,
	}
	switch c.JavaClass() {
	case aivenSinkClass:
		b.usesTemplate = true
		b.storeNames = aivenNames()
	case aivenAzureSinkClass:
		b.usesTemplate = true
		b.storeNames = aivenAzureNames()
	case aivenGoogleSinkClass:
		b.usesTemplate = true
	}
	return b
}

// sourceBehavior lists the changes that a Java class makes to the source, besides its settings and
// defaults. The zero value is our own behavior.
type sourceBehavior struct {
	// ignoresUnusedTopics accepts topic and topic.regex.list in a restore.
	ignoresUnusedTopics bool
	// prefersRegexList ignores topic if topic.regex.list is set too.
	prefersRegexList bool
	// readsCSVLayout obeys csv.separator.char and csv.skip.lines.
	readsCSVLayout bool
	// usesTemplate chooses and reads objects by file.name.template and input.format.
	usesTemplate bool
	// prefixSetting has the start of all keys, with usesTemplate.
	prefixSetting string
	// storeNames are used in the errors of the store.
	storeNames aliases
}

func sourceBehaviorOf(c connect.Config) sourceBehavior {
	if c.JavaClass() == "" {
		return sourceBehavior{}
	}
	b := sourceBehavior{
		ignoresUnusedTopics: true,
		prefersRegexList:    true,
	}
	switch c.JavaClass() {
	case confluentSourceClass, confluentAzureSourceClass, confluentGoogleSourceClass:
		b.readsCSVLayout = true
	case aivenSourceClass:
		b.usesTemplate = true
		b.prefixSetting = "aws.s3.prefix"
		b.storeNames = aivenNames()
	case aivenAzureSourceClass:
		b.usesTemplate = true
		b.prefixSetting = "azure.blob.prefix"
		b.storeNames = aivenAzureNames()
	}
	return b
}

// confluentSink follows S3SinkConnectorConfig of kafka-connect-storage-cloud, and the classes that
// it extends in kafka-connect-storage-common.
func confluentSink() connect.JavaClass {
	return connect.JavaClass{Name: confluentSinkClass, IsComplete: true, Differences: sinkDifferences,
		Defaults: map[string]string{
			"behavior.on.null.values":         "fail",
			"json.decimal.format":             "BASE64",
			"parquet.layout":                  "avro",
			"report.null.values.to.dlq":       "true",
			"rotate.file.on.partition.change": "true",
		},
		Settings: slices.Concat(refusedUnless("allow.optional.map.keys=false", "csfle.enabled=false"),
			connect.Ignored("enable.conditional.writes", "enhanced.avro.schema.support", "max.files.scan.limit", "max.write.duration.ms", "s3.send.digest",
				"schema.cache.size"))}
}

// confluentSource follows the published definitions of its settings. Its source is closed.
func confluentSource() connect.JavaClass {
	return connect.JavaClass{Name: confluentSourceClass, IsComplete: true, Differences: sourceDifferences,
		Defaults: map[string]string{"mode": restoreMode, amazonPoll: "60000", azurePoll: "60000", googlePoll: "60000"},
		Settings: slices.Concat([]connect.Setting{
			{Name: "csv.separator.char", Kind: connect.Integer, Default: "44", Min: 1, Max: 127, Doc: "The code of the separator."},
			{Name: "csv.skip.lines", Kind: connect.Integer, Max: 999, Doc: "The lines above the header."},
		},
			refusedUnless("directory.delim=/", `filename.regex=(.+)\+(\d+)\+.+$`, "file.metadata.headers.enable=false", "value.schema=",
				"csv.first.row.as.header=true", "csv.quote.char=34", "csv.escape.char=92", "csv.strict.quotes=false", "csv.ignore.quotations=false",
				"csv.ignore.leading.whitespace=true", "csv.keep.carriage.return=false", "csv.null.field.indicator=NEITHER", "csv.file.charset=UTF-8",
				"csv.rfc.4180.parser.enabled=true"),
			// Names have the topic and the partition, whichever partitioner has made the directories.
			connect.Ignored("partitioner.class", "partition.field.name", "path.format", "folders", "bucket.scan.*", "bucket.listing.max.objects.threshold",
				"schema.cache.size", "s3.path.style.access", "csv.case.sensitive.field.names", "parse.error.topic.prefix", "storage.class"))}
}

// confluentAzureSink and the next three follow the published definitions of their settings, most of
// which they share with the classes for S3. Their sources are closed.
func confluentAzureSink() connect.JavaClass {
	return confluentAzure(confluentSink(), confluentAzureSinkClass)
}

func confluentAzureSource() connect.JavaClass {
	return confluentAzure(confluentSource(), confluentAzureSourceClass)
}

func confluentGoogleSink() connect.JavaClass {
	return confluentGoogle(confluentSink(), confluentGoogleSinkClass, "DefaultSinkCredentialsProvider")
}

func confluentGoogleSource() connect.JavaClass {
	return confluentGoogle(confluentSource(), confluentGoogleSourceClass, "GoogleCredentialsProvider")
}

func confluentAzure(class connect.JavaClass, name string) connect.JavaClass {
	class.Name = name
	class.Defaults["azblob.container.name"] = "default"
	class.Settings = slices.Concat(class.Settings,
		connect.Refused("Java's providers cannot be loaded: set azblob.account.key, azblob.sas.token or "+
			"azblob.client.secret, or none for the worker's identity", "credentials.provider.class"),
		connect.Ignored("azblob.block.size", "azblob.retry.*", "azblob.connection.timeout.ms",
			"azblob.write.timeout.ms", "connect.azblob.useragent", "retry.backoff.ms"))
	return class
}

func confluentGoogle(class connect.JavaClass, name, provider string) connect.JavaClass {
	class.Name = name
	class.Settings = slices.Concat(class.Settings,
		[]connect.Setting{{Name: "gcs.credentials.provider.class", Default: "io.confluent.connect.gcs.auth." + provider,
			Refusal: "Java's providers cannot be loaded: set gcs.credentials.json, or none for the worker's identity"}},
		refusedUnless("local.storage=false"),
		connect.Ignored("gcs.part.*", "gcs.parts.prefix", "gcs.retry.backoff.ms", "retry.backoff.ms"))
	return class
}

// aivenSink follows S3SinkConfig of cloud-storage-connectors-for-apache-kafka.
func aivenSink() connect.JavaClass { return aivenSinkWith(aivenSinkClass, aivenStoreSettings()) }

// aivenAzureSink follows AzureBlobSinkConfig of the same project.
func aivenAzureSink() connect.JavaClass {
	return aivenCloudSink(aivenAzureSinkClass, append(aivenAzureSettings(), connect.Ignored(azureCompression)...))
}

// aivenGoogleSink follows GcsSinkConfig of the same project.
func aivenGoogleSink() connect.JavaClass {
	return aivenCloudSink(aivenGoogleSinkClass, append(
		connect.Ignored(googleCompression, "gcs.retry.backoff.*", "gcs.user.agent", "gcs.request.commit.interval.ms",
			"kafka.retry.backoff.ms"),
		connect.Setting{Name: store.EncodingSetting, Choices: []string{"gzip", "identity", "zstd", "snappy"},
			Doc: "The Content-Encoding of objects. With gzip, Google decompresses them for readers."}))
}

func aivenCloudSink(name string, ofStore []connect.Setting) connect.JavaClass {
	prefix := connect.Setting{Name: "file.name.prefix", Doc: "The start of all keys, before the template."}
	class := aivenSinkWith(name, append(ofStore, prefix))
	class.Defaults["file.compression.type"] = "none"
	return class
}

func aivenSinkWith(name string, ofStore []connect.Setting) connect.JavaClass {
	sources := []string{"WALLCLOCK", "EVENT"}
	return connect.JavaClass{Name: name, IsComplete: true, Differences: sinkDifferences,
		Defaults: map[string]string{"rotate.schedule.interval.ms": "60000"}, // offset.flush.interval.ms
		Settings: slices.Concat(ofStore, []connect.Setting{
			{Name: "file.name.template", Doc: "The keys of objects. The default is {{topic}}-{{partition}}-{{start_offset}} with an extension."},
			{Name: "file.compression.type", Aliases: []string{"output_compression"}, Default: "gzip", Choices: []string{"none", "gzip", "snappy", "zstd"},
				Doc: "The compression."},
			{Name: "file.max.records", Kind: connect.Integer, Doc: "The records of a partition after which its objects are written."},
			{Name: "file.name.timestamp.timezone", Default: "UTC", Doc: "The zone of timestamps in the template."},
			{Name: "file.name.timestamp.source", Default: "WALLCLOCK", Choices: sources, Doc: "The time of timestamps in the template."},
			{Name: "timestamp.timezone", Default: "UTC", Doc: "The zone of timestamps in aws.s3.prefix."},
			{Name: "timestamp.source", Default: "WALLCLOCK", Choices: sources, Doc: "The time of timestamps in aws.s3.prefix."},
			{Name: "format.output.type", Default: "csv", Choices: []string{"csv", "json", "jsonl", "avro", "parquet"}, Doc: "The format."},
			{Name: "format.output.fields", Aliases: []string{"output_fields"}, Kind: connect.List, Default: "value",
				Choices: []string{"key", "value", "offset", "timestamp", "headers"}, Doc: "The parts of a record that are written."},
			{Name: "format.output.fields.value.encoding", Default: "base64", Choices: []string{"base64", "none"}, Doc: "How CSV has values."},
			{Name: "format.output.envelope", Kind: connect.Boolean, Default: "true", Doc: "With false, the only field is written without its name."},
		}, connect.Refused(unsupported, "connect.parquet.avro.*", "connect.parquet.encryption.*", "connect.parquet.crypto.*"),
			connect.Ignored("connect.parquet.*", "file.prefix.template"),
			ignoredExcept(append(sinkSettings(), partitionerSettings()...), "rotate.schedule.interval.ms",
				"buffer.bytes", "avro.codec", "replace.null.with.default"))}
}

// aivenSource follows S3SourceConfig of cloud-storage-connectors-for-apache-kafka.
func aivenSource() connect.JavaClass { return aivenSourceWith(aivenSourceClass, aivenStoreSettings()) }

// aivenAzureSource follows AzureBlobSourceConfig of the same project.
func aivenAzureSource() connect.JavaClass {
	prefix := connect.Setting{Name: "azure.blob.prefix", Doc: "The start of all keys."}
	return aivenSourceWith(aivenAzureSourceClass, append(aivenAzureSettings(), prefix))
}

func aivenSourceWith(name string, ofStore []connect.Setting) connect.JavaClass {
	return connect.JavaClass{Name: name, IsComplete: true, Differences: sourceDifferences,
		Settings: slices.Concat(ofStore, []connect.Setting{
			{Name: "file.name.template", IsRequired: true, Doc: "An expression that keys contain, such as {{topic}}-{{partition}}-{{start_offset}}."},
			{Name: "file.compression.type", Default: "none", Choices: []string{"none", "gzip"}, Doc: "The compression."},
			{Name: "input.format", Default: "bytes", Choices: []string{"bytes", "jsonl", "avro", "parquet"}, Doc: "The format."},
			{Name: "transformer.max.buffer.size", Kind: connect.Integer, Default: "4096", Min: 1, Max: 64 << 20, Doc: "The size of a record of bytes."},
			{Name: "native.start.key", Doc: "Only objects with later keys are read."},
		}, connect.Refused(unsupported, "file.prefix.template"),
			connect.Ignored("aws.s3.fetch.*", "distribution.type", "max.poll.records", "ring.buffer.size", "schema.registry.url", "topics.dir", "mode",
				"format.class", "topic.regex.list"))}
}

// aliases has the names that a class has for the settings of a store, the usual one first.
type aliases map[string][]string

func aivenAzureNames() aliases {
	return aliases{
		"azblob.connection.string": {"azure.storage.connection.string"},
		"azblob.container.name":    {"azure.storage.container.name"},
	}
}

func aivenNames() aliases {
	return aliases{
		"store.url":                                {"aws.s3.endpoint", "aws_s3_endpoint"},
		"s3.bucket.name":                           {"aws.s3.bucket.name", "aws_s3_bucket"},
		"s3.region":                                {"aws.s3.region", "aws_s3_region"},
		"s3.ssea.name":                             {"aws.s3.sse.algorithm"},
		"aws.access.key.id":                        {"aws_access_key_id"},
		"aws.secret.access.key":                    {"aws_secret_access_key"},
		"s3.credentials.provider.class":            {"aws.credentials.provider"},
		store.RolePrefix + "endpoint":              {"aws.sts.config.endpoint"},
		store.RolePrefix + "role.arn":              {"aws.sts.role.arn"},
		store.RolePrefix + "role.external.id":      {"aws.sts.role.external.id"},
		store.RolePrefix + "role.session.name":     {"aws.sts.role.session.name"},
		store.RolePrefix + "role.session.duration": {"aws.sts.role.session.duration"},
	}
}

func (a aliases) addTo(settings []connect.Setting) []connect.Setting {
	for i := range settings {
		settings[i].Aliases = a[settings[i].Name]
	}
	return settings
}

func aivenAzureSettings() []connect.Setting {
	return append(aivenAzureNames().addTo(store.AzureSettings()),
		connect.Ignored("azure.retry.backoff.*", "azure.user.agent", "azure.blob.fetch.*", "kafka.retry.backoff.ms")...)
}

func aivenStoreSettings() []connect.Setting {
	all := aivenNames().addTo(store.Settings())
	all = append(all, connect.Setting{Name: "aws.s3.prefix", Aliases: []string{"aws_s3_prefix"}, Doc: "The start of all keys."})
	return append(all, connect.Ignored("aws.s3.backoff.*", "aws.s3.part.size.bytes", "kafka.retry.backoff.ms")...)
}

// useIn renames the settings in the errors of a store.
func (a aliases) useIn(err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, one := range joined.Unwrap() {
			a.useIn(one)
		}
	} else if fault, ok := errors.AsType[*connect.SettingError](err); ok && !strings.HasPrefix(fault.Setting, "aws.") {
		fault.Setting = append(a[fault.Setting], fault.Setting)[0]
	}
}

// refusedUnless returns settings that can only have one value. Each is NAME=VALUE.
func refusedUnless(pairs ...string) (all []connect.Setting) {
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		all = append(all, connect.Setting{Name: name, Default: value, Refusal: unsupported})
	}
	return all
}

func ignoredExcept(settings []connect.Setting, kept ...string) (all []connect.Setting) {
	for _, s := range settings {
		if !slices.Contains(kept, s.Name) {
			all = append(all, connect.Ignored(s.Name)...)
		}
	}
	return all
}

func sinkDifferences(c connect.Config) []string {
	isAiven, prefix := sinkBehaviorOf(c).usesTemplate, c.Text("topics.dir")
	isS3 := c.JavaClass() == confluentSinkClass || c.JavaClass() == aivenSinkClass
	start := cmp.Or(c.Text("aws.s3.prefix"), c.Text("file.name.prefix"), c.Text("file.name.template"))
	all := []string{"objects are also written at an orderly stop, and when a task holds buffer.bytes of records"}
	add := func(applies bool, difference string) {
		if applies {
			all = append(all, difference)
		}
	}
	o, _ := newSinkOptions(c) // validation reports its faults
	add(!o.keepsLatest, "no object is replaced: if Java has written one without committing its offsets, the records repeat in one with a suffix")
	add(prefix != strings.Trim(prefix, "/") || strings.HasPrefix(start, "/"),
		"keys have no leading or doubled slash, so new objects can have another prefix than Java's")
	add(c.Text("partition.field.name") != "", `a field's value with "..", a control character, or a leading, trailing or doubled slash is escaped`)
	add(c.Text("timestamp.extractor") == "RecordField", "Debezium's dates, microseconds and nanoseconds in timestamp.field count in their own units")
	add(!isAiven && c.Text("schema.compatibility") != "NONE", "a record with further fields begins a new object, unless the schemas' versions differ")
	add(!isS3, "it needs the permissions to list and to read objects, besides that to write them")
	for _, setting := range [...]string{"store.kafka.keys", "store.kafka.headers", "json.decimal.format"} {
		add(!isS3 && !isAiven && c.Has(setting), setting+" is obeyed as on S3, although Java's class may ignore it")
	}
	add(!c.Has("replace.null.with.default"), "null stays null in a field that has a default")
	add(c.Bool("store.kafka.headers"), "a record without headers has an empty list, and is no error")
	add(c.Text("enhanced.avro.schema.support") == "false", "enums stay enums in Avro and Parquet, and do not become strings")
	add(isAiven && !o.keepsLatest, "objects are written every rotate.schedule.interval.ms, and {{start_offset}} is the first offset in each")
	return all
}

func sourceDifferences(c connect.Config) []string {
	all := []string{"an object that changes is read again, and hidden or unfinished files such as *.tmp are left out"}
	if !sourceBehaviorOf(c).usesTemplate && hasOnlyTopic(c) {
		all = append(all, "all objects go to the setting topic, which Java ignores: set mode=RESTORE_BACKUP for Java's behavior")
	}
	if c.Text("behavior.on.error") != "fail" {
		all = append(all, "unreadable objects are reported in the log and the status, and not in a topic")
	}
	return all
}
