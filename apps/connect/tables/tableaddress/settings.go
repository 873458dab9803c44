package tableaddress

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
)

// Settings are a connector's settings for an address, without its class.
type Settings struct {
	Values  map[string]string
	Secrets map[string]Secret
}

// Secret is a password with its origin.
type Secret struct {
	Value string
	// File is the absolute path of the file that has the value, if there is such a file.
	File string
	// Variable has the value. For a secret in a URL or a file, it is only a proposed name.
	Variable string
}

// String returns a reference that a worker resolves, and never the value.
func (s Secret) String() string {
	if s.File != "" {
		return "${file:" + s.File + "}"
	}
	return "${env:" + s.Variable + "}"
}

// Plain returns all settings with the values of the secrets.
func (s Settings) Plain() map[string]string { return s.with(func(s Secret) string { return s.Value }) }

// Shown returns all settings with references in the place of the secrets.
func (s Settings) Shown() map[string]string { return s.with(Secret.String) }

func (s Settings) with(textOf func(Secret) string) map[string]string {
	all := maps.Clone(s.Values)
	for name, secret := range s.Secrets {
		all[name] = textOf(secret)
	}
	return all
}

func (a *Address) settings(prefix string, values map[string]string) Settings {
	s := Settings{Values: map[string]string{}, Secrets: map[string]Secret{}}
	for name, value := range values {
		if value != "" {
			s.Values[prefix+name] = value
		}
	}
	for name, secret := range a.secrets {
		ending := strings.ToUpper(regexp.MustCompile(`\W`).ReplaceAllString(name, "_"))
		secret.Variable = cmp.Or(secret.Variable, "TROUPE_"+a.role+"_"+ending)
		s.Secrets[prefix+name] = secret
	}
	return s
}

// Sink returns the settings with which a sink reaches the address.
func (a *Address) Sink() Settings {
	if a.IsIceberg() {
		s := a.settings(fileio.Prefix, a.parameters)
		if a.Schema != "" {
			s.Values["namespace"] = a.Schema
		}
		return s
	}
	return a.settings("connection.", map[string]string{"url": a.jdbcURL(nil), "user": a.user})
}

// Capture returns the settings with which a capture reaches the source and chooses its tables.
func (p *Pair) Capture() (Settings, error) {
	connection := p.Source.mysqlCapture
	if p.Source.Kind == Postgres {
		connection = p.Source.postgresCapture
	}
	values, err := connection()
	if err != nil {
		return Settings{}, err
	}
	ports := strings.Split(values["port"], ",")
	for _, port := range ports {
		if port != ports[0] {
			return Settings{}, errors.New("SOURCE: all hosts need the same port")
		}
	}
	values["port"] = ports[0]
	s := p.Source.settings("database.", values)
	maps.Copy(s.Values, p.Tables.lists)
	return s, nil
}

func (a *Address) postgresCapture() (map[string]string, error) {
	s, err := a.Postgres()
	if err != nil {
		return nil, err
	}
	if !regexp.MustCompile(`^(-[c-][ +]?search_path=\S*)?$`).MatchString(s.Parameters["options"]) {
		return nil, errors.New(`SOURCE: the parameter "options" is not supported: use ALTER ROLE ... SET`)
	}
	return map[string]string{"hostname": s.Host.Text, "port": s.Port.Text, "user": a.user, "dbname": a.Database,
		"sslmode": s.SSLMode.Text, "sslrootcert": s.RootCert.Text, "sslcert": s.Cert.Text, "sslkey": s.Key.Text}, nil
}

func (a *Address) mysqlCapture() (map[string]string, error) {
	s, err := a.MySQL()
	if err != nil {
		return nil, err
	}
	values := map[string]string{"hostname": s.Host.Text, "port": s.Port.Text, "user": a.user,
		"ssl.mode": s.SSLMode.Text, "ssl.truststore": s.TrustStore.Text, "ssl.keystore": s.KeyStore.Text}
	// The other properties are part of the mode, or choose how an application sees values.
	for name := range strings.FieldsSeq(`allowPublicKeyRetrieval tlsVersions enabledTLSProtocols
		enabledSslProtocolSuites sessionVariables initSql`) {
		values[name] = s.Property(name)
	}
	return values, nil
}
