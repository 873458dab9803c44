package memory

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// cgroupMemoryLimit returns the smallest memory limit of the process's control groups and of those
// above them. files is the root directory. Without such a limit, or without control groups, it
// returns math.MaxInt64.
//
// Both versions are read. systemd sets MemoryMax= on the service's own group; container runtimes
// and Kubernetes set the limit of a group above it. A container does not see those groups, and only
// version 1 reports their limit.
func cgroupMemoryLimit(files fs.FS) int64 {
	least := int64(math.MaxInt64)
	groups, err := fs.ReadFile(files, "proc/self/cgroup")
	if err != nil {
		return least
	}
	mounts, err := fs.ReadFile(files, "proc/self/mountinfo")
	if err != nil {
		return least
	}
	for line := range strings.Lines(string(mounts)) {
		m, ok := parseCgroupMount(line)
		if !ok {
			continue
		}
		group, ok := cgroupPath(string(groups), m.controller)
		if !ok {
			continue
		}
		for at := m.below(group); ; at = path.Dir(at) {
			dir := path.Join(strings.TrimPrefix(m.mountPoint, "/"), at)
			for _, limit := range m.limitFiles {
				least = min(least, readLimit(files, path.Join(dir, limit.name), limit.key))
			}
			if at == "." {
				break
			}
		}
	}
	return least
}

// cgroupMount is a mounted hierarchy of control groups that limits memory.
type cgroupMount struct {
	// root is the group that is mounted, mountPoint is where.
	root, mountPoint string
	// controller is its name in /proc/self/cgroup; empty for version 2.
	controller string
	// limitFiles are the files in a group's directory that have its limits.
	limitFiles []limitFile
}

// limitFile has a limit in the line that begins with key.
type limitFile struct{ name, key string }

// parseCgroupMount parses a line of mountinfo: ID PARENT DEVICE ROOT MOUNTPOINT OPTIONS... - TYPE
// SOURCE OPTIONS.
func parseCgroupMount(line string) (m cgroupMount, ok bool) {
	mount, kind, _ := strings.Cut(line, " - ")
	where, what := strings.Fields(mount), strings.Fields(kind)
	if len(where) < 5 || len(what) < 3 {
		return m, false
	}
	m.root = where[3]
	m.mountPoint = where[4]
	switch {
	case what[0] == "cgroup2":
		m.limitFiles = []limitFile{{name: "memory.max"}, {name: "memory.high"}}
		return m, true
	case what[0] == "cgroup" && slices.Contains(strings.Split(what[2], ","), "memory"):
		m.controller = "memory"
		m.limitFiles = []limitFile{{name: "memory.limit_in_bytes"}, {"memory.stat", "hierarchical_memory_limit "}}
		return m, true
	}
	return m, false
}

// below returns the group's path below the mount point. A group outside of what is mounted is read
// at the mount point itself, which in a container is the container's own group.
func (m cgroupMount) below(group string) string {
	rest, inside := strings.CutPrefix(group, strings.TrimSuffix(m.root, "/"))
	rest = strings.Trim(path.Clean("/"+rest), "/")
	if !inside || rest == "" || strings.Contains(group, "..") {
		return "."
	}
	return rest
}

// cgroupPath returns the process's group of a controller from lines like "5:cpu,memory:/docker/ID".
// Version 2 has "0::/system.slice/x.service".
func cgroupPath(groups, controller string) (string, bool) {
	for line := range strings.Lines(groups) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) == 3 && slices.Contains(strings.Split(parts[1], ","), controller) {
			return parts[2], true
		}
	}
	return "", false
}

// readLimit reads a limit in bytes. "max", or a missing file, is no limit.
func readLimit(files fs.FS, name, key string) int64 {
	content, err := fs.ReadFile(files, name)
	if err != nil {
		return math.MaxInt64
	}
	for line := range strings.Lines(string(content)) {
		value, hasKey := strings.CutPrefix(line, key)
		if limit, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); hasKey && err == nil && limit > 0 {
			return limit
		}
	}
	return math.MaxInt64
}
