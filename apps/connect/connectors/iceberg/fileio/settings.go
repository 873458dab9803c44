package fileio

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Prefix begins the settings that are properties of the catalog.
const Prefix = "iceberg.catalog."

const (
	s3Key           = "s3.access-key-id"
	s3Secret        = "s3.secret-access-key"
	s3Token         = "s3.session-token"
	provider        = "client.credentials-provider"
	assumeRole      = "client.assume-role."
	googleToken     = "gcs.oauth2.token"
	azureSAS        = "adls.sas-token."
	azureConnection = "adls.connection-string."
	azureAccount    = "adls.auth.shared-key.account.name"
	azureKey        = "adls.auth.shared-key.account.key"

	hadoopS3 = "iceberg.hadoop.fs.s3a."
)

// Prefixed puts Prefix before the names of settings.
func Prefixed(lists ...[]connect.Setting) []connect.Setting {
	all := slices.Concat(lists...)
	for i := range all {
		all[i].Name = Prefix + all[i].Name
	}
	return all
}

// Settings returns those of the stores.
func Settings() []connect.Setting {
	const apache = "org.apache.iceberg."
	return append(Prefixed([]connect.Setting{
		{Name: "io-impl", Doc: "One of Apache's classes. A file's location decides on its store.", Choices: []string{
			apache + "aws.s3.S3FileIO", apache + "gcp.gcs.GCSFileIO", apache + "azure.adlsv2.ADLSFileIO",
			apache + "io.ResolvingFileIO", apache + "hadoop.HadoopFileIO"}},
		{Name: "client.factory", Choices: []string{apache + "aws.AssumeRoleAwsClientFactory"},
			Doc: "It has one value."},
	}, amazonSettings(), cloudSettings()), hadoopSettings()...)
}

const unsupported = "it is not supported: " + connect.AdviceJavaWorker

func amazonSettings() []connect.Setting {
	all := []connect.Setting{
		{Name: "s3.endpoint", Doc: "An endpoint such as http://localhost:9000. The default is Amazon S3."},
		{Name: "client.region", Doc: "The region of the bucket."},
		{Name: "s3.region", Doc: "The region, if client.region is not set."},
		{Name: s3Key, Doc: "The access key. Without one, the catalog's or the worker's credentials are used."},
		{Name: s3Secret, Kind: connect.Password, Doc: "The secret of the access key."},
		{Name: s3Token, Kind: connect.Password, Doc: "The token of a temporary access key."},
		{Name: provider, Doc: "InstanceProfile for the role of the worker's machine, or one of Amazon's classes."},
		{Name: provider + ".access-key-id", Doc: "The access key of a static provider."},
		{Name: provider + ".secret-access-key", Kind: connect.Password, Doc: "The secret of that key."},
		{Name: provider + ".session-token", Kind: connect.Password, Doc: "The token of that key."},
		{Name: assumeRole + "arn", Doc: "The IAM role to assume."},
		{Name: assumeRole + "region", Doc: "The region of STS."},
		{Name: assumeRole + "external-id", Kind: connect.Password, Doc: "The external ID that the role requires."},
		{Name: assumeRole + "session-name", Doc: "The name of the role's session."},
		{Name: assumeRole + "timeout-sec", Kind: connect.Integer, Min: 900, Max: 43200,
			Doc: "The seconds of a session."},
		{Name: "s3.sse.type", Choices: []string{"none", "s3", "kms", "custom"}, Doc: "The server-side encryption."},
		{Name: "s3.sse.key", Kind: connect.Password, Doc: "The KMS key, or for custom 32 bytes in base64."},
		{Name: "s3.acl", Doc: "The canned ACL of new files."},
		{Name: "s3.write.tags.*", Doc: "A tag of new files."},
		{Name: "s3.delete-enabled", Kind: connect.Boolean, Default: "true", Doc: "With false, no file is deleted."},
		{Name: "s3.ssl-enabled", Kind: connect.Boolean, Doc: "With true, an endpoint without TLS is refused."},
		{Name: "s3.write.storage-class", Default: "STANDARD", Refusal: "use a lifecycle rule of the bucket"},
	}
	for _, name := range []string{"s3.remote-signing-enabled", "s3.access-grants.enabled", "s3.write.table-tag-enabled",
		"s3.write.namespace-tag-enabled"} {
		all = append(all, connect.Setting{Name: name, Default: "false", Refusal: unsupported})
	}
	return slices.Concat(all,
		connect.Refused(unsupported, "s3.client-factory-impl", "s3.access-points.*", "s3.delete.tags.*",
			assumeRole+"tags.*"),
		connect.Refused("give the worker HTTPS_PROXY", "http-client.proxy-endpoint"),
		connect.Ignored("s3.path-style-access", "s3.sse.md5", "s3.multipart.*", "s3.staging-dir", "s3.retry.*",
			"s3.checksum-enabled", "s3.chunked-encoding-enabled", "s3.delete.batch-size", "s3.delete.num-threads",
			"s3.acceleration-enabled", "s3.dualstack-enabled", "s3.cross-region-access-enabled", "s3.crt.*",
			"s3.use-arn-region-enabled", "s3.preload-client-enabled", "s3.analytics-accelerator.*", "http-client.*",
			"client.legacy-md5-plugin-enabled", "client.refresh-credentials-*"))
}

