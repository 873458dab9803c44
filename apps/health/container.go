// Package health finds the health check that fits the program in a container, since one image runs
// nodes, workers and consoles.
package health

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"math"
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
	// IsStarting is set if the program has run for less than startPeriod.
	IsStarting bool
}

// startPeriod is how long a program may take to get ready, in seconds.
const startPeriod = 300

// Find returns the check for the first server in proc, which is a container's /proc. It reports
// false if there is none, as in a container that runs a backup.
func Find(proc fs.FS) (Check, bool) {
	files, _ := fs.Glob(proc, "[0-9]*/cmdline") // the pattern is valid
	slices.SortStableFunc(files, func(a, b string) int { return len(a) - len(b) })
	for _, file := range files {
		line, _ := fs.ReadFile(proc, file) // the process may have ended
		if check, ok := checkOf(strings.Split(string(line), "\x00")); ok {
			check.IsStarting = secondsRunning(proc, path.Dir(file)) < startPeriod
			return check, true
		}
	}
	return Check{}, false
}

// secondsRunning returns the age of a process; infinity if it is not known.
func secondsRunning(proc fs.FS, pid string) float64 {
	// The start is the twentieth field after the name, which can have blanks.
	const startField, ticksPerSecond = 19, 100
	uptime, _ := fs.ReadFile(proc, "uptime")
	stat, _ := fs.ReadFile(proc, pid+"/stat")
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= startField {
		return math.Inf(1)
	}
	var now, start float64
	if _, err := fmt.Sscan(fields[startField]+" "+string(uptime), &start, &now); err != nil {
		return math.Inf(1)
	}
	return now - start/ticksPerSecond
}

func checkOf(args []string) (Check, bool) {
	runs := func(command ...string) bool {
		return path.Base(args[0]) == "troupe" && len(args) > len(command) && slices.Equal(args[1:1+len(command)], command)
	}
	switch {
	case runs("server"), runs("kafka-image", "launch"), runs("kafka-image", "kafka-server-start"):
		return Check{Address: flagValue(args, "--http"), Path: "/readyz", IsNode: true}, true
	case runs("connect", "worker"):
		return Check{Address: cmp.Or(flagValue(args, "--listen"), "localhost:8083"), Path: WorkerPath,
			HasTLS: flagValue(args, "--rest-cert") != ""}, true
	case runs("console"):
		return Check{Address: cmp.Or(flagValue(args, "--listen"), "localhost:9645"), Path: "/healthz",
			HasTLS: flagValue(args, "--https-cert") != ""}, true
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
