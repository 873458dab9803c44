package catalog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const prefix = fileio.Prefix

func invalid(property, format string, args ...any) error {
	return connect.Invalid(prefix+property, format, args...)
}

// Settings returns those of [Open]. They have the names of Apache's sink.
func Settings() []connect.Setting {
	return slices.Concat(connect.Ignored("iceberg.catalog"), fileio.Prefixed([]connect.Setting{
		{Name: "type", Doc: "rest or directory. The default is rest if there is a URI."},
		{Name: "catalog-impl", Doc: "Java's class of the catalog, in place of the type."},
		{Name: "uri", Doc: "The URL of a REST catalog, without /v1."},
		{Name: "warehouse", Doc: "The warehouse in a REST catalog, or else the directory of the tables."},
		{Name: locationProperty, Doc: "The root of new tables, for a REST catalog that chooses no location."},
		{Name: "prefix", Doc: "The part of all paths after /v1. Most catalogs supply it."},
		{Name: "namespace-separator", Doc: "The text between the levels of a namespace in a URL. The default is %1F."},
		{Name: "header." + delegationHeader, Doc: "vended-credentials asks the catalog for access to the store."},
		{Name: "header.*", Kind: connect.Password, Doc: "A header of all requests to the catalog."},
		{Name: "table-default.*", Doc: "A default for a property of new tables."},
		{Name: "table-override.*", Doc: "A property of all new tables."},
		{Name: "rest.client.socket-timeout-ms", Kind: connect.Integer, Default: "60000", Min: 1,
			Doc: "The time limit of a request to the catalog."},
		{Name: "ssl.truststore.location", Doc: "The authorities, as PEM, PKCS12 or JKS. The default is the system's."},
		{Name: "ssl.truststore.password", Kind: connect.Password, Doc: "The password of that store."},
		{Name: "ssl.keystore.location", Doc: "The client's certificate and key, as PEM, PKCS12 or JKS."},
		{Name: "ssl.keystore.password", Kind: connect.Password, Doc: "The password of that store."},
		{Name: "ssl.key.password", Kind: connect.Password, Doc: "The password of its key."},
	}, loginSettings(),
		connect.Refused("give the worker HTTPS_PROXY", "rest.client.proxy.*"),
		connect.Refused("use "+prefix+"ssl.truststore.location and ssl.keystore.location", "rest.client.tls.*"),
		connect.Refused("encrypted tables are not supported: "+connect.AdviceJavaWorker, "encryption.*"),
		connect.Ignored("rest.client.*", "rest-metrics-reporting-enabled", "metrics-reporter-impl", "rest-page-size",
			"rest-table-cache.*", "snapshot-loading-mode", "view-endpoints-supported", "cache-enabled", "cache.*",
			"io.manifest.*", "clients", "client.pool.*", "auth.session-timeout-ms", "token-refresh-enabled",
			"token-exchange-enabled", "token-expires-in-ms", "app-id", "app-name"),
	), fileio.Settings())
}

func loginSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "rest.auth.type", Choices: []string{"none", "basic", "oauth2", "sigv4"},
			Doc: "The login. By default it follows from the other settings."},
		{Name: "token", Kind: connect.Password, Doc: "A bearer token."},
		{Name: "credential", Kind: connect.Password, Doc: "ID:SECRET of an OAuth2 client."},
		{Name: "oauth2-server-uri", Doc: "The URL for tokens. The default is the catalog's /v1/oauth/tokens."},
		{Name: "scope", Default: "catalog", Doc: "The scope of the token."},
		{Name: "audience", Doc: "The audience of the token."},
		{Name: "resource", Doc: "The resource of the token."},
		{Name: "rest.auth.basic.username", Doc: "The user for basic authentication."},
		{Name: "rest.auth.basic.password", Kind: connect.Password, Doc: "The password of that user."},
		{Name: "rest.sigv4-enabled", Kind: connect.Boolean, Default: "false", Doc: "Signs requests for Amazon."},
		{Name: "rest.auth.sigv4.delegate-auth-type", Choices: []string{"none", "basic", "oauth2"},
			Doc: "A login that is sent besides the signature."},
		{Name: "rest.signing-name", Default: "execute-api", Doc: "The service, such as glue or s3tables."},
		{Name: "rest.signing-region", Doc: "The region of the catalog. The default is that of the bucket."},
		{Name: "rest.access-key-id", Doc: "The access key for the catalog. The default is that for the bucket."},
		{Name: "rest.secret-access-key", Kind: connect.Password, Doc: "The secret of that key."},
		{Name: "rest.session-token", Kind: connect.Password, Doc: "The token of that key."},
	}
}

func lowered(c connect.Config, property string) string {
	return strings.ToLower(strings.TrimSpace(c.Text(prefix + property)))
}

// kindOf returns the type of the catalog, also if only its class or URI is given.
func kindOf(c connect.Config) string {
	class, uri := lowered(c, "catalog-impl"), lowered(c, "uri")
	if strings.HasPrefix(class, "org.apache.iceberg.") {
		class = strings.TrimSuffix(class[strings.LastIndex(class, ".")+1:], "catalog")
	}
	switch kind := cmp.Or(class, lowered(c, "type")); {
	case kind != "":
		return kind
	case uri == "":
		return "directory"
	case strings.HasPrefix(uri, "thrift:"):
		return "hive"
	}
	return "rest"
}

func checkKind(c connect.Config) error {
	advice := "the URL of a REST catalog"
	switch kindOf(c) {
	case "rest", "directory", "hadoop":
		return nil
	case "glue":
		advice = "https://glue.REGION.amazonaws.com/iceberg, with rest.sigv4-enabled=true, rest.signing-name=glue " +
			"and the account's ID as the warehouse"
	case "software.amazon.s3tables.iceberg.s3tablescatalog":
		advice = "https://s3tables.REGION.amazonaws.com/iceberg, with rest.sigv4-enabled=true and " +
			"rest.signing-name=s3tables"
	case "nessie":
		advice = "Nessie's http://HOST:19120/iceberg/BRANCH"
	case "hive", "jdbc":
		advice = "a REST server in front of this catalog, such as Apache Gravitino"
	}
	property := "type"
	if lowered(c, "catalog-impl") != "" {
		property = "catalog-impl"
	}
	return invalid(property, "the catalog %.80q is not supported: use %stype=rest and set the uri to %s; or %s",
		kindOf(c), prefix, advice, connect.AdviceJavaWorker)
}
