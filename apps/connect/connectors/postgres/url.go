package postgres

import (
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// harmlessParameters tune the JDBC driver, or belong to the drivers of other databases.
const harmlessParameters = `ssl stringtype rewritebatchedinserts tcpkeepalive tcpnodelay connecttimeout connect_timeout sockettimeout logintimeout
	cancelsignaltimeout preparethreshold preparedstatementcachequeries preparedstatementcachesizemib preferquerymode defaultrowfetchsize adaptivefetch
	maxresultbuffer targetservertype target_session_attrs loadbalancehosts hostrecheckseconds loggerlevel loggerfile loglevel logunclosedconnections
	assumeminserverversion autosave cleanupsavepoints binarytransfer sendbuffersize receivebuffersize charset characterencoding useunicode
	autoreconnect servertimezone allowpublickeyretrieval rewritebatchedstatements zerodatetimebehavior nullcatalogmeanscurrent`

const nonValidatingFactory = "org.postgresql.ssl.NonValidatingFactory"

// ServerOf returns the server of connection.url, connection.user and connection.password.
func ServerOf(t *connect.Task) (*Server, error) {
	c := t.Config
	s := &Server{User: From(c, "connection.user"), Password: From(c, "connection.password"), Directories: t.Directories}
	u := From(c, "connection.url")
	address, parameters, _ := strings.Cut(strings.TrimSpace(u.Text), "?")
	if query, err := url.ParseQuery(parameters); err == nil && behaviorOf(c).readsDriverProperties {
		for _, name := range jdbc.DriverProperties() {
			if value := c.Text("connection." + name); value != "" {
				query.Add(name, value) // the URL's value comes first, and wins
			}
		}
		if strings.HasPrefix(query.Get("ssl"), "require") { // the JDBC driver verifies only with ssl=true
			query.Add("sslmode", "require")
		}
		u.Text = address + "?" + query.Encode()
	}
	if err := errors.Join(s.SetURL(u), jdbc.CheckDialect(c)); err != nil {
		return nil, err
	}
	return s, nil
}

// SetURL fills in the values that are still empty from a URL that begins with jdbc:postgresql://,
// postgresql:// or postgres://. Its errors are of [connect.Invalid], and have no password.
func (s *Server) SetURL(u Value) error {
	scheme, rest, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(u.Text), "jdbc:"), "://")
	if product, _, _ := strings.Cut(scheme, ":"); strings.HasPrefix(strings.TrimSpace(u.Text), "jdbc:") && !strings.HasPrefix(product, "postgres") {
		return connect.Invalid(u.Setting, "only PostgreSQL is supported, not %.20q: %s", product, connect.AdviceJavaWorker)
	}
	end := strings.IndexAny(rest+"/", "/?")
	at := strings.LastIndexByte(rest[:end], '@') + 1
	// It cannot parse several hosts.
	parsed, err := url.Parse("postgres://" + rest[:at] + "host" + rest[end:])
	if err != nil || scheme != "postgres" && scheme != "postgresql" || parsed.Fragment != "" || strings.Contains(parsed.Path, "@") {
		return connect.Invalid(u.Setting, "write jdbc:postgresql://HOST:PORT/DATABASE, with %%XX for special characters")
	}
	query, err := url.ParseQuery(parsed.RawQuery)
	if err != nil {
		return connect.Invalid(u.Setting, "the parameters after ? are malformed: write %%XX for special characters")
	}
	var hosts, ports []string
	for address := range strings.SplitSeq(rest[at:end], ",") {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			host = address
		}
		hosts = append(hosts, host)
		ports = append(ports, port)
	}
	password, _ := parsed.User.Password()
	fill := func(v *Value, text string) {
		if v.Text == "" && (text != "" || v.Setting == "") {
			*v = Value{u.Setting, text}
		}
	}
	fill(&s.Host, strings.Join(hosts, ","))
	fill(&s.Port, strings.Join(ports, ","))
	fill(&s.Database, strings.TrimPrefix(parsed.Path, "/"))
	fill(&s.User, parsed.User.Username())
	fill(&s.Password, password)
	for name, v := range map[string]*Value{"user": &s.User, "password": &s.Password, "sslmode": &s.SSLMode, "sslrootcert": &s.RootCert,
		"sslcert": &s.Cert, "sslkey": &s.Key} {
		fill(v, query.Get(name))
		query.Del(name)
	}
	if query.Has("ssl") && query.Get("ssl") != "false" {
		if query.Get("sslfactory") == nonValidatingFactory {
			fill(&s.SSLMode, "require")
		}
		fill(&s.SSLMode, "verify-full")
	}
	return s.setParameters(u.Setting, query)
}

func (s *Server) setParameters(setting string, query url.Values) error {
	if s.Parameters == nil {
		s.Parameters = map[string]string{}
	}
	for name := range query {
		switch strings.ToLower(name) {
		case "currentschema", "search_path":
			s.Parameters["search_path"] = query.Get(name)
		case "applicationname", "application_name":
			s.Parameters["application_name"] = query.Get(name)
		case "options":
			s.Parameters["options"] = query.Get(name)
		default:
			if !isHarmless(strings.ToLower(name), query.Get(name)) {
				return connect.Invalid(setting, "the parameter %q is not supported (TLS takes sslmode, sslrootcert, sslcert and sslkey): %s",
					text.Clip(name, 40), connect.AdviceJavaWorker)
			}
		}
	}
	return nil
}

// isHarmless reports whether a parameter changes no data and asks for no protection.
func isHarmless(name, value string) bool {
	switch name {
	case "usessl", "requiressl", "verifyservercertificate", "readonly":
		return value == "false"
	case "gssencmode", "channelbinding", "channel_binding":
		return value == "disable" || value == "allow" || value == "prefer"
	case "sslfactory":
		return value == nonValidatingFactory || value == "org.postgresql.ssl.LibPQFactory"
	}
	return slices.Contains(strings.Fields(harmlessParameters), name)
}
