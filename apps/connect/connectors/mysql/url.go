package mysql

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// IsURL reports whether an address is meant for MySQL or MariaDB.
func IsURL(address string) bool {
	product, _, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(address)), "jdbc:"), ":")
	return product == "mysql" || product == "mariadb"
}

// ServerOf returns the server of connection.url, connection.user and connection.password. It also
// reads connection.NAME for each of [DriverProperties].
func ServerOf(t *connect.Task) (*Server, error) {
	c := t.Config
	s := &Server{User: From(c, "connection.user"), Password: From(c, "connection.password"), Directories: t.Directories}
	isMariaDB, err := s.parseURL(From(c, "connection.url"))
	if err != nil {
		return nil, err
	}
	for _, name := range DriverProperties() {
		s.addProperty(name, From(c, "connection."+name))
	}
	return s, s.applyProperties(isMariaDB)
}

// SetURL fills in the values that are still empty from a URL that begins with jdbc:mysql://,
// jdbc:mariadb://, mysql:// or mariadb://. Its errors are of [connect.Invalid], and have no
// password.
func (s *Server) SetURL(u Value) error {
	isMariaDB, err := s.parseURL(u)
	if err != nil {
		return err
	}
	return s.applyProperties(isMariaDB)
}

func (s *Server) parseURL(u Value) (isMariaDB bool, err error) {
	malformed := connect.Invalid(u.Setting, "write jdbc:mysql://HOST:PORT/DATABASE, with %%XX for special characters")
	scheme, rest, hasHost := strings.Cut(strings.TrimSpace(u.Text), "://")
	product, mode, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(scheme), "jdbc:"), ":")
	modes := []string{"", "loadbalance", "replication", "sequential", "failover", "aurora", "aws"}
	rest, query, _ := strings.Cut(rest, "?")
	authority, path, _ := strings.Cut(rest, "/")
	if !hasHost || !IsURL(scheme) || !slices.Contains(modes, mode) || strings.ContainsAny(path, "@;=") {
		return false, malformed
	}
	at := strings.LastIndexByte(authority, '@')
	user, password, _ := strings.Cut(authority[:max(at, 0)], ":")
	var hosts, ports []string
	for address := range strings.SplitSeq(authority[at+1:], ",") {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			host = address
		}
		if strings.Trim(port, "0123456789") != "" || strings.ContainsAny(host, "(;=") {
			return false, malformed
		}
		hosts = append(hosts, host)
		ports = append(ports, port)
	}
	s.Host.fill(Value{u.Setting, strings.Join(hosts, ",")})
	s.Port.fill(Value{u.Setting, strings.Join(ports, ",")})
	s.Database.fill(Value{u.Setting, unescape(path)})
	s.User.fill(Value{u.Setting, unescape(user)})
	s.Password.fill(Value{u.Setting, unescape(password)})
	for pair := range strings.SplitSeq(strings.ReplaceAll(query, "&amp;", "&"), "&") {
		name, value, hasValue := strings.Cut(strings.TrimSpace(pair), "=")
		switch {
		case name == "":
		case hasValue:
			s.addProperty(name, Value{u.Setting, unescape(value)})
		case isKnownProperty(strings.ToLower(name), "true"):
			s.addProperty(name, Value{u.Setting, "true"})
		default: // it may be the rest of a password
			return false, malformed
		}
	}
	return product == "mariadb", nil
}

// unescape leaves a plus sign, as in GMT+8, and a text whose percent signs are no escapes.
func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}
