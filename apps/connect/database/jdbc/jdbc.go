// Package jdbc has what the counterparts of Java's JDBC connectors share, whatever their database:
// connection settings, and Java's rules for time zones and calendars. It has no stable API.
package jdbc

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// ConfluentSettings returns the settings that both of Confluent's classes add to ours. They pass
// connection.NAME to the driver, so the driver's properties that have an effect are listed here.
func ConfluentSettings() []connect.Setting {
	const provider = "a credentials provider is Java code: give connection.password as ${file:…} or ${env:…}, or " + connect.AdviceJavaWorker
	all := []connect.Setting{
		{Name: "jdbc.credentials.provider.class", Default: "io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider", Refusal: provider},
		{Name: "connection.sslpassword", Kind: connect.Password, Refusal: "encrypted keys are not supported: decrypt the key with openssl pkcs8"},
	}
	for _, name := range DriverProperties() {
		all = append(all, connect.Setting{Name: "connection." + name, Doc: "The same as this parameter in connection.url."})
	}
	return slices.Concat(all, connect.Refused("this property of the JDBC driver is not supported: "+connect.AdviceJavaWorker,
		"connection.ssl*", "connection.gss*", "connection.socketFactory", "connection.authenticationPluginClassName", "connection.channelBinding",
		"connection.requireAuth", "connection.readOnly", "connection.service"))
}

// DriverProperties returns the parameters of a URL that can also be given as connection.NAME.
func DriverProperties() []string {
	return strings.Fields("ssl sslmode sslrootcert sslcert sslkey sslfactory currentSchema options ApplicationName")
}

// CheckDialect refuses a dialect.name that is not that of PostgreSQL.
func CheckDialect(c connect.Config) error {
	name := strings.TrimSpace(c.Text("dialect.name"))
	switch strings.TrimSuffix(strings.ToLower(name[strings.LastIndexByte(name, '.')+1:]), "databasedialect") {
	case "", "postgresql":
		return nil
	}
	return connect.Invalid("dialect.name", "only PostgreSqlDatabaseDialect is supported: %s", connect.AdviceJavaWorker)
}

// TopicName replaces each character that no topic can have.
func TopicName(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' {
			return r
		}
		return '_'
	}, name)
}
