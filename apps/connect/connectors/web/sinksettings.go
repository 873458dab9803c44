package web

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Sink returns the connector that sends records as HTTP requests.
func Sink() *connect.Connector {
	return &connect.Connector{Class: confluentClass, Settings: sinkSettings(), IsAtLeastOnce: true,
		OpenSink: openSink, Check: checkSink, Java: []connect.JavaClass{confluentSink(), aivenSink()}}
}

func sinkSettings() []connect.Setting {
	return slices.Concat([]connect.Setting{
		{Name: "http.api.url", IsRequired: true, Doc: "Where requests go. Its path and query can have ${topic}, ${key} and ${FIELD}."},
		{Name: "request.method", Default: "POST", Choices: []string{"POST", "PUT", "PATCH"}, Doc: "The method of requests."},
		{Name: "headers", Kind: connect.Password, Doc: "Headers of each request, as NAME:VALUE|NAME:VALUE."},
		{Name: "sensitive.headers", Kind: connect.Password, Doc: "Further headers, in the same form."},
		{Name: "header.separator", Default: "|", Doc: "The text between two headers."},
		{Name: "auth.type", Default: "NONE", Choices: []string{"NONE", "BASIC", "BEARER", "OAUTH2"}, Doc: "The kind of login."},
		{Name: "connection.user", Doc: "The user for BASIC."},
		{Name: "connection.password", Kind: connect.Password, Doc: "The password for BASIC."},
		{Name: "bearer.token", Kind: connect.Password, Doc: "The token for BEARER."},
		{Name: "request.body.format", Default: "string", Choices: []string{"string", "json"}, Doc: "With json, each value is JSON."},
		{Name: "json.decimal.format", Choices: []string{"BASE64", "NUMERIC"}, Doc: "How JSON has decimals. By default all are numbers."},
		{Name: "regex.patterns", Doc: "Regular expressions that are replaced in each value, one after the other."},
		{Name: "regex.replacements", Doc: "A replacement for each, which can have $1, ${key} and ${topic}."},
		{Name: "regex.separator", Default: "~", Doc: "The text between two patterns or replacements."},
		{Name: "batch.key.pattern", Doc: "With ${key} or ${topic} in it, the records of a request have the same key or topic."},
		{Name: "batch.max.size", Kind: connect.Integer, Default: "1", Min: 1, Doc: "The most records in a request."},
		{Name: "batch.max.bytes", Kind: connect.Integer, Default: "1048576", Min: 1, Doc: "The most bytes of values in a request of several."},
		{Name: "batch.json.as.array", Kind: connect.Boolean, Default: "true", Doc: "With json, the body is an array, also of one value."},
		{Name: "batch.prefix", Doc: "The text before the values, unless they are an array."},
		{Name: "batch.separator", Aliases: []string{"batch.seperator"}, Default: ",", Doc: "The text between them."},
		{Name: "batch.suffix", Doc: "The text after them."},
		{Name: "behavior.on.null.values", Default: "ignore", Choices: []string{"ignore", "log", "delete", "fail"},
			Doc: "What a tombstone does. With delete it sends DELETE."},
		{Name: "delete.missing", Default: "fail", Choices: []string{"fail", "ignore"}, Doc: "With ignore, 404 and 410 complete a DELETE."},
		{Name: "behavior.on.error", Default: "fail", Choices: []string{"fail", "log", "ignore"},
			Doc: "With log and ignore, the records of a request that has failed for good are skipped and counted."},
		{Name: "retry.on.status.codes", Kind: connect.List, Doc: "The statuses to retry, such as 408,429,500-. By default those that can pass."},
		{Name: "max.retries", Kind: connect.Integer, Default: "10", Doc: "The retries of a request before the task fails and restarts."},
		{Name: "retry.backoff.ms", Kind: connect.Integer, Default: "500", Min: 1, Doc: "The first pause. It doubles up to 30 seconds."},
		{Name: "http.connect.timeout.ms", Kind: connect.Integer, Default: "30000", Min: 1, Doc: "The time for a connection."},
		{Name: "http.request.timeout.ms", Kind: connect.Integer, Default: "30000", Min: 1, Doc: "The time for a request with its response."},
		{Name: "http.proxy.host", Doc: "The host of an HTTP proxy."},
		{Name: "http.proxy.port", Kind: connect.Integer, Min: -1, Max: 65535, Doc: "The port of the proxy."},
		{Name: "http.proxy.user", Doc: "The user for the proxy."},
		{Name: "http.proxy.password", Kind: connect.Password, Doc: "The password for the proxy."},
		{Name: "confluent.*", IsIgnored: true},
	}, tlsSettings(), oauthSettings(), reporterSettings())
}

func tlsSettings() []connect.Setting {
	return slices.Concat([]connect.Setting{
		{Name: "https.ssl.truststore.location", Doc: "The authorities, as PEM, PKCS12 or JKS. The default is the system's."},
		{Name: "https.ssl.truststore.password", Kind: connect.Password, Doc: "The password of that store."},
		{Name: "https.ssl.keystore.location", Doc: "The client's certificate and key, as PEM, PKCS12 or JKS."},
		{Name: "https.ssl.keystore.password", Kind: connect.Password, Doc: "The password of that store."},
		{Name: "https.ssl.key.password", Kind: connect.Password, Doc: "The password of its key."},
		{Name: "https.ssl.truststore.certificates", Doc: "The authorities, as the text of PEM."},
		{Name: "https.ssl.keystore.certificate.chain", Doc: "The client's certificates, as the text of PEM."},
		{Name: "https.ssl.keystore.key", Kind: connect.Password, Doc: "The client's key, as the text of PEM."},
		{Name: "https.ssl.protocol", Choices: []string{"TLS", "SSL", "TLSv1.2", "TLSv1.3"}, Doc: "The highest version of TLS."},
		{Name: "https.ssl.enabled.protocols", Doc: "The allowed versions, of TLSv1.2 and TLSv1.3."},
		{Name: "https.ssl.endpoint.identification.algorithm", Default: "https", Doc: "If it is empty, the certificate can be for another host."},
	}, connect.Refused("Go's TLS chooses its own ciphers and engine: "+connect.AdviceJavaWorker, "https.ssl.cipher.suites", "https.ssl.provider",
		"https.ssl.engine.factory.class"),
		connect.Ignored("https.ssl.truststore.type", "https.ssl.keystore.type", "https.ssl.keymanager.algorithm", "https.ssl.trustmanager.algorithm",
			"https.ssl.secure.random.implementation"))
}
