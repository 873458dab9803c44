// Package registry serves Confluent's REST API for schemas. The rules are in
// actors/registry/subjects; this package reads requests, checks rights and writes responses.
//
// The files port*.go admit a request (login, quotas, lease) and map subjects to ACLs. The files
// routes*.go answer it.
package registry

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
)

// Store has the registry's state. Its errors are of type *subjects.Error.
type Store interface {
	// Current returns a catalog with all changes that any node has acknowledged so far.
	Current(ctx context.Context) (*catalog.Catalog, error)
	// Recent returns a catalog with all acknowledged deletions of versions, which may lack other
	// changes. While the topic has no leader, it returns the last one that it had.
	Recent(ctx context.Context) (*catalog.Catalog, error)
	// Change decides and commits a change, and returns the body of the response.
	Change(ctx context.Context, change *subjects.Change) (json.RawMessage, error)
}

// Options configure the routes.
type Options struct {
	Store Store
	// Topics is nil if versions are checked by their level alone.
	Topics Topics
	// Rules has the parser and the limit. Each request gives it a catalog.
	Rules subjects.Rules
	// ClusterID returns the id of the cluster, and Version is that of the program.
	ClusterID func() string
	Version   string
}

// Routes answers requests.
type Routes struct {
	opts  Options
	table []route
	// parsing limits the requests that parse or compare schemas to half of the processors.
	parsing *semaphore.Weighted
	lookups encodedLookups
}

// NewRoutes returns the routes.
func NewRoutes(o Options) *Routes {
	return &Routes{opts: o, table: routeTable(), parsing: semaphore.NewWeighted(int64(max(runtime.GOMAXPROCS(0)/2, 2)))}
}

type route struct {
	method string
	// path has the segments; "{}" stands for an argument.
	path   []string
	handle func(*request) (response any, err error)
}

func newRoute(pattern string, handle func(*request) (any, error)) route {
	method, path, _ := strings.Cut(pattern, " /")
	return route{method, strings.FieldsFunc(path, func(r rune) bool { return r == '/' }), handle}
}

func routeTable() []route {
	return []route{
		newRoute("GET /schemas/ids/{}", (*request).schemaByID),
		newRoute("GET /schemas/ids/{}/schema", (*request).textByID),
		newRoute("GET /schemas/ids/{}/subjects", (*request).subjectsOfID),
		newRoute("GET /schemas/ids/{}/versions", (*request).versionsOfID),
		newRoute("GET /schemas/guids/{}", (*request).schemaByGUID),
		newRoute("GET /schemas/guids/{}/ids", (*request).idsOfGUID),
		newRoute("GET /schemas/types", constant([]string{"JSON", "PROTOBUF", "AVRO"})),
		newRoute("GET /schemas", (*request).listSchemas),
		newRoute("GET /subjects", (*request).listSubjects),
		newRoute("POST /subjects/{}", (*request).lookUp),
		newRoute("DELETE /subjects/{}", (*request).deleteSubject),
		newRoute("GET /subjects/{}/metadata", (*request).latestWithMetadata),
		newRoute("GET /subjects/{}/versions", (*request).listVersions),
		newRoute("POST /subjects/{}/versions", (*request).register),
		newRoute("GET /subjects/{}/versions/{}", (*request).version),
		newRoute("DELETE /subjects/{}/versions/{}", (*request).deleteVersion),
		newRoute("GET /subjects/{}/versions/{}/schema", (*request).textOfVersion),
		newRoute("GET /subjects/{}/versions/{}/referencedby", (*request).referrers),
		newRoute("POST /compatibility/subjects/{}/versions", (*request).check),
		newRoute("POST /compatibility/subjects/{}/versions/{}", (*request).check),
		newRoute("GET /config", (*request).config),
		newRoute("GET /config/{}", (*request).config),
		newRoute("PUT /config", (*request).setConfig),
		newRoute("PUT /config/{}", (*request).setConfig),
		newRoute("DELETE /config", (*request).deleteConfig),
		newRoute("DELETE /config/{}", (*request).deleteConfig),
		newRoute("GET /mode", (*request).mode),
		newRoute("GET /mode/{}", (*request).mode),
		newRoute("PUT /mode", (*request).setMode),
		newRoute("PUT /mode/{}", (*request).setMode),
		newRoute("DELETE /mode", (*request).deleteMode),
		newRoute("DELETE /mode/{}", (*request).deleteMode),
		newRoute("GET /contexts", (*request).listContexts),
		newRoute("DELETE /contexts/{}", (*request).deleteContext),
		newRoute("GET /associations/resources/{}", constant([]string{})),
		newRoute("GET /associations/resources/{}/{}", constant([]string{})),
		newRoute("GET /v1/metadata/id", (*request).clusterID),
		newRoute("GET /v1/metadata/version", (*request).serverVersion),
		newRoute("GET /", constant(struct{}{})),
		newRoute("POST /", constant(struct{}{})),
	}
}

func constant(response any) func(*request) (any, error) {
	return func(*request) (any, error) { return response, nil }
}

func (q *request) clusterID() (any, error) {
	id := q.routes.opts.ClusterID()
	clusters := map[string]string{"kafka-cluster": id, "schema-registry-cluster": "schema-registry"}
	return map[string]any{"id": "", "scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
}

func (q *request) serverVersion() (any, error) {
	return map[string]string{"version": q.routes.opts.Version, "commitId": ""}, nil
}

// Serve answers a request of a user.
func (rt *Routes) Serve(w http.ResponseWriter, r *http.Request, user User) {
	q := &request{routes: rt, http: r, user: user, query: r.URL.Query()}
	response, err := q.dispatch(w)
	if err != nil {
		WriteError(w, r, err)
		return
	}
	writeResponse(w, r, http.StatusOK, response)
}

// dispatch finds the route by the escaped path, because subjects contain slashes and dots.
func (q *request) dispatch(w http.ResponseWriter) (any, error) {
	path := strings.FieldsFunc(q.http.URL.EscapedPath(), func(r rune) bool { return r == '/' })
	if len(path) > 2 && path[0] == "contexts" {
		name, _ := url.PathUnescape(path[1]) // the path is validly escaped
		q.context = contextNamed(name)
		path = path[2:]
	}
	method := strings.Replace(q.http.Method, http.MethodHead, http.MethodGet, 1)
	var allowed []string
	for _, r := range q.routes.table {
		if !slices.EqualFunc(r.path, path, func(want, got string) bool { return want == got || want == "{}" }) {
			continue
		}
		if r.method != method {
			allowed = append(allowed, r.method)
			continue
		}
		for i, segment := range r.path {
			if segment == "{}" {
				argument, _ := url.PathUnescape(path[i])
				q.arguments = append(q.arguments, argument)
			}
		}
		return r.handle(q)
	}
	if allowed != nil {
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		return nil, subjects.Errorf(http.StatusMethodNotAllowed, "HTTP 405 Method Not Allowed")
	}
	return nil, subjects.Errorf(http.StatusNotFound,
		"HTTP 404 Not Found: docs/develop/schemas-reference.md lists the routes. "+
			"There are none for keys of encryption, exporters or editing tags")
}

// contextNamed returns the context for a name with or without its dot and colons.
func contextNamed(name string) string {
	return catalog.Context(catalog.Qualify("", ":."+strings.TrimPrefix(strings.Trim(name, ":"), ".")+":"))
}
