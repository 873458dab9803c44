package postgres

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestURLs(t *testing.T) {
	for name, value := range map[string]string{"PGHOST": "env", "PGPORT": "x", "PGPASSWORD": "env", "PGDATABASE": "env", "PGOPTIONS": "env",
		"PGSSLMODE": "require", "PGSSLROOTCERT": "absent"} {
		t.Setenv(name, value)
	}
	for url, want := range map[string]string{
		"jdbc:postgresql://db/shop?user=u&sslmode=disable":             "db:5432/shop u: tls=false others=0",
		"postgres://u:s%40cret@[::1]:7":                                "::1:7/ u:s@cret tls=true others=1",
		"postgresql://u@a:1,b:2/shop?ssl=true&stringtype=unspecified":  "a:1/shop u: tls=true others=1",
		"jdbc:postgresql://db/shop":                                    "url: a user is required",
		"jdbc:mysql://u:secret@db/shop":                                `url: only PostgreSQL is supported, not "mysql": ` + connect.AdviceJavaWorker,
		"jdbc:oracle:thin:u/secret@db:1521:x":                          `url: only PostgreSQL is supported, not "oracle"`,
		"postgres://u@db/shop?useSSL=false&useUnicode=true":            "db:5432/shop u: tls=true others=1",
		"postgres://u@db/shop?useSSL=true":                             `url: the parameter "useSSL" is not supported`,
		"postgres://u:secret/x@db/shop":                                "url: write jdbc:postgresql://",
		"postgres://u:secret@db:port/shop":                             "url: the port is no number",
		"postgres:///shop?user=u":                                      "url: a host's name",
		"postgres://u@db/shop?passfile=x":                              `url: the parameter "passfile" is not supported`,
		"postgres://u@db/shop?sslmode=verify-full&sslrootcert=/ca.pem": "url: /ca.pem is outside the directories",
	} {
		var s Server
		got := fmt.Sprint(s.SetURL(Value{"url", url}))
		if got == "<nil>" {
			c, err := s.Config()
			got = fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprintf("%s:%d/%s %s:%s tls=%t others=%d", c.Host, c.Port, c.Database, c.User, c.Password, c.TLSConfig != nil,
					len(c.Fallbacks)) + c.RuntimeParams["options"]
			}
		}
		if !strings.HasPrefix(got, want) || strings.Contains(got, "secret") || strings.Contains(got, "env") {
			t.Errorf("%s gives %q, want %q", url, got, want)
		}
	}
}

func TestDriverProperties(t *testing.T) {
	class := connect.JavaClass{Name: "java", Settings: jdbc.ConfluentSettings()}
	for _, c := range []struct{ parameters, property, want string }{
		{"", "verify-full", "verify-full"},
		{"?sslmode=verify-ca", "disable", "verify-ca"},
		{"?ssl=require", "", "require"},
		{"?ssl=true", "", "verify-full"},
		{"?ssl=true&sslfactory=" + nonValidatingFactory, "", "require"},
	} {
		config, _ := class.NewConfig([]connect.Setting{{Name: "connection.url"}},
			map[string]string{"connection.url": "jdbc:postgresql://db/shop" + c.parameters, "connection.sslmode": c.property})
		if s, err := ServerOf(&connect.Task{Config: config}); err != nil || s.SSLMode.Text != c.want {
			t.Errorf("%+v: got %#v, %v", c, s, err)
		}
	}
}

func TestOnlyOutagesAreUnavailable(t *testing.T) {
	for cause, want := range map[error]bool{io.EOF: true, &pgconn.PgError{Code: "57P03"}: true, &pgconn.PgError{Code: "53300"}: true,
		&pgconn.PgError{Code: "28P01"}: false, &pgconn.PgError{Code: "3D000"}: false, &tls.CertificateVerificationError{Err: io.EOF}: false} {
		if connect.IsUnavailable(new(Server).Blame(cause)) != want {
			t.Errorf("%v: want %t", cause, want)
		}
	}
}

// dialWithoutTLS reaches a server that refuses TLS on port 1. It answers nothing else.
func dialWithoutTLS(_ context.Context, _, address string) (net.Conn, error) {
	const sslRequestBytes = 8
	near, far := net.Pipe()
	go func() {
		if n, _ := far.Read(make([]byte, 1024)); n == sslRequestBytes && strings.HasSuffix(address, ":1") {
			far.Write([]byte("N"))
		}
		io.Copy(io.Discard, far)
	}()
	return near, nil
}

func TestATimeoutIsNotBlamedOnTLS(t *testing.T) {
	for _, c := range []struct{ mode, ports, blamed string }{
		{"prefer", "1", "host"}, {"allow", "1", "host"}, {"require", "1,2", "host"}, {"require", "1", "mode"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := Server{Host: Value{"host", "127.0.0.1,127.0.0.2"}, Port: Value{"port", c.ports},
				User: Value{"user", "dialer"}, SSLMode: Value{"mode", c.mode}}
			config, err := s.Config()
			if err != nil {
				t.Fatal(err)
			}
			config.DialFunc = dialWithoutTLS
			_, err = pgconn.ConnectConfig(t.Context(), &config.Config)
			err = s.Blame(err)
			if !strings.HasPrefix(err.Error(), c.blamed) || connect.IsUnavailable(err) != (c.blamed == "host") {
				t.Errorf("%+v gives %v", c, err)
			}
			time.Sleep(time.Minute) // pgx closes connections in the background
		})
	}
}

func TestVerification(t *testing.T) {
	peer := httptest.NewTLSServer(nil) // its certificate is for example.com
	defer peer.Close()
	dir := t.TempDir()
	authority := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: peer.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		mode, name, root string
		isTrusted        bool
	}{
		{"require", "other", "", true}, {"verify-ca", "other", authority, true}, {"verify-full", "other", authority, false},
		{"verify-full", "example.com", authority, true}, {"verify-full", "example.com", "", false},
	} {
		s := Server{SSLMode: Value{"mode", c.mode}, RootCert: Value{"root", c.root}, Directories: []string{dir}}
		configs, err := s.tlsConfigs(c.name)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := tls.Dial("tcp", peer.Listener.Addr().String(), configs[0])
		if err == nil {
			conn.Close()
		}
		if (err == nil) != c.isTrusted || err != nil && !strings.HasPrefix(s.Blame(err).Error(), "root: ") {
			t.Errorf("%+v gives %v", c, err)
		}
	}
}
