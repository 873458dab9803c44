package servers

import (
	"os"
	"path/filepath"
	"testing"
)

// IcebergPlugins returns a plugin.path with Apache's Iceberg sink.
func IcebergPlugins(t *testing.T) string {
	t.Helper()
	path := filepath.Join(installed(t, "troupe-suites/iceberg"), "plugins")
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("run .ci/iceberg-tools sink: %v", err)
	}
	return path
}
