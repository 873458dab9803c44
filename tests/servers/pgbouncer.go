package servers

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// StartPgBouncer starts a pooler for all databases of the server, and returns its HOST:PORT. It
// trusts the user postgres, and ends with the test. settings are NAME=VALUE.
func (p *Postgres) StartPgBouncer(t *testing.T, settings ...string) string {
	t.Helper()
	home := installed(t, "troupe-peers/pgbouncer")
	addresses, err := freeport.Find(1)
	must(t, err)
	_, port, _ := net.SplitHostPort(addresses[0])
	users, config := filepath.Join(p.dir, "pool-users-"+port), filepath.Join(p.dir, "pool-"+port+".ini")
	must(t, os.WriteFile(users, []byte(`"postgres" ""`+"\n"), 0o644))
	must(t, os.WriteFile(config, fmt.Appendf(nil, "[databases]\n* = host=127.0.0.1 port=%s\n[pgbouncer]\n"+
		"listen_addr=127.0.0.1\nlisten_port=%s\nunix_socket_dir=\nauth_type=trust\nauth_file=%s\n%s\n",
		p.Port, port, users, strings.Join(settings, "\n")), 0o644))
	c := exec.Command(home+"/usr/sbin/pgbouncer", config)
	if os.Geteuid() == 0 { // it refuses to run as root
		c.Args = append(c.Args, "-u", "nobody")
	}
	c.Env = []string{"LD_LIBRARY_PATH=" + home + "/libraries"}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, c.Start())
	t.Cleanup(func() {
		_ = c.Process.Kill() // it may have ended
		_ = c.Wait()
	})
	wait.For(t, time.Minute, "the pooler's start", func() error {
		conn, err := net.Dial("tcp", addresses[0])
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return addresses[0]
}
