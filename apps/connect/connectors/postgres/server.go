package postgres

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const connectTimeout = 10 * time.Second

// Value is a value with the setting that has it, or would have it.
type Value struct{ Setting, Text string }

// From returns the value of a setting.
func From(c connect.Config, setting string) Value { return Value{setting, c.Text(setting)} }

// Server is the way to a database. Nothing of it comes from the worker's environment or home.
type Server struct {
	// Host can have several names between commas, and Port one number for all or for each.
	Host, Port               Value
	User, Password, Database Value
	// SSLMode is one of [SSLModes], or empty for "prefer".
	SSLMode Value
	// RootCert, Cert and Key are paths of PEM files within Directories.
	RootCert, Cert, Key Value
	Directories         connect.Directories
	// Parameters are further ones of the session, such as application_name or search_path.
	Parameters map[string]string
	// KeepsTimeouts leaves the server's time limits in force, for sessions that run a user's query.
	KeepsTimeouts bool
}

// Config returns what pgx connects with. Its errors are of [connect.Invalid].
func (s *Server) Config() (*pgx.ConnConfig, error) {
	// pgx accepts only what it has parsed. The text overrides the environment's variables.
	c, err := pgx.ParseConfig("host=none port=1 user=none password=none sslmode=disable sslrootcert='' sslcert='' sslkey='' " +
		"sslcertmode=allow sslnegotiation=postgres connect_timeout=1 target_session_attrs=any channel_binding=prefer require_auth='' " +
		"min_protocol_version=3.0 max_protocol_version=3.0")
	if err != nil {
		return nil, connect.Invalid(s.Host.Setting, "the worker's variable PGSERVICE is in the way: unset it")
	}
	if s.User.Text == "" {
		return nil, connect.Invalid(s.User.Setting, "a user is required")
	}
	targets, err := s.targets()
	if err != nil {
		return nil, err
	}
	c.Host = targets[0].Host
	c.Port = targets[0].Port
	c.TLSConfig = targets[0].TLSConfig
	c.Fallbacks = targets[1:]
	if strings.Contains(s.Host.Text, ",") {
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	c.User = s.User.Text
	c.Password = s.Password.Text
	c.Database = s.Database.Text
	c.ConnectTimeout = connectTimeout
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 4}
	c.DialFunc = (&net.Dialer{Timeout: connectTimeout, KeepAliveConfig: keepAlive}).DialContext
	s.configureSession(&c.Config)
	return c, nil
}

// targets returns the addresses in the order in which they are tried, with TLS or without.
func (s *Server) targets() (all []*pgconn.FallbackConfig, err error) {
	hosts, ports := strings.Split(s.Host.Text, ","), strings.Split(s.Port.Text, ",")
	for i, host := range hosts {
		host = strings.Trim(host, " \t[]")
		if host == "" || strings.ContainsAny(host, `/\@ `) || strings.Count(host, ":") == 1 {
			return nil, connect.Invalid(s.Host.Setting, "a host's name or IP address is required, without a port or a path")
		}
		port, err := strconv.ParseUint(cmp.Or(strings.TrimSpace(ports[min(i, len(ports)-1)]), "5432"), 10, 16)
		if err != nil || port == 0 {
			return nil, connect.Invalid(s.Port.Setting, "the port is no number from 1 to 65535")
		}
		configs, err := s.tlsConfigs(host)
		if err != nil {
			return nil, err
		}
		for _, config := range configs {
			all = append(all, &pgconn.FallbackConfig{Host: host, Port: uint16(port), TLSConfig: config})
		}
	}
	return all, nil
}

// Connect opens a connection. Its errors are of [connect.Invalid], and name the setting at fault.
func (s *Server) Connect(ctx context.Context) (*pgx.Conn, error) {
	c, err := s.Config()
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, c)
	if err != nil {
		return nil, s.Blame(err)
	}
	return conn, nil
}

// Blame turns the error of an attempt to connect into one of [connect.Invalid]. It marks an outage
// by [connect.Unavailable].
func (s *Server) Blame(err error) error {
	if errors.Is(err, errSharedSession) {
		return connect.Invalid(s.Host.Setting, "%v", errSharedSession)
	}
	if refusal, is := errors.AsType[*pgconn.PgError](err); is {
		at := map[string]Value{"28P01": s.Password, "28000": s.User, "42501": s.User, "3D000": s.Database}[refusal.Code]
		invalid := connect.Invalid(cmp.Or(at.Setting, s.Host.Setting), "PostgreSQL refuses the connection: %s", refusal.Message)
		// These classes are for a lack of connections, and for a server that starts or stops.
		if strings.HasPrefix(refusal.Code, "53") || strings.HasPrefix(refusal.Code, "57") {
			return connect.Unavailable(invalid)
		}
		return invalid
	}
	cause := strings.Join(strings.Fields(err.Error()), " ")
	if _, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return connect.Invalid(s.RootCert.Setting, "the server's certificate is not trusted: %s", cause)
	}
	if onlyLacksTLS(err) {
		return connect.Invalid(s.SSLMode.Setting, "the server offers no TLS: %s", cause)
	}
	return connect.Unavailable(connect.Invalid(s.Host.Setting, "PostgreSQL cannot be reached, check host and port: %s", cause))
}

// onlyLacksTLS reports whether each attempt to connect has ended with a refusal of TLS. There is
// one for each address, and a second one if sslmode has a fallback.
func onlyLacksTLS(err error) bool {
	attempts := []error{err}
	if joined, is := errors.Unwrap(err).(interface{ Unwrap() []error }); is {
		attempts = joined.Unwrap()
	}
	for _, attempt := range attempts {
		if !strings.Contains(attempt.Error(), "server refused TLS") {
			return false
		}
	}
	return true
}

// Close closes a connection, and waits a second at most.
func Close(conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // the socket is closed in any case
}

// String returns the address and the database, without a secret.
func (s *Server) String() string {
	return fmt.Sprintf("%s:%s/%s", s.Host.Text, cmp.Or(s.Port.Text, "5432"), s.Database.Text)
}

// SQLState returns the code of an error of the server, or "".
func SQLState(err error) string {
	if refusal, is := errors.AsType[*pgconn.PgError](err); is {
		return refusal.Code
	}
	return ""
}
