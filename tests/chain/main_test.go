//go:build integration

// Package chain tests exactly-once semantics with real processes. An application reads a topic,
// writes the records to another topic and commits both in one transaction. Meanwhile brokers and
// instances of the application are killed with kill -9 at random. At the end the output must have
// every record of the input once. The test stops only processes that it started. The script run
// repeats it for minutes.
package chain

import (
	"os"
	"strings"
	"testing"
)

// roleVariable is set in processes of the application, which are the test binary itself. Its value
// is the name of the instance.
const roleVariable = "CHAIN_APPLICATION"

func TestMain(m *testing.M) {
	if name := os.Getenv(roleVariable); name != "" {
		os.Exit(application(name, strings.Split(os.Getenv("CHAIN_BOOTSTRAP"), ",")))
	}
	m.Run()
}
