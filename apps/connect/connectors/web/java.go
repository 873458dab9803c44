package web

import (
	"cmp"
	"math"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	confluentClass = "io.confluent.connect.http.HttpSinkConnector"
	aivenClass     = "io.aiven.kafka.connect.http.HttpSinkConnector"

	unsupported = "it is not supported: " + connect.AdviceJavaWorker
)

// behavior lists the changes that a Java class makes to the sink, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// ignoresUnusedLogin accepts a user or a token URL that auth.type does not select.
	ignoresUnusedLogin bool

	// writesStructText writes a struct as Struct{id=1} in a text or a URL, instead of as JSON.
	writesStructText bool
	// quotesJSONText encodes a string or bytes in a JSON body even if they hold JSON.
	quotesJSONText bool
	// deletesWithoutKey accepts behavior.on.null.values=delete without ${key} in the URL.
	deletesWithoutKey bool
	// failsWholeBatch takes no refusal as a record's fault, so a batch is never halved.
	failsWholeBatch bool

	// readsHeaderSettings takes Authorization and Content-Type from http.headers.*, and sends no
	// Content-Type by default.
	readsHeaderSettings bool
	// batchesAsText ignores request.body.format, and joins records only with batching.enabled.
	batchesAsText bool
	// renamesSettings uses [aivenNames] in errors.
	renamesSettings bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	b := behavior{ignoresUnusedLogin: true}
	switch c.JavaClass() {
	case confluentClass:
		b.writesStructText = true
		b.quotesJSONText = true
		b.deletesWithoutKey = true
		b.failsWholeBatch = true
	case aivenClass:
		b.readsHeaderSettings = true
		b.batchesAsText = true
		b.renamesSettings = true
	}
	return b
}

// confluentSink follows the published definitions of its settings. Its source is closed.
func confluentSink() connect.JavaClass {
	const noFilter = "addresses are not filtered: use a firewall or http.proxy.host, or " + connect.AdviceJavaWorker
	return connect.JavaClass{Name: confluentClass, IsComplete: true, Differences: differences,
		Defaults: map[string]string{
			"batch.max.bytes":            "67108864",
			"json.decimal.format":        "BASE64",
			"max.retries":                "5",
			"oauth2.client.scope":        "any",
			"reporter.error.topic.name":  "${connector}-error",
			"reporter.result.topic.name": "${connector}-success",
			"retry.backoff.ms":           "3000",
			"retry.on.status.codes":      "400-",
		},
		Settings: append([]connect.Setting{
			{Name: "oauth2.jwt.enabled", Default: "false", Refusal: unsupported},
			{Name: "oauth2.jwt.*", Kind: connect.Password, IsIgnored: true},
			{Name: "csfle.enabled", Default: "false", Refusal: unsupported},
			{Name: "connection.disallow.*", Default: "false", Refusal: noFilter},
			{Name: "connection.allow.cidr.ranges", Refusal: noFilter},
			// Its manual has ssl.enabled, but only the scheme of the URL decides.
		}, connect.Ignored("ssl.enabled", "deletes.send.in.order", "retry.backoff.policy")...)}
}

