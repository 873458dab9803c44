package tableaddress

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

var errUnsupported = errors.New("is not supported")

// urlParts are the parts of a URL after its scheme. Only user and password are decoded.
type urlParts struct{ user, password, hosts, path, query string }

// splitURL also accepts a password with a raw @, /, ? or #. The query begins at the first question
// mark that follows a host and leaves no stray @.
func splitURL(rest string) (urlParts, error) {
	const host = `(?:[\pL\w.-]+|\[[\w:.%-]+\])(?::\d{1,5})?`
	head := regexp.MustCompile(`(?s)^(?:([^:?]*)(?::(.*))?@)?(` + host + `(?:,` + host + `)*)?(/[^@?#;=]*)?$`)
	secret := regexp.MustCompile(`(?i)[?&;][\w.-]*(password|credential|token|user)=`)
	for i, c := range rest + "?" {
		if c != '?' {
			continue
		}
		query := rest[min(i+1, len(rest)):]
		if secret.MatchString(rest[:i]) {
			break // the rest of that secret must not become the host
		}
		if m := head.FindStringSubmatch(rest[:i]); m != nil && !hasStrayAt(query) {
			return urlParts{unescape(m[1]), unescape(m[2]), m[3], m[4], query}, nil
		}
	}
	return urlParts{}, errForm
}

func hasStrayAt(query string) bool {
	allowed := regexp.MustCompile(`(?i)^[\w.;-]*(user|name|password|credential|token|key|cert|ca|warehouse)=`)
	for pair := range strings.SplitSeq(query, "&") {
		if strings.Contains(pair, "@") && !allowed.MatchString(pair) {
			return true
		}
	}
	return false
}

// unescape leaves plus signs, and a text whose percent signs are no escapes.
func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// readQuery passes each parameter to set. An error names no parameter after a secret, since the
// name may be the rest of that secret.
func (a *Address) readQuery(query string, set func(name, value string) error) error {
	for i, pair := range strings.Split(strings.ReplaceAll(query, "&amp;", "&"), "&") {
		name, value, hasValue := strings.Cut(pair, "=")
		if !hasValue {
			value = "true"
		}
		if pair == "" || value == "" {
			continue
		}
		if err := set(name, unescape(value)); err != nil && len(a.secrets) > 0 {
			return fmt.Errorf("parameter number %d %w (write %%26 for & in a password)", i+1, err)
		} else if err != nil {
			return fmt.Errorf("the parameter %.40q %w", name, err)
		}
	}
	return nil
}
