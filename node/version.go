package node

import (
	"regexp"
	"runtime/debug"
)

const module = "github.com/troupe-broker/troupe"

// development is the version of a build between releases: the next release, with a suffix. A
// release raises it. .ci/release reads this line.
const development = "0.8.0-dev"

// version is set by .ci/release.
var version string

// untagged matches what Go records as the version of a module without a tag: nothing, "(devel)", or
// the time and hash of a commit. Uncommitted changes add "+dirty".
var untagged = regexp.MustCompile(`^$|^\(devel\)$|\d{14}-[0-9a-f]{12}|\+dirty$`)

// Version returns the version of the broker: that of the release, or the tag of the module with
// which the program was built. Any other build has the next release's version, ending in "-dev".
func Version() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return development
	}
	return moduleVersion(info)
}

func moduleVersion(info *debug.BuildInfo) string {
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path == module && !untagged.MatchString(m.Version) {
			return m.Version
		}
	}
	return development
}
