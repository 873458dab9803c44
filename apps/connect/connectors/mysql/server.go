// Package mysql has what the connectors for MySQL and MariaDB share: addresses, TLS, connections
// and the quoting of names. It has no stable API.
package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	defaultPort    = "3306"
	defaultTimeout = 30 * time.Second
)

// Value is a value with the setting that has it, or would have it.
type Value struct{ Setting, Text string }

// From returns the value of a setting.
func From(c connect.Config, setting string) Value { return Value{setting, c.Text(setting)} }

// fill sets a value that is still empty.
func (v *Value) fill(other Value) {
	if v.Text != "" {
		return
	}
	if other.Text != "" || v.Setting == "" {
		*v = other
	}
}

// Server is the way to a database. Nothing of it comes from the worker's environment or home.
type Server struct {
	// Host can have several names between commas, and Port one number for all or for each. Of
	// several hosts, the first that is not read-only is used.
	Host, Port               Value
	User, Password, Database Value
	// SSLMode is a mode of MySQL's or MariaDB's driver, or empty for "preferred".
	SSLMode Value
	// TrustStore and KeyStore are paths of PEM, PKCS12 or JKS files within Directories.
	TrustStore, TrustStorePassword          Value
	KeyStore, KeyStorePassword, KeyPassword Value
	Directories                             connect.Directories
	// Statements run at the start of each session.
	Statements []Value
	// Timeout bounds a login. A server that is silent for so long must accept another login, or
	// counts as dead. Zero is 30 seconds.
	Timeout time.Duration
	// KeepsTimeouts leaves the server's time limits in force, for sessions that run a user's query.
	KeepsTimeouts bool

	// properties are the driver's, by their names in lower case.
	properties map[string]Value
}

// String returns the address and the database, without a secret.
func (s *Server) String() string {
	address := fmt.Sprintf("%s:%s/%s", s.Host.Text, cmp.Or(s.Port.Text, defaultPort), s.Database.Text)
	return strings.TrimSuffix(address, "/")
}

// Connect opens a session in utf8mb4. Its errors are of [connect.Invalid], and also of
// [connect.Unavailable] if waiting may help.
func (s *Server) Connect(ctx context.Context) (*Conn, error) {
	if s.User.Text == "" {
		return nil, connect.Invalid(s.User.Setting, "a user is required")
	}
	addresses, err := s.addresses()
	if err != nil {
		return nil, err
	}
	for _, address := range addresses {
		var c *Conn
		c, err = s.open(ctx, address, len(addresses) > 1)
		if !connect.IsUnavailable(err) {
			return c, err
		}
	}
	return nil, err
}

func (s *Server) addresses() ([]string, error) {
	hosts := strings.Split(s.Host.Text, ",")
	ports := strings.Split(s.Port.Text, ",")
	if len(ports) != 1 && len(ports) != len(hosts) {
		return nil, connect.Invalid(s.Port.Setting, "give one port, or one for each host")
	}
	for i, host := range hosts {
		host = strings.TrimSpace(host)
		port := cmp.Or(strings.TrimSpace(ports[i%len(ports)]), defaultPort)
		if name, own, err := net.SplitHostPort(host); err == nil && !strings.Contains(host, "/") {
			host, port = name, own
		}
		if host == "" || strings.ContainsAny(host, "/@ (=") {
			return nil, connect.Invalid(s.Host.Setting, "the name or the IP address of a host is required")
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return nil, connect.Invalid(s.Port.Setting, "a port is a number from 1 to 65535")
		}
		hosts[i] = net.JoinHostPort(strings.Trim(host, "[]"), port)
	}
	return hosts, nil
}

func (s *Server) open(ctx context.Context, address string, mustBeWritable bool) (*Conn, error) {
	c, err := s.login(ctx, address)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), s.explain(err))
	}
	c.socket.isAlive = func() bool {
		other, err := s.login(c.socket.lifetime, address)
		if err == nil {
			other.Close()
		}
		return err == nil || Code(err) != 0
	}
	if err := s.startSession(ctx, c, mustBeWritable); err != nil {
		c.Close()
		return nil, cmp.Or(ctx.Err(), s.explain(err))
	}
	return c, nil
}

func (s *Server) startSession(ctx context.Context, c *Conn, mustBeWritable bool) error {
	if s.createsDatabase() {
		name := Quote(s.Database.Text)
		_, err := c.Exec(ctx, "USE "+name)
		if Code(err) == CodeUnknownDatabase {
			err = c.ExecAll(ctx, "CREATE DATABASE IF NOT EXISTS "+name, "USE "+name)
		}
		if err != nil {
			return err
		}
	}
	if !s.KeepsTimeouts {
		// A proxy may refuse it. The user's statements follow, so they can set the timeouts.
		if _, err := c.Exec(ctx, resetTimeoutsSQL(parseVersion(c.client.GetServerVersion()))); c.IsClosed() {
			return err
		}
	}
	for _, statement := range s.Statements {
		if _, err := c.Exec(ctx, statement.Text); connect.IsUnavailable(err) {
			return err
		} else if err != nil {
			return connect.Invalid(statement.Setting, "the server refuses a statement: %v", err)
		}
	}
	// The server's configuration can override the character set of a login, and cut results short.
	err := c.ExecAll(ctx, "SET NAMES utf8mb4", "SET autocommit = 1, sql_select_limit = 18446744073709551615")
	if err != nil {
		return err
	}
	row, err := c.QueryRow(ctx, "SELECT VERSION(), @@read_only")
	if err != nil {
		return err
	}
	c.Version = parseVersion(row.Text(0))
	if mustBeWritable && row.Text(1) != "0" && row.Text(1) != "OFF" {
		return errors.New("the server is read-only")
	}
	return nil
}

// resetTimeoutsSQL lifts the limits that a server can set for applications. A reading takes as long
// as its table needs, and a session is idle while nothing changes.
func resetTimeoutsSQL(v Version) string {
	const both = "SET SESSION wait_timeout = CAST(GREATEST(@@wait_timeout, 28800) AS UNSIGNED), " +
		"net_write_timeout = CAST(GREATEST(@@net_write_timeout, 60) AS UNSIGNED), "
	if v.IsMariaDB {
		return both + "max_statement_time = 0, idle_transaction_timeout = 0, " +
			"idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0"
	}
	return both + "max_execution_time = 0"
}

func (s *Server) createsDatabase() bool {
	return s.Database.Text != "" && s.isOn("createDatabaseIfNotExist")
}

// Version is that of a server.
type Version struct {
	// Text is the result of VERSION().
	Text                string
	IsMariaDB           bool
	Major, Minor, Patch int
}

func parseVersion(text string) Version {
	v := Version{Text: text, IsMariaDB: strings.Contains(strings.ToLower(text), "mariadb")}
	// The numbers that cannot be read stay 0.
	_, _ = fmt.Sscanf(strings.TrimPrefix(text, "5.5.5-"), "%d.%d.%d", &v.Major, &v.Minor, &v.Patch)
	return v
}

// AtLeast compares the numbers, whose meaning depends on IsMariaDB.
func (v Version) AtLeast(major, minor, patch int) bool {
	return cmp.Or(v.Major-major, v.Minor-minor, v.Patch-patch) >= 0
}

// Quote returns a name for SQL, such as `shop`.`orders`. It is valid in every sql_mode.
func Quote(parts ...string) string {
	quoted := make([]string, len(parts))
	for i, part := range parts {
		quoted[i] = "`" + strings.ReplaceAll(part, "`", "``") + "`"
	}
	return strings.Join(quoted, ".")
}
