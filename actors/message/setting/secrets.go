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
	// userInfo matches the user and the password in a URL.
	userInfo = regexp.MustCompile(`://[^/\s]*@`)
	// secretOption matches the start of a secret that has ended up in another setting's value, as
	// after a line that was continued by mistake.
	secretOption = regexp.MustCompile(`(?i)(passw(or)?d|secret|secret\.key|user_[\w.@-]+)\s*=`)
)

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
func WithoutSecrets(text string) string {
	if at := secretOption.FindStringIndex(text); at != nil {
		text = text[:at[1]] + Hidden
	}
	if strings.Contains(text, "@") {
		text = userInfo.ReplaceAllString(text, "://"+Hidden+"@")
	}
	return text
}
