package mysql

import (
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Settings returns Debezium's settings of a connection, which [DatabaseServer] reads.
func Settings() []connect.Setting {
	all := []connect.Setting{
		{Name: "database.hostname", IsRequired: true, Doc: "The server's name or IP address."},
		{Name: "database.port", Kind: connect.Integer, Default: defaultPort, Min: 1, Max: 65535, Doc: "Its port."},
		{Name: "database.user", IsRequired: true, Doc: "The user."},
		{Name: "database.password", Kind: connect.Password, Doc: "The user's password."},
		{Name: "database.ssl.mode",
			Doc: "disabled, preferred (the default), required, verify_ca or verify_identity."},
		{Name: "database.ssl.truststore", Doc: "A PEM, PKCS12 or JKS file with the authority of the server."},
		{Name: "database.ssl.truststore.password", Kind: connect.Password, Doc: "The trust store's password."},
		{Name: "database.ssl.keystore", Doc: "A PEM, PKCS12 or JKS file with the client's certificate and key."},
		{Name: "database.ssl.keystore.password", Kind: connect.Password, Doc: "The key store's password."},
		{Name: "database.initial.statements", Doc: "SQL for the start of each session, between semicolons."},
		{Name: "connect.timeout.ms", Kind: connect.Integer, Default: "30000", Doc: "The time limit of a login."},
	}
	for _, prefix := range []string{"database.", "driver."} {
		for _, name := range DriverProperties() {
			if strings.HasSuffix(name, "Password") {
				all = append(all, connect.Setting{Name: prefix + name, Kind: connect.Password,
					Doc: "A password for the driver's store."})
			}
		}
		all = append(all, connect.Setting{Name: prefix + "*", Doc: "A property of the JDBC driver."})
	}
	return all
}

// DatabaseServer returns the server of [Settings].
func DatabaseServer(t *connect.Task) (*Server, error) {
	c := t.Config
	s := &Server{
		Host: From(c, "database.hostname"), Port: From(c, "database.port"),
		User: From(c, "database.user"), Password: From(c, "database.password"),
		SSLMode:    From(c, "database.ssl.mode"),
		TrustStore: From(c, "database.ssl.truststore"), TrustStorePassword: From(c, "database.ssl.truststore.password"),
		KeyStore: From(c, "database.ssl.keystore"), KeyStorePassword: From(c, "database.ssl.keystore.password"),
		Directories: t.Directories, Timeout: c.Duration("connect.timeout.ms"),
	}
	s.addStatements(From(c, "database.initial.statements"))
	own := Settings()
	for _, prefix := range []string{"driver.", "database."} {
		for name, value := range c.Below(prefix) {
			isOwn := strings.HasPrefix(name, "ssl.") && connect.FindSetting(own, prefix+name).Name == prefix+name
			if !isOwn && isForDriver(strings.ToLower(name), value) {
				s.addProperty(name, Value{prefix + name, value})
			}
		}
	}
	return s, s.applyProperties(c.Text("database.protocol") == "jdbc:mariadb")
}

// isForDriver reports whether the rest of a name after "database." is a known property, or may ask
// for a protection. The others are the connector's, or unknown to Java's driver as well.
func isForDriver(name, value string) bool {
	if strings.HasPrefix(name, "history") {
		return false
	}
	for word := range strings.FieldsSeq("ssl tls cert store rsa auth cipher encrypt socks socketfactory credential") {
		if strings.Contains(name, word) {
			return true
		}
	}
	return isKnownProperty(name, value)
}
