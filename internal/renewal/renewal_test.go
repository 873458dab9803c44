package renewal_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/transport/testcert"
)

func TestFilesKeepTheLastGoodValue(t *testing.T) {
	var logged bytes.Buffer
	content, now := "good", time.Now()
	validFrom := now.Add(time.Minute)
	f := renewal.Files[string]{Log: slog.New(slog.NewTextHandler(&logged, nil)),
		Read: func() ([][]byte, error) { return [][]byte{[]byte(content)}, nil },
		Parse: func(contents [][]byte, now time.Time) (*string, error) {
			if string(contents[0]) == "early" && now.Before(validFrom) {
				return nil, errors.New("not valid yet")
			}
			return new(string(contents[0])), nil
		}}
	first, _ := f.Refresh(now)
	content = "early"
	for i := range time.Duration(3) {
		if value, err := f.Refresh(now.Add(i * time.Second)); value != first || err == nil {
			t.Errorf("a refused file gives %q, %v", *value, err)
		}
	}
	if lines := strings.Count(logged.String(), "\n"); lines != 1 {
		t.Errorf("the problem is logged %d times", lines)
	}
	content = "good"
	if value, err := f.Refresh(now); value != first || err != nil {
		t.Errorf("the old file gives %q, %v", *value, err)
	}
	content = "early"
	f.Refresh(now)
	if value, err := f.Refresh(validFrom); *value != "early" || err != nil {
		t.Errorf("a file that has become valid gives %q, %v", *value, err)
	}
}

// issue writes a certificate that is its own authority, and its key.
func issue(t *testing.T, path string, valid time.Duration) *x509.Certificate {
	own := testcert.Sign(t, x509.Certificate{NotAfter: time.Now().Add(valid),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	certificate, key := testcert.PEM(t, own)
	if err := os.WriteFile(path, append(certificate, key...), 0o600); err != nil {
		t.Fatal(err)
	}
	return own.Leaf
}

func TestPortAndClientsFollowTheirFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "both.pem")
	first := issue(t, path, time.Hour)
	port, portErr := renewal.Port{Certificate: path, Authorities: path}.Config()
	config, err := ssl.Client(map[string]string{"ssl.truststore.location": path, "ssl.keystore.location": path})
	if err := errors.Join(portErr, err); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Listener = tls.NewListener(server.Listener, port)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Start()
	defer server.Close()
	transports := []http.RoundTripper{ssl.Transport(config), ssl.Renewing(&http.Transport{TLSClientConfig: config})}
	wantServed := func(want *x509.Certificate) {
		t.Helper()
		for _, transport := range transports {
			response, err := (&http.Client{Transport: transport}).Get("https://" + server.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if got := response.TLS.PeerCertificates[0]; !got.Equal(want) {
				t.Errorf("%T gets the certificate that ends at %v, not at %v", transport, got.NotAfter, want.NotAfter)
			}
		}
	}
	wantServed(first)
	wantServed(issue(t, path, 2*time.Hour))
}

func TestMetricsReportFilesThatAStartWouldRefuse(t *testing.T) {
	path := filepath.Join(t.TempDir(), "port.pem")
	first := issue(t, path, time.Hour)
	port, err := renewal.Port{Certificate: path}.Config()
	if err != nil {
		t.Fatal(err)
	}
	issue(t, path, -time.Minute)
	var metrics strings.Builder
	renewal.WriteMetrics(&metrics)
	expiry := fmt.Sprintf(`%s{role="presented",sha256="%s",source="port.pem"} %d`, renewal.ExpiryMetric,
		renewal.Fingerprint(first), first.NotAfter.Unix())
	if got := metrics.String(); !strings.Contains(got, expiry) || strings.Contains(got, `{kind="files"} 0`) {
		t.Errorf("got %s\nwant %s, and a problem", got, expiry)
	}
	if served, err := port.GetConfigForClient(nil); err != nil || !served.Certificates[0].Leaf.Equal(first) {
		t.Errorf("an expired certificate has replaced the valid one: %v", err)
	}
	_, err = renewal.Port{Certificate: path}.Config()
	if err == nil || !strings.Contains(err.Error(), "has expired") {
		t.Errorf("a start with it: %v", err)
	}
}
