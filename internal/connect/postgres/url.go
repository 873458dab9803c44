package postgres

import (
	"net"
	"net/url"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// SetURL fills in the values that are still empty from a URL that begins with jdbc:postgresql://,
// postgresql:// or postgres://. Its errors are of [connect.Invalid], and have no password.
func (s *Server) SetURL(u Value) error {
	scheme, rest, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(u.Text), "jdbc:"), "://")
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
		case "ssl", "stringtype", "rewritebatchedinserts", "tcpkeepalive", "connecttimeout", "connect_timeout", "sockettimeout",
			"logintimeout", "preparethreshold", "defaultrowfetchsize", "targetservertype", "target_session_attrs", "loggerlevel":
		default:
			return connect.Invalid(setting, "the parameter %q is not supported: remove it", text.Clip(name, 40))
		}
	}
	return nil
}
