package servers

import "testing"

// DebeziumPlugins returns a plugin.path with Debezium's sources and its JDBC sink.
func DebeziumPlugins(t *testing.T) string {
	t.Helper()
	return installed(t, "troupe-suites/debezium/plugins")
}
