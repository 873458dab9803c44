package servers

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// Python returns the path of an interpreter that has pyarrow, Django and kafka-connect-py.
func Python(t *testing.T) string {
	t.Helper()
	return installed(t, "troupe-suites/connect-python/venv/bin/python")
}

// ConfluentPython returns the path of an interpreter that has confluent-kafka with its serializers.
func ConfluentPython(t *testing.T) string {
	t.Helper()
	return installed(t, "troupe-suites/registry-python-2.16.2/venv/bin/python")
}

// installed returns the path of a program in the user's cache.
func installed(t *testing.T, program string) string {
	t.Helper()
	path := filepath.Join(cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache")), program)
	_, err := os.Stat(path)
	broker.Need(t, err != nil, "run .ci/install, which installs "+program)
	return path
}
