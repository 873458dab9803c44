package broker

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// KafkaTools returns the directory of Kafka's command-line tools, which the test needs. It is
// TROUPE_KAFKA_TOOLS, or else the newest version that the client suites have installed.
func KafkaTools(t *testing.T) string {
	t.Helper()
	_, err := exec.LookPath("java")
	Need(t, err != nil, "java is missing: install JDK 25")
	bin := findKafkaTools()
	Need(t, bin == "", "Kafka's tools are missing: run java-tools of the client suites once, which installs them in ~/.cache/troupe-suites")
	return bin
}

func findKafkaTools() string {
	if bin := os.Getenv("TROUPE_KAFKA_TOOLS"); bin != "" {
		return bin
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	complete, _ := filepath.Glob(filepath.Join(cache, "troupe-suites", "kafka-tools-*", "ok"))
	if len(complete) == 0 {
		return ""
	}
	return filepath.Join(filepath.Dir(complete[len(complete)-1]), "bin")
}
