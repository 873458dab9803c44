package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/properties"
)

// providersProperty lists the config providers of a file. As in Kafka, a text such as ${env:NAME}
// is a reference only in a file that has it.
const providersProperty = "config.providers"

// reference matches ${PROVIDER:PATH:KEY} and ${PROVIDER:KEY}.
var reference = regexp.MustCompile(`\$\{([^}:]*):([^}]*)\}`)

// provider returns the value for the text after a provider's name.
type provider func(b *Bounds, target string) (string, error)

// providers are by Java's class, and by the usual name for files that leave the class out.
var providers = map[string]provider{
	"FileConfigProvider": fromFile, "file": fromFile,
	"DirectoryConfigProvider": fromDirectory, "directory": fromDirectory, "dir": fromDirectory,
	"EnvVarConfigProvider": (*Bounds).variable, "env": (*Bounds).variable,
}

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

// declaresProvider reports whether a property lists providers, or names the class of one.
func declaresProvider(name string) bool {
	rest, ok := strings.CutPrefix(name, providersProperty)
	return ok && (rest == "" || strings.HasSuffix(rest, ".class"))
}

// refers reports whether one of some properties has a reference.
func (s settings) refers(names ...string) bool {
	return s[providersProperty] != "" &&
		slices.ContainsFunc(names, func(name string) bool { return reference.MatchString(s[name]) })
}

// provider returns nil unless the settings declare one that this client has.
func (s settings) provider(name string) provider {
	if !slices.Contains(strings.Fields(strings.ReplaceAll(s[providersProperty], ",", " ")), name) {
		return nil
	}
	class := cmp.Or(s[providersProperty+"."+name+".class"], name)
	return providers[class[strings.LastIndex(class, ".")+1:]]
}

// errNoProvider names no provider, since the text can be part of a password.
var errNoProvider = errors.New("comes from a config provider that is missing in config.providers, " +
	"or is not Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider")

func (s settings) checkProviders(name, value string) error {
	for _, parts := range reference.FindAllStringSubmatch(value, -1) {
		if s[providersProperty] != "" && s.provider(parts[1]) == nil {
			return fmt.Errorf("%s %w", name, errNoProvider)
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
	var failure error
	text = reference.ReplaceAllStringFunc(text, func(whole string) string {
		parts := reference.FindStringSubmatch(whole)
		read := r.of.provider(parts[1])
		if read == nil {
			failure = fmt.Errorf("it %w", errNoProvider)
		}
		if failure != nil {
			return ""
		}
		if len(r.values) == referencesMax {
			failure = fmt.Errorf("there are more than %d references", referencesMax)
			return ""
		}
		value, err := read(r.bounds, parts[2])
		if err != nil {
			failure = fmt.Errorf("%s: %w", whole, err)
		}
		r.values = append(r.values, value)
		return value
	})
	return text, failure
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

// cutKey splits PATH:KEY. A path can begin with a drive of Windows.
func cutKey(target string) (path, key string, hasKey bool) {
	drive := filepath.VolumeName(target)
	path, key, hasKey = strings.Cut(target[len(drive):], ":")
	return drive + path, key, hasKey
}

// fromFile returns a property of a file. Without a key it returns the whole file, as connectors do.
func fromFile(b *Bounds, target string) (string, error) {
	path, key, hasKey := cutKey(target)
	content, err := b.text(path)
	if err != nil || !hasKey {
		return content, err
	}
	all, err := properties.Parse([]byte(content))
	if err != nil {
		return "", err
	}
	for _, p := range slices.Backward(all) {
		if p.Name == key {
			return p.Value, nil
		}
	}
	return "", errors.New("the file has no such property")
}

func fromDirectory(b *Bounds, target string) (string, error) {
	path, file, _ := cutKey(target)
	return b.text(filepath.Join(path, file))
}
