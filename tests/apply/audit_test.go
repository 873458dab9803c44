//go:build integration

package apply

import (
	"os"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

func TestUnchangedPasswordsCauseNoFailedLogin(t *testing.T) {
	t.Parallel()
	b := broker.New(t, t.TempDir(), "--set", "sasl.enabled.mechanisms=SCRAM-SHA-512", "--set",
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="`+
			secret+`";`)
	b.Args = append(b.Args, "--listeners", "SASL_PLAINTEXT://"+b.Addr)
	b.Start()
	for _, want := range []string{"1 created", unchanged} {
		apply := broker.Command(t, "apply", "-f", "-", "-b", b.Addr, "--user", "admin")
		apply.Env = append(apply.Env, "SECRET="+secret, "TROUPE_PASSWORD="+secret)
		apply.Stdin = strings.NewReader("users: [{name: ci, password: {env: SECRET}}]")
		if out, err := apply.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("got %v: %s\nwant %q", err, out, want)
		}
	}
	b.Signal(os.Interrupt)
	b.Wait()
	if log := b.Log(); strings.Contains(log, "login failed") || strings.Contains(log, "connection refused") {
		t.Errorf("the audit log has a warning: %s", log)
	}
}