// aivenSink follows HttpSinkConfig of http-connector-for-apache-kafka.
func aivenSink() connect.JavaClass {
	settings, names := []connect.Setting{
		{Name: "http.headers.authorization", Kind: connect.Password, Doc: "The header Authorization for static."},
		{Name: "http.headers.content.type", Doc: "The header Content-Type."},
		{Name: "http.timeout", Kind: connect.Integer, Default: "30", Min: 1, Max: math.MaxInt32, Doc: "The seconds for a request with its response."},
		{Name: "batching.enabled", Kind: connect.Boolean, Default: "false", Doc: "Sends several records in a request."},
		{Name: "http.ssl.trust.all.certs", Default: "false", Refusal: "certificates are always checked: set http.ssl.truststore.location"},
		{Name: "oauth2.grant.type", Default: "client_credentials", Refusal: unsupported},
		{Name: "oauth2.request.grant.type.property", Default: "grant_type", Refusal: unsupported},
		{Name: "oauth2.request.client.id.property", Default: "client_id", Refusal: unsupported},
		{Name: "oauth2.request.client.secret.property", Default: "client_secret", Refusal: unsupported},
		{Name: "kafka.retry.backoff.ms", IsIgnored: true},
	}, aivenNames()
	for _, s := range sinkSettings() {
		if s.Name == "auth.type" {
			s.Choices = []string{"NONE", "STATIC", "OAUTH2"}
		}
		if name, differs := names[s.Name]; differs {
			s.Aliases = []string{name}
			settings = append(settings, s)
		}
	}
	return connect.JavaClass{Name: aivenClass, IsComplete: true, Differences: differences, Settings: settings,
		Defaults: map[string]string{
			"batch.max.bytes":         "67108864",
			"batch.max.size":          "500",
			"batch.separator":         "\n",
			"batch.suffix":            "\n",
			"behavior.on.null.values": "fail",
			"header.separator":        ",",
			"json.decimal.format":     "BASE64",
			"max.retries":             "1",
			"retry.backoff.ms":        "3000",
			"retry.on.status.codes":   "400-",
		}}
}

// aivenNames returns Aiven's names for settings.
func aivenNames() map[string]string {
	return map[string]string{
		"auth.type":                     "http.authorization.type",
		"headers":                       "http.headers.additional",
		"http.api.url":                  "http.url",
		"https.ssl.truststore.location": "http.ssl.truststore.location",
		"https.ssl.truststore.password": "http.ssl.truststore.password",
		"json.decimal.format":           "decimal.format",
		"oauth2.client.auth.mode":       "oauth2.client.authorization.mode",
		"oauth2.token.property":         "oauth2.response.token.property",
		"oauth2.token.url":              "oauth2.access.token.url",
	}
}

// nameIn returns the name that a setting has in a configuration's class.
func nameIn(c connect.Config, setting string) string {
	if behaviorOf(c).renamesSettings {
		return cmp.Or(aivenNames()[setting], setting)
	}
	return setting
}

func (e *endpoint) readAivenHeaders(c connect.Config) error {
	login, kind := strings.TrimSpace(c.Text("http.headers.authorization")), strings.TrimSpace(c.Text("http.headers.content.type"))
	switch {
	case (c.Text("auth.type") == "STATIC") != (login != "") || !isHeaderValue(login):
		return connect.Invalid("http.headers.authorization", "it and http.authorization.type=static are set together, and it has one line")
	case !isHeaderValue(kind):
		return connect.Invalid("http.headers.content.type", "write it on one line")
	case login != "":
		e.header.Set("Authorization", login)
		e.credentials = append(e.credentials, login[strings.LastIndexByte(login, ' ')+1:])
	}
	if kind != "" {
		e.header.Set("Content-Type", kind)
	}
	return nil
}

func (f *bodyFormat) readAivenBatches(c connect.Config) {
	f.isJSON = false
	if !c.Bool("batching.enabled") {
		f.countMax = 1
		f.prefix = ""
		f.suffix = ""
	}
}

func differences(c connect.Config) []string {
	all := []string{"each request has an Idempotency-Key header, and the pauses between retries double up to 30 seconds"}
	if c.JavaClass() == aivenClass {
		return append(all, "a redirect is a failure, and errors.tolerance skips a record only after status 400, 413, 414 or 422")
	}
	if c.Text("reporter.result.topic.name")+c.Text("reporter.error.topic.name") != "" {
		all = append(all, "reports go to the worker's cluster with its login, whatever reporter.bootstrap.servers names",
			"reports have the URL without its path, and at most 64 KiB of a response and 16 KiB of a request")
	}
	if c.Text("request.body.format") == "string" {
		all = append(all, "in a body such as {a=1, b=2}, the order of a map's entries and the form of times can differ")
	}
	if c.Int("batch.max.size") > 1 {
		all = append(all, "a batch has only consecutive records, and deletes stay in their order")
	}
	return all
}
