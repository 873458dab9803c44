package clientconfig

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/provider"
)

// providersProperty lists the config providers of a file. As in Kafka, a text such as ${env:NAME}
// is a reference only in a file that has it.
const providersProperty = provider.Property

var reference = provider.Reference

// References in loginSecrets are resolved at each login. Those in tlsSecrets are resolved for each
// connection of a node. All others are resolved when their file is read.
var (
	loginSecrets = []string{"sasl.jaas.config", "sasl.username", "sasl.password",
		"sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id",
		"sasl.oauthbearer.client.secret", "sasl.oauthbearer.client.credentials.client.secret"}
	tlsSecrets = []string{"ssl.key.password", "ssl.keystore.password", "ssl.truststore.password",
		"ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.truststore.certificates",
		"ssl.key.pem", "ssl.certificate.pem", "ssl.ca.pem"}
	allSecrets = slices.Concat(loginSecrets, tlsSecrets)
)

// refers reports whether one of some properties has a reference.
func (s settings) refers(names ...string) bool {
	return s[providersProperty] != "" &&
		slices.ContainsFunc(names, func(name string) bool { return reference.MatchString(s[name]) })
}

func (s settings) checkProviders(name, value string) error {
	for _, parts := range reference.FindAllStringSubmatch(value, -1) {
		if s[providersProperty] != "" && !provider.Has(s, parts[1]) {
			return fmt.Errorf("%s %w", name, provider.ErrUnknown)
		}
	}
	return nil
}

// resolver replaces the references of some settings. It never searches their values for more.
type resolver struct {
	of     settings
	bounds *Bounds
	// values are those that it has read.
	values []string
}

func (r *resolver) expand(text string) (string, error) {
	if len(r.values)+len(reference.FindAllStringIndex(text, referencesMax+1)) > referencesMax {
		return "", fmt.Errorf("there are more than %d references", referencesMax)
	}
	text, values, err := provider.Expand(text, r.of, r.bounds.source())
	r.values = append(r.values, values...)
	return text, err
}

// referencesMax limits the files that one login makes a node read.
const referencesMax = 32

// namesPlace reports whether an option of a login module is a path or an address. A node resolves
// no reference in one, since it would show the secret to a name server or in an error.
func namesPlace(option string) bool {
	return strings.HasSuffix(option, ".location") || strings.HasSuffix(option, ".uri") || option == "awsStsRegion"
}

// expandModule expands each option by itself, so that a password can have quotes.
func (r *resolver) expandModule(text string) (string, error) {
	module, err := parseModule(text)
	if err != nil && reference.FindString(text) == text {
		return r.expand(text)
	}
	for name, value := range module.Options {
		if err == nil && (r.bounds == nil || !namesPlace(name)) {
			module.Options[name], err = r.expand(value)
		}
	}
	return module.Text(), err
}

// resolve returns a copy of the settings in which some properties have their values.
func (r *resolver) resolve(names []string) (s settings, err error) {
	s = maps.Clone(r.of)
	for _, name := range names {
		switch {
		case !r.of.refers(name):
		case name == "sasl.jaas.config":
			s[name], err = r.expandModule(s[name])
		default:
			s[name], err = r.expand(s[name])
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return s, nil
}

// hide removes the values that were read from an error.
func (r *resolver) hide(err error) error {
	for _, value := range r.values {
		if err != nil && value != "" && strings.Contains(err.Error(), value) {
			err = hiddenError{strings.ReplaceAll(err.Error(), value, "[hidden]"), err}
		}
	}
	return err
}

type hiddenError struct {
	text  string
	cause error
}

func (e hiddenError) Error() string { return e.text }
func (e hiddenError) Unwrap() error { return e.cause }

// resolveExcept resolves the references of a file on this machine.
func (s settings) resolveExcept(later []string) (settings, error) {
	return (&resolver{of: s}).resolve(slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool {
		return !obeyed(name) || slices.Contains(later, name)
	}))
}
