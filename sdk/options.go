package sdk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/properties"
)

const (
	bootstrapVariable = "TROUPE_BOOTSTRAP"
	propertiesFile    = "client.properties"
	defaultAddress    = "localhost:9092"
)

// Options returns the options with which franz-go connects to the cluster at address. An address is
// HOST:PORT of one or more brokers, separated by commas, or the path of a client.properties file as
// Kafka's tools read it.
//
// An empty address stands for the environment: the variable TROUPE_BOOTSTRAP, and the settings in
// the file client.properties of the working directory. The variable takes precedence over that
// file's bootstrap.servers. With neither, the address is localhost:9092.
func Options(address string) ([]kgo.Opt, error) { return OptionsWith(address, nil) }

// OptionsWith is Options with further properties of Kafka's clients, which take precedence over
// those in a file. Properties that begin with ssl. and sasl. turn on TLS and SASL.
func OptionsWith(address string, properties map[string]string) ([]kgo.Opt, error) {
	if isFile(address) {
		return fileOptions(address, "", properties)
	}
	if address != "" {
		return addressOptions(address, properties)
	}
	address = os.Getenv(bootstrapVariable)
	if isFile(address) {
		return fileOptions(address, "", properties)
	}
	options, err := fileOptions(propertiesFile, address, properties)
	if errors.Is(err, errNoFile) {
		return addressOptions(cmp.Or(address, defaultAddress), properties)
	}
	return options, err
}

// errNoFile is the error for a client.properties file that does not exist.
var errNoFile = errors.New("there is no such file")

// addressOptions returns the options without a file.
func addressOptions(address string, properties map[string]string) ([]kgo.Opt, error) {
	s := settings{"bootstrap.servers": address}
	if err := s.override(properties); err != nil {
		return nil, err
	}
	return s.options()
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

// fileOptions reads a client.properties file. address replaces its bootstrap.servers unless it is
// empty.
func fileOptions(path, address string, overrides map[string]string) ([]kgo.Opt, error) {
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
		if err := s.check(p); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, p.Line, err)
		}
	}
	if address != "" {
		s["bootstrap.servers"] = address
	}
	if err := s.override(overrides); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	options, err := s.options()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return options, nil
}
