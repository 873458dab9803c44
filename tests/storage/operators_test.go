//go:build integration

package storage

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestTheFirstAdministratorRestoresWithoutALockout(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	dir := t.TempDir()
	store, password := filepath.Join(dir, "backups"), filepath.Join(dir, "password")
	must(t, os.WriteFile(password, []byte("first secret"), 0o600))
	start := func() string {
		return broker.Serve(t, map[string]string{"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
			"sasl.enabled.mechanisms": "SCRAM-SHA-512",
			"sasl.jaas.config":        `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="first secret";`})
	}
	run := func(node, user string, args ...string) string {
		t.Helper()
		out, err := broker.Command(t, append(args, "-b", node, "--user", user, "--password-file", password)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", args, err, out)
		}
		return string(out)
	}
	old, restored, users := start(), start(), []string{"ann", "admin"}
	for _, user := range users {
		run(old, "admin", "user", "add", user, "--new-password-file", password)
	}
	run(old, "admin", "topic", "create", "orders")
	run(old, "admin", "backup", "create", store)
	must(t, lacks(run(restored, "admin", "restore", store), "admin keeps the password"))
	for _, user := range users {
		must(t, lacks(run(restored, user, "topic", "list"), "orders"))
	}
}

func TestABalanceWaitsForANodeWithoutTheStore(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	c := startCluster(t, 3, nil, "remote.storage.url=file://"+t.TempDir())
	node := c.Node(3)
	node.Kill()
	at := slices.IndexFunc(node.Args, func(arg string) bool { return strings.HasPrefix(arg, "remote.storage.url=") })
	node.Args = slices.Delete(node.Args, at-1, at+1)
	node.Start()
	wait.NoError(t, patience, func() error {
		out, _ := c.troupe("cluster", "balance", "--dry-run")
		return lacks(out, "node 3 has no object store")
	})
}
