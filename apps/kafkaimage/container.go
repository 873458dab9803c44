package kafkaimage

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// container is what a process finds around it.
type container struct {
	// root precedes every path. It is empty, except in tests.
	root string
	// env has the variables. The rules rewrite them into those that package node reads.
	env map[string]string
	// mounts are the writable mount points, without the root of the file system.
	mounts []string
}

func currentContainer() *container {
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it there are no mounts
	return newContainer("", os.Environ(), string(table))
}

func newContainer(root string, env []string, mountTable string) *container {
	c := &container{root: root, env: map[string]string{}}
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		c.env[name] = value
	}
	const pointField, optionsField = 4, 5
	for line := range strings.Lines(mountTable) {
		fields := strings.Fields(line)
		if len(fields) <= optionsField || !strings.HasPrefix(fields[optionsField], "rw") {
			continue
		}
		// The kernel writes a blank as \040.
		if point, err := strconv.Unquote(`"` + fields[pointField] + `"`); err == nil && point != "/" {
			c.mounts = append(c.mounts, point)
		}
	}
	return c
}

// environ returns the variables like os.Environ.
func (c *container) environ() (env []string) {
	for _, name := range slices.Sorted(maps.Keys(c.env)) {
		env = append(env, name+"="+c.env[name])
	}
	return env
}

// take removes variables, and returns the first value that is not empty.
func (c *container) take(names ...string) (value string) {
	for _, name := range slices.Backward(names) {
		if c.env[name] != "" {
			value = c.env[name]
		}
		delete(c.env, name)
	}
	return value
}

// setDefault sets a variable that is missing or empty.
func (c *container) setDefault(name, value string) {
	if c.env[name] == "" && value != "" {
		c.env[name] = value
	}
}

func (c *container) path(name string) string { return filepath.Join(c.root, name) }

func (c *container) exists(name string) bool {
	_, err := os.Stat(c.path(name))
	return err == nil
}

// firstFile returns the first of these paths that exists; empty if none does.
func (c *container) firstFile(names ...string) string {
	if i := slices.IndexFunc(names, c.exists); i >= 0 {
		return c.path(names[i])
	}
	return ""
}

// mountOf returns the mount point that holds a path; empty for the container's own file system.
func (c *container) mountOf(name string) string {
	for name = path.Clean(name); name != "/" && name != "."; name = path.Dir(name) {
		if slices.Contains(c.mounts, name) {
			return name
		}
	}
	return ""
}
