package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Hidden stands for a secret wherever settings are shown.
const Hidden = "[hidden]"

// Secrets is where a worker lets settings take values from.
type Secrets struct {
	Directories connect.Directories
	// Variables has patterns for the names of environment variables, such as "CONNECT_*".
	Variables []string
}

// reference matches ${env:NAME}, ${file:PATH}, ${file:PATH:KEY} and ${directory:PATH:FILE}.
var reference = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\$\{(env|file|directory|dir):([^}]*)\}`) })

// passwordsInValue match a password in a URL's login, and in a query or a connection string. It is
// the second of three groups.
var passwordsInValue = sync.OnceValue(func() []*regexp.Regexp {
	return []*regexp.Regexp{
		// Drivers accept a URL with an @ in the user, and with blanks or semicolons in the password.
		regexp.MustCompile(`^(\s*[\w:]+://[^/:?]*:)([^/?]*)(@[^@/]*(?:/|$))`),
		regexp.MustCompile(`(?i)([?&](?:amp;)?\s*\w*password=)([^&]+)()`),
		regexp.MustCompile(`(://[^/:@\s]*:)([^\s/]*)(@)`),
		regexp.MustCompile(`(?i)((?:password[123]?|secret|token|api[_-]?key|signature|[?&]sig|[?&]key)=)('[^']*'|[^&;\s]+)()`)}
})

// resolve replaces the references in settings, and returns the values that they stand for.
func (s Secrets) resolve(settings map[string]string) (values map[string]string, secrets []string, err error) {
	values = map[string]string{}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		values[name] = reference().ReplaceAllStringFunc(settings[name], func(found string) string {
			parts := reference().FindStringSubmatch(found)
			secret, err := s.lookUp(parts[1], parts[2])
			if err != nil {
				errs = append(errs, connect.Invalid(name, "%s: %v", found, err))
			}
			secrets = append(secrets, secret)
			return secret
		})
	}
	return values, secrets, errors.Join(errs...)
}

func (s Secrets) lookUp(provider, place string) (string, error) {
	if provider == "env" {
		return s.variable(strings.TrimPrefix(place, ":"))
	}
	file, key, hasKey := strings.Cut(place, ":")
	if provider != "file" {
		file, hasKey = filepath.Join(file, key), false
	}
	content, err := s.Directories.ReadFile(file)
	if err != nil || !hasKey {
		return strings.TrimRight(strings.TrimPrefix(string(content), "\ufeff"), "\r\n"), err
	}
	all, err := properties.Parse(content)
	for _, p := range slices.Backward(all) {
		if p.Name == key {
			return p.Value, nil
		}
	}
	return "", cmp.Or(err, fmt.Errorf("the file has no property %s", key))
}

func (s Secrets) variable(name string) (string, error) {
	allows := func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	}
	if !slices.ContainsFunc(s.Variables, allows) {
		return "", errors.New("the worker does not allow this variable: start it with --allow-env")
	}
	value, isSet := os.LookupEnv(name)
	if !isSet {
		return "", errors.New("the variable is not set")
	}
	return value, nil
}

// foreignReference matches one to a provider that does not exist here, such as ${vault:PATH:KEY}.
var foreignReference = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\$\{ *[A-Za-z][\w.-]* *:`) })

// unexpanded matches what a shell or a template would have replaced.
var unexpanded = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\$\{|\{\{.*\}\}|(^|[ :])(\$\(.*\)|\$[A-Z_][A-Z0-9_]*|%[A-Z_][A-Z0-9_]*%)$`)
})

// LooksLikeReference reports whether a secret was meant to be replaced by another. As it stands, it
// would let in everybody who can read it.
func LooksLikeReference(secret string) bool { return unexpanded().MatchString(secret) }

// checkReferences refuses those that would stay in the settings as they are.
func checkReferences(definitions []connect.Setting, settings map[string]string) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if s := connect.FindSetting(definitions, name); s != nil && s.IsIgnored {
			continue
		}
		rest := reference().ReplaceAllString(settings[name], "")
		if foreignReference().MatchString(rest) || isSecret(definitions, name) && LooksLikeReference(rest) {
			errs = append(errs, connect.Invalid(name, "it has a reference that the worker cannot resolve: write ${env:NAME}, "+
				"${file:PATH:KEY} or ${directory:PATH:FILE}, which also give a value that really looks so"))
		}
	}
	return errors.Join(errs...)
}

