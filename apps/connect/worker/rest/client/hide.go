package client

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
)

// Hide returns settings with "[hidden]" for their secrets, which Java's worker sends as they are.
// It knows them by their definitions, which may be nil, by their names, and in URLs.
func Hide(settings map[string]string, definitions []Definition) map[string]string {
	shown := (&plan.Catalog{}).Hide(settings)
	for name, value := range settings {
		isPassword := slices.ContainsFunc(definitions, func(d Definition) bool { return d.Name == name && d.Type == "PASSWORD" })
		isReference := strings.HasPrefix(value, "${") && strings.IndexByte(value, '}') == len(value)-1
		if value != "" && !isReference && (isPassword || soundsSecret(name)) {
			shown[name] = plan.Hidden
		}
	}
	return shown
}

// soundsSecret has the names that other vendors' connectors give their secrets.
func soundsSecret(name string) bool {
	name = strings.NewReplacer(".", "", "_", "", "-", "").Replace(strings.ToLower(name))
	return slices.ContainsFunc([]string{"apikey", "privatekey", "accountkey", "keyfile", "passphrase", "credentials", "authorization",
		"connectionstring", "httpheaders", "license"}, func(word string) bool { return strings.Contains(name, word) })
}
