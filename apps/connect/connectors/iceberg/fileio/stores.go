package fileio

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// counterparts maps the settings of a kind of store to the properties from which they come.
func counterparts(kind string) map[string]string {
	switch kind {
	case amazon:
		const role = store.RolePrefix + "role."
		return map[string]string{"store.url": "s3.endpoint", "s3.region": "client.region", "s3.acl.canned": "s3.acl",
			"aws.access.key.id": s3Key, "aws.secret.access.key": s3Secret, "aws.session.token": s3Token,
			"s3.credentials.provider.class": provider, store.RolePrefix + "region": assumeRole + "region",
			role + "arn": assumeRole + "arn", role + "external.id": assumeRole + "external-id",
			role + "session.name": assumeRole + "session-name", role + "session.duration": assumeRole + "timeout-sec"}
	case google:
		return map[string]string{"gcs.endpoint": "gcs.service.host", "gcs.credentials.json": "gcs.credentials.json",
			"gcs.credentials.path": "gcs.credentials.path", "gcs.credentials.default": "gcs.credentials.default"}
	case azure:
		return map[string]string{"azblob.account.key": azureKey, "azblob.sas.token": azureSAS + "ACCOUNT",
			"azblob.connection.string": azureConnection + "ACCOUNT", "azblob.endpoint": azureConnection + "ACCOUNT"}
	}
	return nil
}

// explain puts a store's error in the terms of the sink's settings, and marks an outage.
func explain(kind string, err error) error {
	isOutage := store.IsTransient(err)
	if failed, is := errors.AsType[*connect.SettingError](err); is && !strings.HasPrefix(failed.Setting, Prefix) {
		names := map[string]string{"s3.sse.customer.key": "s3.sse.key", "s3.object.tagging": "s3.write.tags.*"}
		maps.Copy(names, counterparts(kind))
		var pairs []string
		for setting, property := range names {
			pairs = append(pairs, setting, Prefix+property)
		}
		err = connect.Invalid(Prefix+cmp.Or(names[failed.Setting], "warehouse"), "%s",
			strings.NewReplacer(pairs...).Replace(failed.Message))
	}
	if isOutage {
		return connect.Unavailable(err)
	}
	return err
}

func storeValues(kind string, p Properties) map[string]string {
	values := map[string]string{}
	for setting, property := range counterparts(kind) {
		values[setting] = p[property]
	}
	return values
}

// storeConfig makes a store look for endpoint and credentials as Java's libraries do.
func storeConfig(settings []connect.Setting, values map[string]string) (connect.Config, error) {
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return (&connect.JavaClass{Name: "org.apache.iceberg.io.FileIO"}).NewConfig(settings, values)
}

func openClient(directories connect.Directories, b bucket, p Properties) (c *client, err error) {
	t := &connect.Task{Directories: directories, Log: slog.New(slog.DiscardHandler)}
	c = &client{}
	switch b.kind {
	case amazon:
		c.tags = p.Below("s3.write.tags.")
		c.keepsFiles = p.Is("s3.delete-enabled", "false")
		if err := store.CheckTags(c.tags); err != nil {
			return nil, connect.Invalid(Prefix+"s3.write.tags.*", "%v", err)
		}
		c.Store, err = openAmazon(t, b, p)
	case google:
		c.Store, err = openGoogle(t, b, p)
	default:
		c.Store, err = openAzure(t, b, p)
	}
	return c, err
}

// amazonValues returns the settings for region and credentials.
func amazonValues(p Properties) map[string]string {
	if p[s3Key] == "" && p[provider+".access-key-id"] != "" {
		p = maps.Clone(p)
		for _, name := range [...]string{"access-key-id", "secret-access-key", "session-token"} {
			p["s3."+name] = p[provider+"."+name]
		}
	}
	values := storeValues(amazon, p)
	if p[s3Key] != "" {
		delete(values, "s3.credentials.provider.class")
	}
	values["s3.region"] = cmp.Or(p["client.region"], p["s3.region"], p[assumeRole+"region"], p["rest.signing-region"],
		os.Getenv("AWS_REGION"))
	return values
}

