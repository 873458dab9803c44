//go:build integration

package doctor

import (
	"bufio"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
)

// startSecured runs "troupe cluster up 3 --secure", and returns its directory and a node's address.
func startSecured(t *testing.T) (dir, address string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "cluster")
	c := broker.Command(t, "cluster", "up", "3", "--secure", "--port", "0", "--data", dir)
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Process.Signal(syscall.SIGTERM)
		c.Wait()
	})
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if _, rest, found := strings.Cut(lines.Text(), "kafka="); found {
			address = strings.Fields(rest)[0]
		}
		if strings.HasPrefix(lines.Text(), "ready") {
			return dir, address
		}
	}
	t.Fatal("the cluster has not started")
	return "", ""
}

func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	dir, address := startSecured(t)
	o := operator{t, []string{"-b", filepath.Join(dir, "client.properties")}}
	o.wantHealthy()

	authority := filepath.Join(dir, "security")
	operator{T: t}.run("cert", "create", "--nodes", "localhost", "--out", authority, "--renew", "--days", "3")
	found := o.await(admin.FindingCertificate).Findings[0]
	o.wantText(found, "warning", "expires in 3 days", "localhost.pem")
	o.paste(found)
	o.await()

	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("a long password"), 0o600); err != nil {
		t.Fatal(err)
	}
	anna := operator{t, []string{"-b", address, "--ca", filepath.Join(authority, "ca.pem"), "--user", "anna", "--password-file", password}}
	if out, code := anna.try("doctor"); code != 1 || !strings.Contains(out, "refused the login") {
		t.Errorf("for an unknown user doctor ended with %d: %s", code, out)
	}
	o.run("user", "add", "anna", "--new-password-file", password)
	out, code := anna.try("doctor")
	for began := time.Now(); code != 0 && time.Since(began) < patience; time.Sleep(100 * time.Millisecond) {
		out, code = anna.try("doctor") // the user has not reached every node
	}
	if code != 0 || !strings.Contains(out, "not checked: ") || !strings.Contains(out, "lacks a permission") {
		t.Errorf("without rights doctor printed %s", out)
	}
}
