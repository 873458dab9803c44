package store

import (
	"cmp"
	"io/fs"
	"net/url"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// location is the place of a store in Azure or Google. Only the container is never empty.
type location struct {
	endpoint, account, container string
	// prefix is empty or ends in a slash.
	prefix string
}

// locate reads store.url and the settings of s, and notes there which of them store.url replaces.
// The URL has the form of the broker's, or is an endpoint as in Confluent's connectors.
func (s *sources) locate(c connect.Config, scheme string) (location, error) {
	l, err := parseLocation(trimmed(c, "store.url"), scheme)
	merge := func(value, setting *string) {
		switch given := trimmed(c, *setting); {
		case *value == "":
			*value = given
		case c.Has(*setting) && given != "" && given != *value:
			err = cmp.Or(err, connect.Invalid(*setting, "store.url names another one: remove one of the two"))
		default:
			*setting = "store.url"
		}
	}
	merge(&l.endpoint, &s.endpoint)
	merge(&l.account, &s.account)
	merge(&l.container, &s.container)
	switch {
	case err != nil:
	case l.container == "":
		err = connect.Invalid(s.container, "it is required, unless store.url is %s://NAME", scheme)
	case strings.Contains(l.container, "/"):
		err = connect.Invalid(s.container, "write only the name, without %s:// or a prefix", scheme)
	}
	return l, err
}

// parseLocation never repeats the text, which may have a key.
func parseLocation(text, scheme string) (location, error) {
	const accountOption = "storage_account="
	if text == "" || strings.HasPrefix(text, "https://") || strings.HasPrefix(text, "http://") {
		return location{endpoint: text}, nil
	}
	form := "gs://BUCKET/PREFIX"
	if scheme == "azblob" {
		form = "azblob://CONTAINER/PREFIX?" + accountOption + "ACCOUNT"
	}
	wrong := connect.Invalid("store.url", "write %s: credentials and the endpoint have their own settings", form)
	u, err := url.Parse(text)
	if err != nil || u.Scheme != scheme || u.Host == "" || u.User != nil || u.Fragment != "" {
		return location{}, wrong
	}
	account, hasAccount := strings.CutPrefix(u.RawQuery, accountOption)
	if u.RawQuery != "" && (!hasAccount || scheme != "azblob" || strings.Contains(account, "&")) {
		return location{}, wrong
	}
	l := location{account: account, container: u.Host, prefix: strings.TrimLeft(strings.Trim(u.Path, "/")+"/", "/")}
	isSpecial := strings.Contains(l.prefix, `\`) || strings.ContainsFunc(l.prefix, unicode.IsControl)
	if isSpecial || !fs.ValidPath(l.prefix+"a") {
		return l, connect.Invalid("store.url", "a name in its prefix is empty, only dots, or has a special character")
	}
	return l, nil
}

// oneOf returns the one of some settings that has a value, or "".
func oneOf(c connect.Config, settings ...string) (chosen string, err error) {
	for _, setting := range settings {
		switch {
		case trimmed(c, setting) == "":
		case chosen != "":
			return "", connect.Invalid(setting, "%s is set too: remove one of the two", chosen)
		default:
			chosen = setting
		}
	}
	return chosen, nil
}

// variables stand in for the environment of a client, which then sees nothing else of the worker's.
type variables map[string]string

func (v variables) get(name string) string { return v[name] }