func openAmazon(t *connect.Task, b bucket, p Properties) (s store.Store, err error) {
	endpoint := cmp.Or(p["s3.endpoint"], os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	if p.Is("s3.ssl-enabled", "true") && strings.HasPrefix(strings.ToLower(endpoint), "http://") {
		return nil, connect.Invalid(Prefix+"s3.ssl-enabled", "the endpoint has no TLS: begin it with https://")
	}
	values := amazonValues(p)
	values["s3.bucket.name"] = b.name
	switch strings.ToLower(p["s3.sse.type"]) {
	case "", "none":
	case "s3":
		values["s3.ssea.name"] = "AES256"
	case "kms":
		values["s3.ssea.name"] = "aws:kms"
		values["s3.sse.kms.key.id"] = p["s3.sse.key"]
	case "custom":
		if p["s3.sse.key"] == "" {
			return nil, connect.Invalid(Prefix+"s3.sse.key", "it is required with the type custom")
		}
		values["s3.sse.customer.key"] = p["s3.sse.key"]
	default:
		return nil, connect.Invalid(Prefix+"s3.sse.type", "the catalog asks for an encryption that is not supported")
	}
	tagging := connect.Setting{Name: "s3.object.behavior.on.tagging.error", Default: "fail"}
	t.Config, err = storeConfig(append(store.Settings(), tagging), values)
	if err == nil {
		s, err = store.Open(t)
	}
	if err != nil && !p.HasCredentials() && p.Is("s3.remote-signing-enabled", "true") {
		err = connect.Invalid(Prefix+s3Key, "it is required: the catalog offers only remote signing, "+
			"which is not supported; or let the catalog vend credentials")
	}
	return s, err
}

// NewSigner returns a function that signs the requests to a catalog with Amazon's SigV4.
func NewSigner(p Properties, catalog *url.URL) (store.Signer, error) {
	if p["rest.access-key-id"] != "" {
		if p["rest.secret-access-key"] == "" {
			return nil, connect.Invalid(Prefix+"rest.secret-access-key", "it is required with the access key")
		}
		p = p.With(Properties{s3Key: p["rest.access-key-id"], s3Secret: p["rest.secret-access-key"],
			s3Token: p["rest.session-token"]})
	}
	values := amazonValues(p)
	values["s3.region"] = cmp.Or(p["rest.signing-region"], values["s3.region"])
	if values["s3.region"] == "" {
		return nil, connect.Invalid(Prefix+"rest.signing-region", "it is required for SigV4")
	}
	c, err := storeConfig(store.Settings(), values)
	if err != nil {
		return nil, explain(amazon, err)
	}
	sign, err := store.NewSigner(c, catalog, cmp.Or(p["rest.signing-name"], "execute-api"))
	return func(q *http.Request, body []byte) error { return explain(amazon, sign(q, body)) }, explain(amazon, err)
}

func openGoogle(t *connect.Task, b bucket, p Properties) (_ store.Store, err error) {
	if p["gcs.encryption-key"] != "" {
		return nil, connect.Invalid(Prefix+"gcs.encryption-key", "the catalog asks for it, and it is not supported")
	}
	if p[googleToken] != "" || p.Is("gcs.no-auth", "true") {
		return store.OpenGoogleWithToken(p["gcs.service.host"], b.name, p[googleToken])
	}
	values := storeValues(google, p)
	values["gcs.bucket.name"] = b.name
	t.Config, err = storeConfig(store.GoogleSettings(), values)
	if err != nil {
		return nil, err
	}
	return store.OpenGoogle(t)
}

func openAzure(t *connect.Task, b bucket, p Properties) (_ store.Store, err error) {
	account, suffix, _ := strings.Cut(b.host, ".dfs.")
	blobHost := account + ".blob." + suffix
	forAccount := func(prefix string) string { return cmp.Or(p[prefix+b.host], p[prefix+blobHost], p[prefix+account]) }
	values := map[string]string{"azblob.account.name": account, "azblob.container.name": b.name}
	// Java takes an endpoint for a connection string.
	connection := forAccount(azureConnection)
	isEndpoint := strings.HasPrefix(connection, "http")
	switch {
	case isEndpoint:
		values["azblob.endpoint"] = strings.Replace(connection, ".dfs.core.", ".blob.core.", 1)
	case connection != "" || suffix == "core.windows.net":
	case slices.Contains([]string{"core.chinacloudapi.cn", "core.usgovcloudapi.net"}, suffix):
		values["azblob.endpoint"] = "https://" + blobHost
	default:
		return nil, connect.Invalid(Prefix+azureConnection+"ACCOUNT", "it is required for a host outside Azure")
	}
	switch {
	case connection != "" && !isEndpoint:
		values["azblob.connection.string"] = connection
	case forAccount(azureSAS) != "":
		values["azblob.sas.token"] = forAccount(azureSAS)
	case cmp.Or(p[azureAccount], account) != account:
		return nil, connect.Invalid(Prefix+azureAccount, "the table is in another account")
	default:
		values["azblob.account.key"] = p[azureKey]
	}
	t.Config, err = storeConfig(store.AzureSettings(), values)
	if err != nil {
		return nil, err
	}
	return store.OpenAzure(t)
}
