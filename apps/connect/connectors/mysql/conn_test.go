//go:build integration

package mysql

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/charset"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// rig is a server with TLS. Its directory has server.pem and client.pem, each with a key.
type rig struct {
	*servers.MySQL
	dir string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (r rig) connect(t *testing.T, address string) (*Conn, error) {
	s := &Server{Directories: connect.Directories{r.dir}}
	address = strings.NewReplacer("HOST", r.Address(), "PORT", r.Port, "DIR", r.dir).Replace(address)
	must(t, s.SetURL(Value{"url", "jdbc:mysql://" + address}))
	c, err := s.Connect(t.Context())
	t.Cleanup(c.Close)
	return c, err
}

func TestConnections(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"server", "client"} {
		template := x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
		template.Subject.CommonName = name
		public, private := testcert.PEM(t, testcert.Sign(t, template))
		must(t, os.WriteFile(filepath.Join(dir, name+".pem"), append(public, private...), 0o600))
	}
	flags := []string{"--ssl-cert=" + dir + "/server.pem", "--ssl-key=" + dir + "/server.pem",
		"--ssl-ca=" + dir + "/client.pem"}
	for name, server := range map[string]*servers.MySQL{
		"MySQL": servers.StartMySQL(t, flags...), "MariaDB": servers.StartMariaDB(t, flags...)} {
		r := rig{server, dir}
		t.Run(name+"/TLS modes", r.testTLS)
		t.Run(name+"/authentication", r.testAuthentication)
		t.Run(name+"/queries", r.testQueries)
		t.Run(name+"/timeouts", r.testTimeouts)
		t.Run(name+"/character sets", r.testCharsets)
		t.Run(name+"/outages", r.testOutages)
	}
}

