package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// rest is a client of Iceberg's REST protocol.
type rest struct {
	directories connect.Directories
	base        *url.URL
	// own has only the settings. current is nil until the server has sent its configuration.
	own     *session
	current atomic.Pointer[session]
	login   *login
	// asksForKeys is set if the settings have no credentials for a store and no delegationHeader.
	asksForKeys bool
	// files has a *fileio.Files for the URL of each table that was loaded.
	files sync.Map
	// tokens has the token that came with a table, or "", by the same URL.
	tokens sync.Map
}

// loadedTable is a response with a table. That to a commit has no credentials.
type loadedTable struct {
	Location    string              `json:"metadata-location"`
	Metadata    *spec.Metadata      `json:"metadata"`
	Config      fileio.Properties   `json:"config"`
	Credentials []fileio.Credential `json:"storage-credentials"`
}

type object = map[string]any

func openREST(t *connect.Task, p fileio.Properties) (Catalog, error) {
	base, err := parseURL("uri", strings.TrimRight(p["uri"], "/"))
	if err != nil {
		return nil, err
	}
	if strings.ContainsAny(p["uri"], "?#") {
		return nil, invalid("uri", "it takes no query: the warehouse and the login have their own settings")
	}
	own, headerErr := newSession(base, p, serverConfig{})
	connection, err := newConnection(t, p)
	if err := errors.Join(headerErr, err); err != nil {
		return nil, err
	}
	c := &rest{directories: t.Directories, base: base, own: own, asksForKeys: !p.HasCredentials()}
	for name := range p.Below("header.") {
		c.asksForKeys = c.asksForKeys && !strings.EqualFold(name, delegationHeader)
	}
	c.login, err = newLogin(connection, p, base, own.header)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (*rest) IsDirectory() bool { return false }

func (c *rest) Close() error {
	for _, files := range c.files.Range {
		files.(*fileio.Files).Close()
	}
	return nil
}

// Check gets the server's configuration.
func (c *rest) Check(ctx context.Context) error {
	q, warehouse := c.own.request(c.base.String()+"/v1/config", nil), c.own.properties["warehouse"]
	q.bytesMax = smallBytesMax
	if warehouse != "" {
		q.url += "?warehouse=" + escape(warehouse)
	}
	r, err := c.login.send(ctx, q)
	if lost, is := errors.AsType[unanswered](err); is {
		err = lost.error
	}
	var server serverConfig
	switch {
	case err != nil:
		return err
	case r.isOutage() || r.isUnauthorized() || r.status == http.StatusForbidden:
		return c.explain(r)
	case strings.Contains(strings.ToLower(r.reason), "warehouse"):
		return invalid("warehouse", "the catalog answers with %s", r)
	case json.Unmarshal(r.body, &server) != nil:
		return invalid("uri", "%s/v1/config answers with %s and no configuration: check the warehouse and the path, "+
			"which ends before /v1, such as /api/catalog, /catalog or /iceberg", c.base, r)
	}
	s, err := newSession(c.base, c.own.properties, server)
	if err == nil {
		s.login, err = c.loginFor(server)
	}
	if err == nil {
		c.current.Store(s)
	}
	return err
}

// loginFor takes a token and the fields of token requests from the server's configuration. The
// server cannot choose where the client's secret goes, or have requests signed.
func (c *rest) loginFor(server serverConfig) (*login, error) {
	own := c.own.properties
	all, p := server.Defaults.With(own).With(server.Overrides), maps.Clone(own)
	for _, name := range [...]string{"token", "scope", "audience", "resource"} {
		isOutranked := name == "token" && own["credential"] != "" && server.Overrides[name] == ""
		if all[name] != "" && !isOutranked {
			p[name] = all[name]
		}
	}
	hasOtherLogin := c.login.sign != nil || own["rest.auth.basic.username"] != "" || own["rest.auth.type"] == "none" ||
		c.own.header.Get("Authorization") != ""
	if hasOtherLogin || maps.Equal(p, own) {
		return c.login, nil
	}
	return newLogin(c.login.connection, p, c.base, c.own.header)
}

func (c *rest) sessionFor(ctx context.Context, name Name) (*session, error) {
	err := name.check()
	if err == nil && c.current.Load() == nil {
		err = c.Check(ctx)
	}
	return c.current.Load(), err
}

// explain returns the error for a response that is no success.
func (c *rest) explain(r response) error {
	switch {
	case r.status == http.StatusNotFound && r.reason != "":
		return fmt.Errorf("%w: the catalog answers with %s", ErrNotFound, r)
	case r.isOutage() || r.status == http.StatusNotFound: // a bare 404 is a proxy's
		return connect.Unavailable(invalid("uri", "the catalog answers with %s", r))
	case r.isUnauthorized():
		return invalid(c.login.property, "the catalog refuses the login with %s", r)
	case r.status == http.StatusForbidden:
		return invalid(c.login.property, "the catalog denies access with %s", r)
	}
	return fmt.Errorf("%w with %s", ErrRefused, r)
}

// explainChange returns the error for the outcome of a change, or nil. conflict is that for 409.
func (c *rest) explainChange(r response, err, conflict error) error {
	_, isLost := errors.AsType[unanswered](err)
	// Older catalogs take a race with a commit to another branch for an invalid request.
	isStale := r.status == http.StatusBadRequest && strings.Contains(r.reason, "older than last sequence number")
	switch {
	case isLost:
		return unknown(err)
	case err != nil || r.isSuccess():
		return err
	case r.status == http.StatusConflict || isStale:
		return fmt.Errorf("%w: the catalog answers with %s", conflict, r)
	case r.isOutage() && r.status != http.StatusTooManyRequests:
		return unknown(c.explain(r))
	}
	return c.explain(r)
}

func unknown(cause error) error { return connect.Unavailable(fmt.Errorf("%w: %v", ErrUnknown, cause)) }

// sendForKeys asks for credentials. A catalog that cannot vend any may refuse the whole request.
func (c *rest) sendForKeys(ctx context.Context, s *session, q request) (response, error) {
	if c.asksForKeys {
		asking := q
		asking.header = q.header.Clone()
		asking.header.Set(delegationHeader, "vended-credentials")
		r, err := s.login.send(ctx, asking)
		if err != nil || (r.status != http.StatusBadRequest && r.status != http.StatusForbidden) {
			return r, err
		}
	}
	return s.login.send(ctx, q)
}

func (c *rest) Load(ctx context.Context, name Name) (*Table, error) {
	s, err := c.sessionFor(ctx, name)
	if err != nil {
		return nil, err
	}
	r, err := c.sendForKeys(ctx, s, s.request(s.table(name), nil))
	switch {
	case err != nil:
		return nil, err
	case !r.isSuccess():
		return nil, c.explain(r)
	}
	return c.adoptTable(s, name, r)
}

func parseTable(r response) (t loadedTable, err error) {
	if err := json.Unmarshal(r.body, &t); err != nil {
		return t, fmt.Errorf("the catalog's response is no valid table: %w", err)
	}
	if t.Metadata == nil {
		return t, errors.New("the catalog's response has no table")
	}
	return t, nil
}

// adoptTable also gives the response's credentials to all users of the table's files.
func (c *rest) adoptTable(s *session, name Name, r response) (*Table, error) {
	t, err := parseTable(r)
	if err != nil {
		return nil, err
	}
	config := t.Config.WithoutIdentities()
	access := fileio.Access{Properties: s.properties.With(config), Credentials: t.Credentials,
		IsVended: config.HasCredentials() || len(t.Credentials) > 0}
	stored, _ := c.files.LoadOrStore(s.table(name), fileio.New(c.directories, access, func(ctx context.Context) error {
		_, err := c.Load(ctx, name)
		return err
	}))
	files := stored.(*fileio.Files)
	files.SetAccess(access)
	c.tokens.Store(s.table(name), t.Config["token"])
	return &Table{t.Metadata, t.Location, files}, nil
}

func (c *rest) Create(ctx context.Context, name Name, d Definition) (*Table, error) {
	s, err := c.sessionFor(ctx, name)
	if err != nil {
		return nil, err
	}
	// A login may use a namespace that it must not create.
	namespaceErr := c.createNamespace(ctx, s, namespaceOf(name))
	r, err := c.sendDefinition(ctx, s, name, d)
	switch err := c.explainChange(r, err, ErrExists); {
	case errors.Is(err, ErrNotFound):
		return nil, fmt.Errorf("the table's namespace cannot be created: %w", cmp.Or(namespaceErr, err))
	case err != nil:
		return nil, err
	}
	return c.adoptTable(s, name, r)
}

// createNamespace tries every level, and returns the first failure.
func (c *rest) createNamespace(ctx context.Context, s *session, levels []string) (first error) {
	for n := range levels {
		// Texts can always be marshaled.
		body, _ := json.Marshal(object{"namespace": levels[:n+1], "properties": object{}})
		switch r, err := s.login.send(ctx, s.request(s.namespaces, body)); {
		case err != nil:
			return err
		case !r.isSuccess() && r.status != http.StatusConflict:
			first = cmp.Or(first, c.explain(r))
		}
	}
	return first
}

func (c *rest) Commit(ctx context.Context, name Name, needs []spec.Requirement, updates []spec.Update) (*Table, error) {
	s, err := c.sessionFor(ctx, name)
	if err != nil {
		return nil, err
	}
	files, isLoaded := c.files.Load(s.table(name))
	if !isLoaded {
		t, err := c.Load(ctx, name)
		if err != nil {
			return nil, err
		}
		files = t.IO
	}
	body, err := json.Marshal(object{"identifier": object{"namespace": namespaceOf(name), "name": name.Table},
		"requirements": append([]spec.Requirement{}, needs...), "updates": append([]spec.Update{}, updates...)})
	if err != nil {
		return nil, err
	}
	r, err := c.sendCommit(ctx, s, name, body)
	if err := c.explainChange(r, err, ErrConflict); err != nil {
		return nil, err
	}
	t, err := parseTable(r)
	if err != nil {
		return nil, unknown(err)
	}
	return &Table{t.Metadata, t.Location, files.(fileio.IO)}, nil
}

// sendCommit uses the table's own token, if it has any. Loading the table renews that token.
func (c *rest) sendCommit(ctx context.Context, s *session, name Name, body []byte) (response, error) {
	q := s.request(s.table(name), body)
	for isRenewed := false; ; isRenewed = true {
		stored, _ := c.tokens.Load(q.url)
		bearer, _ := stored.(string)
		if bearer == "" {
			return s.login.send(ctx, q)
		}
		r, err := s.login.withToken(bearer).send(ctx, q)
		if err != nil || !r.isUnauthorized() || isRenewed {
			return r, err
		}
		if _, err := c.Load(ctx, name); err != nil {
			return r, err
		}
	}
}
