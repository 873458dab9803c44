// Package health finds the health check that fits the program in a container, since one image runs
// nodes, workers and consoles.
package health

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// WorkerPath is the health route of a worker. It needs a login if the API has any.
const WorkerPath = "/health"

// Check is the HTTP request that shows whether a program works.
type Check struct {
	// Address is HOST:PORT, and empty for a node whose command line does not have it.
	Address string
	Path    string
	HasTLS  bool
	// IsNode is set if variables can name the address and the protocol.
	IsNode bool
}

// Find returns the check for the first server in proc, which is a container's /proc. It reports
// false if there is none, as in a container that runs a backup.
func Find(proc fs.FS) (Check, bool) {
	files, _ := fs.Glob(proc, "[0-9]*/cmdline") // the pattern is valid
	slices.SortStableFunc(files, func(a, b string) int { return len(a) - len(b) })
	for _, file := range files {
		line, _ := fs.ReadFile(proc, file) // the process may have ended
		if check, ok := checkOf(strings.Split(string(line), "\x00")); ok {
			return check, true
		}
	}
	return Check{}, false
}

func checkOf(args []string) (Check, bool) {
	runs := func(command ...string) bool {
		return path.Base(args[0]) == "troupe" && len(args) > len(command) && slices.Equal(args[1:1+len(command)], command)
	}
	switch {
	case runs("server"):
		return Check{Address: flagValue(args, "--http"), Path: "/readyz", IsNode: true}, true
	case runs("connect", "worker"):
		return Check{cmp.Or(flagValue(args, "--listen"), "localhost:8083"), WorkerPath, flagValue(args, "--rest-cert") != "", false}, true
	case runs("console"):
		return Check{cmp.Or(flagValue(args, "--listen"), "localhost:9645"), "/healthz", flagValue(args, "--https-cert") != "", false}, true
	}
	return Check{}, false
}

// flagValue returns the last value of a flag.
func flagValue(args []string, flag string) (value string) {
	for i, arg := range args {
		if rest, ok := strings.CutPrefix(arg, flag+"="); ok {
			value = rest
		} else if arg == flag && i+1 < len(args) {
			value = args[i+1]
		}
	}
	return value
}