func cloudSettings() []connect.Setting {
	return slices.Concat([]connect.Setting{
		{Name: "gcs.service.host", Doc: "The URL of an emulator or a private endpoint. The default is Google's."},
		{Name: "gcs.credentials.json", Kind: connect.Password, Doc: "The key of a service account, as JSON."},
		{Name: "gcs.credentials.path", Doc: "The file with that key, in a directory that the worker allows."},
		{Name: "gcs.credentials.default", Kind: connect.Boolean, Doc: "Uses the identity of the worker's machine."},
		{Name: googleToken, Kind: connect.Password, Doc: "An access token for Google Cloud Storage."},
		{Name: "gcs.no-auth", Kind: connect.Boolean, Doc: "Sends no credentials, as for an emulator."},
		{Name: "gcs.encryption-key", Kind: connect.Password, Refusal: unsupported},
		{Name: "gcs.decryption-key", Kind: connect.Password, Refusal: unsupported},
		{Name: azureAccount, Doc: "The storage account of the key."},
		{Name: azureKey, Kind: connect.Password, Doc: "The key of the storage account."},
		{Name: azureSAS + "*", Kind: connect.Password, Doc: "A shared access signature, by account or host."},
		{Name: azureConnection + "*", Kind: connect.Password,
			Doc: "An endpoint or a connection string, by account or host."},
	}, connect.Refused(unsupported, "gcs.user-project", "gcs.impersonate.*", "adls.token*"),
		connect.Ignored("gcs.project-id", "gcs.client-lib-token", "gcs.channel.*", "gcs.delete.batch-size",
			"gcs.analytics-core.*", googleToken+"-expires-at", "gcs.oauth2.refresh-credentials-*", "adls.read.*",
			"adls.write.*", "adls.refresh-credentials-*", "adls.sas-token-expires-at-ms.*"))
}

// hadoopNames has pairs of a setting of Hadoop's S3A and the property for which it stands in.
func hadoopNames() [][2]string {
	return [][2]string{{"endpoint", "s3.endpoint"}, {"endpoint.region", "s3.region"}, {"access.key", s3Key},
		{"secret.key", s3Secret}, {"session.token", s3Token}}
}

func hadoopSettings() (all []connect.Setting) {
	for _, pair := range hadoopNames() {
		s := connect.Setting{Name: hadoopS3 + pair[0], Doc: "The default of " + Prefix + pair[1] + "."}
		if pair[1] == s3Secret || pair[1] == s3Token {
			s.Kind = connect.Password
		}
		all = append(all, s)
	}
	const advice = "Hadoop is not used: write the store's settings below " + Prefix + "s3, gcs or adls"
	return slices.Concat(all, []connect.Setting{
		{Name: hadoopS3 + "connection.ssl.enabled", Kind: connect.Boolean, Default: "true",
			Doc: "With false, an endpoint without a scheme has no TLS."},
		{Name: hadoopS3 + "aws.credentials.provider", Refusal: advice,
			Default: "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider"},
	}, connect.Ignored(hadoopS3+"impl", hadoopS3+"path.style.access", hadoopS3+"connection.*", hadoopS3+"fast.*",
		hadoopS3+"multipart.*", hadoopS3+"threads.*", hadoopS3+"attempts.*", hadoopS3+"retry.*",
		"iceberg.hadoop.fs.s3.impl"), []connect.Setting{
		{Name: "iceberg.hadoop.*", Kind: connect.Password, Refusal: advice},
		{Name: "iceberg.hadoop-conf-dir", Refusal: advice}})
}

// PropertiesOf returns those of a connector's settings.
func PropertiesOf(c connect.Config) (Properties, error) {
	hadoop, own := Properties{}, Properties{}
	for _, pair := range hadoopNames() {
		if value := strings.TrimSpace(c.Text(hadoopS3 + pair[0])); value != "" {
			hadoop[pair[1]] = value
		}
	}
	for name, value := range c.Below(Prefix) {
		if isJavaVariable(strings.TrimSpace(value)) {
			return nil, connect.Invalid(Prefix+name, "only Java reads a variable from env:NAME: write ${env:NAME}")
		}
		if value := strings.TrimSpace(value); value != "" || strings.HasPrefix(name, "header.") {
			own[name] = value
		}
	}
	p := hadoop.With(own)
	isPlain := !c.Bool(hadoopS3+"connection.ssl.enabled") || p.Is("s3.ssl-enabled", "false")
	if endpoint := p["s3.endpoint"]; isPlain && endpoint != "" && !strings.Contains(endpoint, "://") {
		p["s3.endpoint"] = "http://" + endpoint
	}
	switch {
	case p["s3.sse.key"] != "" && !p.Is("s3.sse.type", "kms") && !p.Is("s3.sse.type", "custom"):
		return nil, connect.Invalid(Prefix+"s3.sse.key", "it needs %ss3.sse.type=kms or custom", Prefix)
	case p[s3Key] == "" && p[provider+".access-key-id"] == "":
		return p, nil // the catalog may complete them
	}
	probe, err := openClient(nil, bucket{kind: amazon, name: "bucket"}, p)
	if err != nil {
		return nil, explain(amazon, err)
	}
	return p, probe.Close()
}

// isJavaVariable reports whether a value has the form env:NAME.
func isJavaVariable(value string) bool {
	name, has := strings.CutPrefix(value, "env:")
	return has && name != "" && strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
}