// isSecret reports whether a setting is a secret, by its definition or else by its name.
func isSecret(definitions []connect.Setting, name string) bool {
	if s := connect.FindSetting(definitions, name); s != nil {
		if s.Kind == connect.Password || !strings.HasSuffix(s.Name, "*") && !s.IsIgnored && s.Refusal == "" {
			return s.Kind == connect.Password
		}
	}
	words := []string{"password", "secret", "token", "user.info", "jaas.config", "keystore.key", "license",
		"account.key", "connection.string", "connectionstring", "credentials.json", "credentials.config"}
	return strings.HasSuffix(name, ".credential") ||
		slices.ContainsFunc(words, func(word string) bool { return strings.Contains(strings.ToLower(name), word) })
}

// Hide returns settings as they may be shown. References to files and variables stay.
func (c *Catalog) Hide(settings map[string]string) map[string]string {
	shown := map[string]string{}
	c.eachSecret(settings, func(name, hidden string, _ []string) { shown[name] = hidden })
	return shown
}

// Unhide returns settings in which those that are sent back as Hide shows them have their stored
// values again.
func (c *Catalog) Unhide(settings, stored map[string]string) (map[string]string, error) {
	shown, all := c.Hide(stored), maps.Clone(settings)
	var problems Problems
	for name, value := range settings {
		switch {
		case !strings.Contains(value, Hidden):
		case value == shown[name]:
			all[name] = stored[name]
		default:
			problems.add("", connect.Invalid(name, "it has %s in the place of a secret: write the secret, or a reference to it", Hidden))
		}
	}
	if len(problems) > 0 {
		return nil, problems
	}
	return all, nil
}

// literalSecrets returns the secrets that are written out in settings.
func (c *Catalog) literalSecrets(settings map[string]string) (all []string) {
	c.eachSecret(settings, func(_, _ string, secrets []string) { all = append(all, secrets...) })
	return all
}

// eachSecret calls visit for each setting, with the value to show and the secrets that it lacks.
func (c *Catalog) eachSecret(settings map[string]string, visit func(name, hidden string, secrets []string)) {
	var definitions []connect.Setting
	if connector, err := c.Connector(settings["connector.class"]); err == nil {
		definitions = Settings(connector)
		for _, java := range connector.Java {
			definitions = append(definitions, java.Settings...)
		}
	}
	isLiteral := func(value string) bool { return reference().ReplaceAllString(value, "") != "" }
	for name, value := range settings {
		if isSecret(definitions, name) && isLiteral(value) {
			visit(name, Hidden, []string{value})
			continue
		}
		var secrets []string
		for _, password := range passwordsInValue() {
			value = password.ReplaceAllStringFunc(value, func(found string) string {
				parts := password.FindStringSubmatch(found)
				if !isLiteral(parts[2]) || parts[2] == Hidden {
					return found
				}
				secrets = append(secrets, parts[2])
				return parts[1] + Hidden + parts[3]
			})
		}
		visit(name, value, secrets)
	}
}

// redactor returns a function that hides secrets in a text. A very short one stays, since its
// letters would be replaced in every word.
func redactor(secrets []string) func(string) string {
	const lengthMin = 4
	for _, secret := range secrets { // as messages quote it
		inJSON, _ := json.Marshal(secret) // a string cannot fail
		for _, quoted := range []string{strconv.Quote(secret), string(inJSON), `"` + url.QueryEscape(secret) + `"`} {
			if inner := quoted[1 : len(quoted)-1]; inner != secret && len(secret) >= lengthMin {
				secrets = append(secrets, inner)
			}
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, secret := range secrets {
		if len(secret) >= lengthMin {
			pairs = append(pairs, secret, Hidden)
		}
	}
	return strings.NewReplacer(pairs...).Replace
}
