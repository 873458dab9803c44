// Package clientconfig turns an address and the properties of Kafka's clients into options of
// franz-go and logins.
package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/properties"
)

const (
	bootstrapVariable = "TROUPE_BOOTSTRAP"
	propertiesFile    = "client.properties"
	defaultAddress    = "localhost:9092"
)

// Options is sdk.OptionsWith.
func Options(address string, properties map[string]string) ([]kgo.Opt, error) {
	s, path, err := loadSettings(address, properties, settings.check)
	if err != nil {
		return nil, err
	}
	options, err := s.options(nil)
	if err != nil {
		return nil, inFile(path, err)
	}
	return options, nil
}

// Properties returns those that Options reads for the same arguments.
func Properties(address string, overrides map[string]string) (map[string]string, error) {
	s, _, err := loadSettings(address, overrides, func(s settings, p properties.Property) error { return s.refuse(p.Name, p.Value) })
	return s, err
}

// propertyCheck returns an error for a property of a file that must not be accepted.
type propertyCheck func(settings, properties.Property) error

// loadSettings returns the settings for the arguments of Options, and the path of their file if
// there is one.
func loadSettings(address string, overrides map[string]string, check propertyCheck) (s settings, path string, err error) {
	named := cmp.Or(address, os.Getenv(bootstrapVariable))
	s = settings{"bootstrap.servers": cmp.Or(named, defaultAddress)}
	switch {
	case isFile(named):
		path = named
		s, err = fileSettings(path, "", check)
	case address == "":
		found, fileErr := fileSettings(propertiesFile, named, check)
		if !errors.Is(fileErr, errNoFile) {
			s, path, err = found, propertiesFile, fileErr
		}
	}
	if err != nil {
		return nil, "", err
	}
	for name := range overrides {
		if s.refers(name) {
			delete(s, name) // it need not resolve
		}
	}
	s, err = s.resolveExcept(loginSecrets)
	if err == nil {
		err = s.override(overrides)
	}
	return s, path, inFile(path, err)
}

// errNoFile is the error for a client.properties file that does not exist.
var errNoFile = errors.New("there is no such file")

// inFile adds a path to an error, if there are both.
func inFile(path string, err error) error {
	if err == nil || path == "" {
		return err
	}
	return fmt.Errorf("%s: %w", path, err)
}

// isFile reports whether an address is the path of a file. A file that does not exist needs the
// usual ending.
func isFile(address string) bool {
	if strings.HasSuffix(address, ".properties") {
		return true
	}
	found, err := os.Stat(address)
	return err == nil && found.Mode().IsRegular()
}

// seeds returns the option for the addresses in bootstrap.servers. An address can begin with a
// listener's name, as in SASL_SSL://HOST:PORT.
func (s settings) seeds() (kgo.Opt, error) {
	name, used, err := s.protocol()
	if err != nil {
		return nil, err
	}
	list := s["bootstrap.servers"]
	var all []string
	for _, address := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		listener, rest, named := strings.Cut(address, "://")
		if !named {
			all = append(all, address)
			continue
		}
		listener = strings.ToUpper(listener)
		if protocols[listener].tls && !used.tls {
			return nil, fmt.Errorf("%s is encrypted, and security.protocol is %s: write security.protocol=%s", address, name, listener)
		}
		all = append(all, rest)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("bootstrap.servers: %q has no address: write HOST:PORT", list)
	}
	return kgo.SeedBrokers(all...), nil
}

// fileSettings reads a client.properties file. address replaces its bootstrap.servers unless it is
// empty.
func fileSettings(path, address string, check propertyCheck) (settings, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", path, errNoFile)
	}
	if err != nil {
		return nil, err
	}
	all, err := properties.Parse(content, verbatim...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	s := settings{"bootstrap.servers": defaultAddress}
	if variable := os.Getenv(bootstrapVariable); variable != "" && !isFile(variable) {
		s["bootstrap.servers"] = variable
	}
	for _, p := range all {
		s.set(p.Name, p.Value)
	}
	for _, p := range all {
		if err := check(s, p); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, p.Line, err)
		}
	}
	if address != "" {
		s["bootstrap.servers"] = address
	}
	return s, nil
}
