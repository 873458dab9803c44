package setting

import (
	"regexp"
	"strings"
)

// Hidden stands for a secret in messages and in the log.
const Hidden = "[hidden]"

var (
	// secretName matches names that the table does not have and that suggest a secret.
	secretName = regexp.MustCompile(`(?i)passw|secret|jaas|credential|user\.info|[._]key$|[._]token$`)
	// secretPart matches a secret within a value that is none itself: the user and the password of
	// a URL, or all that follows an option such as password=, as after a line that was continued by
	// mistake.
	secretPart = regexp.MustCompile(`(?is)://([^/\s,]+@)|(?:passw(?:or)?d|secret|[._]key|\buser_[\w.@-]+)\s*=(.+)`)
)

// configProvider matches a reference to a config provider, "${file:/etc/kafka/secrets:password}".
var configProvider = regexp.MustCompile(`\$\{[\w-]+:[^}]*\}`)

// HasReference reports whether a broker's setting takes its value from a config provider. In a
// setting without effect a reference is plain text, so the file that it names need not exist.
func HasReference(name, value string) bool {
	s, known := Lookup(OfBroker, name)
	return known && !s.NoEffect && configProvider.MatchString(value)
}

// Shown returns a setting's value as messages and the log may have it: without secrets.
func Shown(name, value string) string {
	s, known := Lookup(OfBroker, name)
	if known && s.Sensitive() || !known && secretName.MatchString(name) {
		return Hidden
	}
	return WithoutSecrets(value)
}

// WithoutSecrets returns a text without the passwords of URLs, and without anything after an option
// such as password=.
func WithoutSecrets(text string) string { return HideSecrets(text, text) }

// HideSecrets returns a message without the secrets that WithoutSecrets finds in a value.
func HideSecrets(message, value string) string {
	for _, found := range secretPart.FindAllStringSubmatch(value, -1) {
		if found[1] != "" {
			message = strings.ReplaceAll(message, found[1], Hidden+"@")
			continue
		}
		// A message may have the value with its quotes escaped, or only one element of it.
		option := strings.TrimSuffix(found[0], found[2])
		if before, _, ok := strings.Cut(message, option); ok {
			message = before + option + Hidden
		}
	}
	return message
}

// furtherWords matches what may follow a setting's name in the name of another.
var furtherWords = regexp.MustCompile(`^[a-z._-]*$`)

// RunsIntoSecret returns the beginning of an unknown name if the rest seems to be the secret of
// that setting, as in a line without its =.
func RunsIntoSecret(name, value string) (begin string, ok bool) {
	if _, known := Lookup(OfBroker, ParseListenerSetting(name).Base); known {
		return "", false
	}
	for _, s := range All(OfBroker) {
		before, rest, found := strings.Cut(name, s.Name)
		if found && s.Sensitive() && rest != "" && (value == "" || !furtherWords.MatchString(rest)) {
			return before + s.Name, true
		}
	}
	return "", false
}
