package tableaddress

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
)

// clientParameters tune the pools and drivers of applications.
const clientParameters = `connectionlimit pooltimeout pool poolsize poolmaxconns poolminconns pgbouncer encoding
	clientencoding statementcachesize connecttimeout sockettimeout readtimeout writetimeout timeout reconnect loc
	preparedstatements serverversion keepalives keepalivesidle keepalivesinterval keepalivescount multistatements`

// fold returns one spelling for sslMode, ssl-mode and ssl_mode.
func fold(name string) string {
	return strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name))
}

func (a *Address) setDatabase(kind Kind, scheme, rest string) error {
	u, err := splitURL(rest)
	if err != nil {
		return err
	}
	a.Kind = kind
	a.user = u.user
	a.Database = unescape(strings.Trim(u.path, "/"))
	var host, port string
	fields := map[string]*string{"user": &a.user, "dbname": &a.Database, "host": &host, "port": &port}
	err = a.readQuery(u.query, func(name, value string) error {
		switch folded := fold(name); {
		case fields[folded] != nil:
			*fields[folded] = value
		case folded == "password":
			a.secrets[folded] = Secret{Value: value}
		case slices.Contains(strings.Fields(clientParameters), folded):
		case kind == Postgres:
			return a.setForPostgres(name, value)
		default:
			return a.setForMySQL(name, value)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, has := a.secrets["password"]; !has && u.password != "" {
		a.secrets["password"] = Secret{Value: u.password}
	}
	usualPort := "3306"
	if kind == Postgres {
		usualPort = cmp.Or(os.Getenv("PGPORT"), "5432")
		u.hosts = cmp.Or(u.hosts, os.Getenv("PGHOST"))
		if err := a.completePostgres(); err != nil {
			return err
		}
	}
	hosts := strings.Split(u.hosts, ",")
	for i, address := range hosts {
		name, number, err := net.SplitHostPort(address)
		if err != nil {
			name = strings.Trim(address, "[]")
		}
		name = cmp.Or(host, unescape(name))
		if name == "" || strings.ContainsAny(name, "/@?,") {
			return errors.New("the URL needs a host such as localhost; Unix sockets are not supported")
		}
		hosts[i] = net.JoinHostPort(name, cmp.Or(port, number, usualPort))
	}
	if a.user == "" || a.Database == "" {
		return fmt.Errorf("the URL needs a user and a database: write %s://USER@HOST:PORT/DATABASE", scheme)
	}
	a.location = scheme + "://" + strings.Join(hosts, ",") + "/" + escape(a.Database)
	return a.checkDatabase()
}

func (a *Address) checkDatabase() error {
	if a.Kind == MySQL {
		_, err := a.MySQL()
		return err
	}
	s, err := a.Postgres()
	if err == nil {
		_, err = s.Config()
	}
	return err
}

func (a *Address) setForPostgres(name, value string) error {
	switch folded := fold(name); {
	case folded == "schema":
		a.Schema = value
		return a.set("currentSchema", `"`+strings.ReplaceAll(value, `"`, `""`)+`"`)
	case folded == "sslrootcert" && value == "system", folded == "sslaccept" && value == "strict":
		return a.set("sslmode", "verify-full")
	case folded == "sslaccept" && value == "accept_invalid_certs":
		return nil
	case folded == "sslrootcert", folded == "sslcert", folded == "sslkey":
		return a.setFile(folded, value)
	case folded == "sslmode" && value == "no-verify":
		return a.set(folded, "require")
	case folded == "sslmode", folded == "ssl" && slices.Contains(postgres.SSLModes(), value):
		return a.set("sslmode", value)
	case folded == "ssl":
		return a.set(folded, value)
	}
	probe := postgres.Value{Text: "postgres://host?" + escape(name) + "=" + escape(value)}
	if new(postgres.Server).SetURL(probe) != nil {
		return fmt.Errorf("%w: TLS takes sslmode, sslrootcert, sslcert and sslkey", errUnsupported)
	}
	return a.set(name, value)
}

// completePostgres reads libpq's variables, so that a URL is as well protected as it is in psql.
func (a *Address) completePostgres() error {
	a.user = cmp.Or(a.user, os.Getenv("PGUSER"))
	a.Database = cmp.Or(a.Database, os.Getenv("PGDATABASE"), a.user)
	for name := range strings.FieldsSeq("sslmode sslrootcert sslcert sslkey sslcrl channel_binding gssencmode") {
		variable := "PG" + strings.ToUpper(fold(name))
		isGiven := a.parameters[name] != "" || (name == "sslmode" && a.parameters["ssl"] != "")
		if value := os.Getenv(variable); value != "" && !isGiven {
			if err := a.setForPostgres(name, value); err != nil {
				return fmt.Errorf("the variable %s %w", variable, err)
			}
		}
	}
	if a.parameters["sslrootcert"] == "" && a.parameters["sslcert"] == "" {
		return nil
	}
	switch mode := a.parameters["sslmode"]; {
	case mode == "" && cmp.Or(a.parameters["ssl"], "false") == "false":
		a.parameters["sslmode"] = "require"
	case mode == "allow", mode == "prefer":
		return fmt.Errorf("certificates protect nothing with sslmode=%s: use verify-ca or verify-full", mode)
	}
	return nil
}

func (a *Address) setForMySQL(name, value string) error {
	switch fold(name) {
	case "sslmode", "tls":
		return a.set("sslMode", value)
	case "sslaccept":
		modes := map[string]string{"strict": "verify_identity", "accept_invalid_certs": "required"}
		return a.set("sslMode", cmp.Or(modes[value], "unknown"))
	case "sslca", "sslrootcert", "serversslcert", "truststore", "trustcertificatekeystoreurl":
		return a.setFile("trustStore", value)
	case "sslidentity", "keystore", "clientcertificatekeystoreurl":
		return a.setFile("keyStore", value)
	case "sslcert", "sslkey":
		return fmt.Errorf("%w: name the authority by ssl-ca, and one file with the client's certificate and key "+
			"by keyStore", errUnsupported)
	case "sslpassword":
		name = "keyStorePassword"
	}
	for _, known := range mysql.DriverProperties() {
		if strings.EqualFold(known, name) && strings.HasSuffix(known, "Password") {
			a.secrets[known] = Secret{Value: value}
			return nil
		}
	}
	if new(mysql.Server).SetURL(mysql.Value{Text: "mysql://host?" + escape(name) + "=" + escape(value)}) != nil {
		return fmt.Errorf("%w: TLS takes ssl-mode, ssl-ca and keyStore", errUnsupported)
	}
	return a.set(strings.ToLower(name), value)
}

// jdbcURL returns the URL of a database with its parameters and the given secrets.
func (a *Address) jdbcURL(secrets map[string]Secret) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(a.parameters)) {
		pairs = append(pairs, name+"="+escape(a.parameters[name]))
	}
	for name, secret := range secrets {
		pairs = append(pairs, name+"="+escape(secret.Value))
	}
	return strings.TrimSuffix("jdbc:"+a.location+"?"+strings.Join(pairs, "&"), "?")
}

// Postgres returns the server of a PostgreSQL address.
func (a *Address) Postgres() (*postgres.Server, error) {
	s := &postgres.Server{User: postgres.Value{Setting: a.role, Text: a.user}, Directories: a.Directories}
	return s, s.SetURL(postgres.Value{Setting: a.role, Text: a.jdbcURL(a.secrets)})
}

// MySQL returns the server of a MySQL address.
func (a *Address) MySQL() (*mysql.Server, error) {
	s := &mysql.Server{User: mysql.Value{Setting: a.role, Text: a.user}, Directories: a.Directories}
	return s, s.SetURL(mysql.Value{Setting: a.role, Text: a.jdbcURL(a.secrets)})
}
