package console

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/console/config"
)

func TestEveryRouteHasARoleAndOthersAreRefused(t *testing.T) {
	for path, kind := range Routes() {
		if (permit{role: config.Administrator}).Allows(path) == (kind == Session) || (permit{}).Allows(path) {
			t.Errorf("%s needs a role in leastRoles", path)
		}
	}
	for path := range leastRoles() {
		if _, exists := Routes()[path]; !exists {
			t.Errorf("%s is no route", path)
		}
	}
}

func TestSingleSignOnLeadsOnlyToTheConsole(t *testing.T) {
	for given, want := range map[string]string{"/clusters/a/topic?name=b": "/clusters/a/topic?name=b", "/clusters/a/logout": "/clusters/a/",
		"//example.com": "/", "https://example.com/": "/", "/clusters/../topics": "/topics", "": "/", "/?a=" + strings.Repeat("a", 5000): "/"} {
		if got := shortAddress(portalAddress(given)); got != want {
			t.Errorf("%.50q leads to %q", given, got)
		}
	}
}
