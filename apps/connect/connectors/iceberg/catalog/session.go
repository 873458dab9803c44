package catalog

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
)

const delegationHeader = "X-Iceberg-Access-Delegation"

// serverConfig is the response to /v1/config.
type serverConfig struct{ Defaults, Overrides fileio.Properties }

// session is what follows from the settings and the server's configuration.
type session struct {
	properties fileio.Properties
	header     http.Header
	// namespaces is the URL of their collection.
	namespaces string
	// login is nil until the server has sent its configuration.
	login *login
}

func newSession(base *url.URL, own fileio.Properties, server serverConfig) (*session, error) {
	p := server.Defaults.WithoutIdentities().With(own).With(server.Overrides.WithoutIdentities())
	root := base.String()
	// Nessie moves the branch from the path to the prefix. The host stays, with the credentials.
	if moved, err := url.Parse(server.Overrides["uri"]); err == nil && moved.Host != "" {
		if moved.Host == base.Host || strings.HasPrefix(base.Path, strings.TrimRight(moved.Path, "/")+"/") {
			root = base.Scheme + "://" + base.Host + strings.TrimRight(moved.EscapedPath(), "/")
		}
	}
	header, err := headerOf(p)
	return &session{properties: p, header: header,
		namespaces: strings.TrimRight(root+"/v1/"+escapePrefix(p["prefix"]), "/") + "/namespaces"}, err
}

// escapePrefix keeps slashes and escapes, since catalogs send their prefixes ready for a URL.
func escapePrefix(text string) string {
	return strings.ReplaceAll((&url.URL{Path: strings.Trim(text, "/")}).EscapedPath(), "%25", "%")
}

// escape suits the servers that decode a path as a form, too.
func escape(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

func headerOf(p fileio.Properties) (http.Header, error) {
	h := http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json"}, "User-Agent": {"troupe"}}
	for name, value := range p.Below("header.") {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, invalid("header.*", "%.60q or its value is not allowed in a header", name)
		}
		if value != "" {
			h.Set(name, value)
		}
	}
	return h, nil
}

func namespaceOf(n Name) []string {
	if len(n.Namespace) == 0 {
		return []string{"default"}
	}
	return n.Namespace
}

// tables returns the URL of those in a table's namespace.
func (s *session) tables(n Name) string {
	var levels []string
	for _, level := range namespaceOf(n) {
		levels = append(levels, escape(level))
	}
	separator := escapePrefix(cmp.Or(s.properties["namespace-separator"], "%1F"))
	return s.namespaces + "/" + strings.Join(levels, separator) + "/tables"
}

func (s *session) table(n Name) string { return s.tables(n) + "/" + escape(n.Table) }

// request is a POST if it has a body.
func (s *session) request(url string, body []byte) request {
	q := request{method: http.MethodGet, url: url, property: "uri", header: s.header, body: body,
		bytesMax: metadataBytesMax}
	if body != nil {
		q.method = http.MethodPost
	}
	return q
}