func (r rig) testTLS(t *testing.T) {
	r.Connect(t, "").Run("CREATE USER certified REQUIRE X509")
	for address, want := range map[string]string{
		"root@HOST":                  "=TLSv1.3",
		"root@HOST?sslMode=DISABLED": "=;",
		"root@HOST?sslMode=REQUIRED&tlsVersions=TLSv1.2":                         "=TLSv1.2",
		"root@HOST?sslMode=VERIFY_CA":                                            "needs a trust store",
		"root@HOST?sslMode=VERIFY_IDENTITY":                                      "not trusted",
		"root@HOST?trustStore=DIR/client.pem":                                    "not trusted",
		"root@HOST?trustStore=DIR/../server.pem":                                 "--allow-dir",
		"root@HOST?sslMode=verify-full&serverSslCert=DIR/server.pem":             "=TLS",
		"root@localhost:PORT?sslMode=verify-full&serverSslCert=DIR/server.pem":   "not trusted",
		"root@localhost:PORT?sslMode=VERIFY_CA&trustStore=file://DIR/server.pem": "=TLS",
		"certified@HOST": "Access denied",
		"certified@HOST?clientCertificateKeyStoreUrl=file:DIR/client.pem": "=TLS",
	} {
		c, err := r.connect(t, address)
		got := fmt.Sprint(err)
		if err == nil {
			row, err := c.QueryRow(t.Context(), "SHOW STATUS LIKE 'Ssl_version'")
			must(t, err)
			got = "=" + row.Text(1) + ";"
		}
		if !strings.Contains(got, want) || connect.IsUnavailable(err) {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}

func (r rig) testAuthentication(t *testing.T) {
	const password = "longer-than-the-twenty-bytes-of-a-salt-é"
	root := r.Connect(t, "")
	plugins, clause := []string{"caching_sha2_password", "sha256_password"}, " BY '"+password+"'"
	if r.IsMariaDB {
		plugins, clause = []string{"mysql_native_password", "ed25519"}, " USING PASSWORD('"+password+"')"
		root.Run("INSTALL SONAME 'auth_ed25519'")
	}
	for _, plugin := range plugins {
		for _, mode := range []string{"disabled", "required"} {
			user := plugin + mode
			root.Run("CREATE USER " + user + " IDENTIFIED WITH " + plugin + clause)
			for _, given := range []string{password, password, "wrong"} {
				_, err := r.connect(t, user+":"+given+"@HOST?sslMode="+mode)
				if (err == nil) != (given == password) || connect.IsUnavailable(err) {
					t.Errorf("%s with %s: %v", user, given, err)
				}
			}
		}
	}
}

func (r rig) testQueries(t *testing.T) {
	c, err := r.connect(t, "root@HOST/new`db?createDatabaseIfNotExist=true&sessionVariables=sql_mode='ANSI';@a=7")
	must(t, err)
	if c.Version.IsMariaDB != r.IsMariaDB || !c.Version.AtLeast(8, 0, 0) {
		t.Errorf("%+v", c.Version)
	}
	table := Quote("new`db", "a`; ?\\")
	must(t, c.ExecAll(t.Context(), "CREATE TABLE "+table+
		" (a MEDIUMINT, b BIGINT UNSIGNED, c FLOAT, d DATETIME(6), e TIME(1), f BLOB, g TEXT, h INT)"))
	_, err = c.Exec(t.Context(), "INSERT INTO "+table+" VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
		-5, uint64(1<<63), 1234567.9, "2024-02-29 01:02:03.5", "-838:00:01.5", []byte{255}, "", nil)
	must(t, err)
	if _, err := c.Query(t.Context(), "SELECT 1; SELECT 2"); Code(err) != CodeSyntax || c.IsClosed() {
		t.Errorf("two statements: %v", err)
	}
	row, err := c.QueryRow(t.Context(), "SELECT * FROM "+table+" WHERE @a = ?", 7)
	want := "[{-5 true} {9223372036854775808 true} {1.2345679e+06 true} {2024-02-29 01:02:03.500000 true} " +
		"{-838:00:01.500000 true} {\xff true} { true} { false}]"
	if fmt.Sprint(row) != want {
		t.Errorf("%v, %v", row, err)
	}
}

// testCharsets compares each character of the Basic Multilingual Plane with the server's
// conversion.
func (r rig) testCharsets(t *testing.T) {
	c, err := r.connect(t, "root@HOST")
	must(t, err)
	var all strings.Builder
	for character := rune('!'); character < 0xfffd; character++ {
		if character < 0xd800 || character > 0xf8ff { // neither surrogates nor private use
			all.WriteString(string(character) + "\n")
		}
	}
	_, err = c.Exec(t.Context(), "SET @all = ?", all.String())
	must(t, err)
	names, err := c.Query(t.Context(), "SHOW CHARACTER SET")
	must(t, err)
	for _, row := range names {
		name := row.Text(0)
		decode, err := charset.Decoder(name)
		if err != nil {
			if !strings.Contains("armscii8 dec8 geostd8 hp8 keybcs2 macce swe7", name) {
				t.Error(err)
			}
			continue
		}
		row, err := c.QueryRow(t.Context(), "SELECT CAST(s AS BINARY), CONVERT(s USING utf8mb4) FROM "+
			"(SELECT CONVERT(@all USING "+name+") s) t")
		must(t, err)
		if got, _ := decode(row.Text(0)); got == row.Text(1) {
			continue
		}
		var wrong []string
		refused := 0
		want := strings.Split(row.Text(1), "\n")
		for i, raw := range strings.Split(row.Text(0), "\n") {
			if got, err := decode(raw); err != nil {
				refused++
			} else if got != want[i] {
				wrong = append(wrong, fmt.Sprintf("%x:%+q/%+q", raw, want[i], got))
			}
		}
		vendorCodes := map[string]int{"big5": 249, "eucjpms": 93, "gb18030": 1}
		if wrong != nil || refused > vendorCodes[name] {
			t.Errorf("%s: %d characters are refused, and these differ: %.900s", name, refused, strings.Join(wrong, " "))
		}
	}
}

func (r rig) testOutages(t *testing.T) {
	c, err := r.connect(t, "root@HOST")
	must(t, err)
	c.socket.patience = 50 * time.Millisecond
	must(t, c.ExecAll(t.Context(), "DO SLEEP(0.3)")) // slow, but alive
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := c.Query(ctx, "SELECT SLEEP(100)"); !errors.Is(err, context.DeadlineExceeded) || !c.IsClosed() {
		t.Errorf("after the context's end: %v", err)
	}
	c, err = r.connect(t, "root@HOST")
	must(t, err)
	r.Kill()
	if _, err := c.Exec(t.Context(), "DO 1"); !connect.IsUnavailable(err) {
		t.Errorf("after the server's end: %v", err)
	}
}

// testTimeouts shows that the URL's timeouts count, and the server's do not.
func (r rig) testTimeouts(t *testing.T) {
	limit := "max_execution_time"
	if r.IsMariaDB {
		limit = "max_statement_time"
	}
	root := r.Connect(t, "")
	root.Run("SET GLOBAL " + limit + " = 700, GLOBAL wait_timeout = 50")
	defer root.Run("SET GLOBAL " + limit + " = DEFAULT, GLOBAL wait_timeout = DEFAULT")
	for parameters, want := range map[string]string{"": "0 28800",
		"?sessionVariables=" + limit + "=900,wait_timeout=70": "900 70"} {
		c, err := r.connect(t, "root@HOST/"+parameters)
		must(t, err)
		row, err := c.QueryRow(t.Context(), "SELECT concat(round(@@"+limit+"), ' ', @@wait_timeout)")
		if err != nil || row.Text(0) != want {
			t.Errorf("with %q the timeouts are %q instead of %q: %v", parameters, row.Text(0), want, err)
		}
	}
}
