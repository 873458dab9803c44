package node

import (
	"runtime/debug"
	"testing"
)

func TestOnlyATaggedModuleNamesItsOwnVersion(t *testing.T) {
	for recorded, want := range map[string]string{
		"":                                     development,
		"(devel)":                              development,
		"v0.0.0-20260101120000-0123456789ab":   development,
		"v0.2.1-0.20260101120000-0123456789ab": development,
		"v0.2.0+dirty":                         development,
		"v0.2.0":                               "v0.2.0",
		"v0.3.0-rc.1":                          "v0.3.0-rc.1",
	} {
		troupe := debug.Module{Path: module, Version: recorded}
		other := debug.Module{Path: "example.com/service", Version: "v7.0.0"}
		for _, info := range []*debug.BuildInfo{
			{Main: troupe, Deps: []*debug.Module{&other}},
			{Main: other, Deps: []*debug.Module{&troupe}},
		} {
			if got := moduleVersion(info); got != want {
				t.Errorf("%s with Troupe at %q has the version %q, want %q", info.Main.Path, recorded, got, want)
			}
		}
	}
}
