//go:build integration

package capture

import (
	"crypto/x509"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// testTLS captures as a user whom the server accepts only with TLS and a certificate.
func testTLS(r *rig) {
	t := r.T
	dir := r.value("current_setting('data_directory')")
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		r.must(os.WriteFile(path, content, 0o600))
		if os.Geteuid() == 0 {
			r.must(exec.Command("chown", "nobody", path).Run())
		}
		return path
	}
	sign := func(name string, template x509.Certificate) (certificate, key string) {
		template.Subject.CommonName = name
		public, private := testcert.PEM(t, testcert.Sign(t, template))
		return write(name+".crt", public), write(name+".key", private)
	}
	authority, _ := sign("server", x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	certificate, key := sign("reader", x509.Certificate{})
	write("pg_hba.conf", []byte("hostssl all reader 127.0.0.1/32 cert\nhost all postgres 127.0.0.1/32 trust\n"))
	r.exec("CREATE USER reader SUPERUSER; CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1)", "ALTER SYSTEM SET ssl = on",
		"ALTER SYSTEM SET ssl_ca_file = 'reader.crt'")
	r.server.Kill()
	r.server.Start()
	r.db = r.server.Connect(t, "tls")

	r.directories = connect.Directories{dir}
	r.start("database.user=reader", "database.sslmode=verify-full", "database.sslrootcert="+authority, "database.sslcert="+certificate,
		"database.sslkey="+key)
	r.expect(r.drain(), "a r {id:1} null {id:1}")
	r.exec("INSERT INTO a VALUES (2)")
	r.expect(r.drain(), "a c {id:2} null {id:2}")
	for _, mode := range []string{"require", "verify-ca", "verify-full"} {
		r.must(check(t.Context(), r.task("database.sslmode="+mode)))
		r.contains(check(t.Context(), r.task("database.sslmode="+mode, "database.sslrootcert="+certificate)), "unknown authority")
	}
	r.contains(check(t.Context(), r.task("database.sslmode=disable")), "no encryption")
}
