package jdbc

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Choose returns the dialect of a URL for a "source" or "sink". With an error it returns the first,
// so that the other settings can be checked.
func Choose[D any](role, url string, all []D, describe func(D) (name string, schemes []string)) (D, error) {
	rest, isJDBC := strings.CutPrefix(strings.ToLower(strings.TrimSpace(url)), "jdbc:")
	scheme, _, _ := strings.Cut(rest, ":")
	var names, forms []string
	for _, d := range all {
		name, schemes := describe(d)
		if slices.Contains(schemes, scheme) {
			return d, nil
		}
		names = append(names, name)
		forms = append(forms, "jdbc:"+schemes[0]+"://HOST:PORT/DATABASE")
	}
	if isJDBC {
		return all[0], connect.Invalid("connection.url", "the %s supports %s, not %.20q: %s",
			role, strings.Join(names, ", "), scheme, connect.AdviceJavaWorker)
	}
	return all[0], connect.Invalid("connection.url", "write %s", strings.Join(forms, " or "))
}

// WithProperties adds connection.NAME for those of a driver's properties that the settings lack.
// A name that ends in Password is that of a secret.
func WithProperties(settings []connect.Setting, names []string) []connect.Setting {
	for _, name := range names {
		s := connect.Setting{Name: "connection." + name, Doc: "The same as this parameter in connection.url."}
		if strings.HasSuffix(name, "Password") {
			s.Kind = connect.Password
		}
		if !slices.ContainsFunc(settings, func(known connect.Setting) bool { return known.Name == s.Name }) {
			settings = append(settings, s)
		}
	}
	return settings
}
