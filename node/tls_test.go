package node

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/mesh"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// certificates returns the settings with a self-signed certificate for 127.0.0.1.
func certificates(t *testing.T) []string {
	t.Helper()
	return certify(t, t.TempDir(), time.Hour)
}

// certify writes such a certificate into a directory. It is valid for the given time.
func certify(t *testing.T, dir string, valid time.Duration) []string {
	t.Helper()
	certificate, key := testcert.PEM(t, testcert.Sign(t, x509.Certificate{NotAfter: time.Now().Add(valid), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign}))
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	file := write("certificate.pem", certificate)
	return []string{tlsCertificate + "=" + file, tlsKey + "=" + write("key.pem", key), tlsAuthority + "=" + file}
}

func TestNodesFoundAClusterOverTLS(t *testing.T) {
	r, secure := newTrio(t), certificates(t)
	with := func(set ...string) []string { return append(set, secure...) }
	nodes, failed := r.start(map[int][]string{1: with("bootstrap.expect=2"), 2: with("bootstrap.expect=2", "cluster.join="+r.mesh[1])})
	defer r.stop(nodes)
	for i, err := range failed {
		if err != nil {
			t.Fatalf("node %d: %v", i, err)
		}
	}
	imageOf(t, nodes[1], 2)
	imageOf(t, nodes[2], 2)
	families, err := nodes[1].registry().Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		if strings.HasPrefix(f.GetName(), "troupe_mesh_") && f.Metric[0].Gauge != nil {
			values[f.GetName()] = f.Metric[0].Gauge.GetValue()
		}
	}
	if ends := float64(mesh.CertificateExpiry(nodes[1].config.Cluster.TLS.Config()).Unix()); values["troupe_mesh_peers"] != 1 || values["troupe_mesh_certificate_expiry_timestamp_seconds"] != ends {
		t.Errorf("the metrics show %v, with one other node and a certificate that ends at %v", values, ends)
	}
}

// TestNodesTakeRenewedCertificates checks that a running node uses renewed files if they are valid.
func TestNodesTakeRenewedCertificates(t *testing.T) {
	r, dir := newTrio(t), t.TempDir()
	secure := certify(t, dir, time.Hour)
	with := func(set ...string) []string { return append(set, secure...) }
	nodes, failed := r.start(map[int][]string{1: with("bootstrap.expect=1")})
	if failed[1] != nil {
		t.Fatal(failed)
	}
	defer r.stop(nodes)
	log := &strings.Builder{}
	// Checks the files in addition to the running node.
	n := &Node{config: nodes[1].config, log: slog.New(slog.NewTextHandler(log, nil))}
	own, expiry := n.config.Cluster.TLS, mesh.CertificateExpiry(n.config.Cluster.TLS.Config())
	key, _ := os.ReadFile(filepath.Join(dir, "key.pem"))
	whole, _ := os.ReadFile(filepath.Join(dir, "certificate.pem"))
	other := t.TempDir()
	certify(t, other, 2*time.Hour)
	another, _ := os.ReadFile(filepath.Join(other, "certificate.pem"))
	ended := t.TempDir()
	certify(t, ended, -time.Minute)
	renewed := &renewable{credentials: own, name: "between nodes"}
	old, _ := os.ReadFile(filepath.Join(ended, "certificate.pem"))
	oldKey, _ := os.ReadFile(filepath.Join(ended, "key.pem"))
	for name, files := range map[string][2][]byte{
		"half": {whole[:len(whole)/2], key}, "one and a half": {append(slices.Clip(whole), another[:99]...), key}, "empty": {nil, key},
		"of another key": {another, key}, "ended": {old, oldKey},
	} {
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "certificate.pem"), files[0], 0o600), os.WriteFile(filepath.Join(dir, "key.pem"), files[1], 0o600)); err != nil {
			t.Fatal(err)
		}
		log.Reset()
		for i := range time.Duration(3) {
			n.renewOnce(renewed, time.Now().Add(i*renewInterval))
		}
		if lines := strings.Count(log.String(), "\n"); lines != 1 || mesh.CertificateExpiry(own.Config()) != expiry {
			t.Errorf("a file that is %s is logged %d times, and the certificate ends at %v: %s", name, lines, mesh.CertificateExpiry(own.Config()), log)
		}
	}
	certify(t, dir, 3*time.Hour)
	n.renewOnce(renewed, time.Now())
	if renewed.problem != "" || !mesh.CertificateExpiry(own.Config()).After(expiry.Add(time.Hour)) {
		t.Fatalf("it ends at %v: %s", mesh.CertificateExpiry(own.Config()), renewed.problem)
	}
	more, failed := r.start(map[int][]string{2: with("cluster.join=" + r.mesh[1])})
	if failed[2] != nil {
		t.Fatal(failed)
	}
	defer r.stop(more)
	imageOf(t, nodes[1], 2)
}

func TestTLSBetweenNodesIsAllOrNothing(t *testing.T) {
	good := certificates(t)
	rotten := filepath.Join(t.TempDir(), "rotten.pem")
	if err := os.WriteFile(rotten, []byte("no certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, set := range map[string][]string{
		"cluster.tls.key is not set": {good[0], good[2]},
		"there is no certificate in": {good[0], good[1], tlsAuthority + "=" + rotten},
		"name PEM files of a cert":   {tlsCertificate + "=" + rotten, good[1], good[2]},
		"no such file":               {good[0], good[1], tlsAuthority + "=" + rotten + "-gone"},
	} {
		_, err := Load(Sources{Set: append(set, "cluster.listen=127.0.0.1:0")})
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "cluster.tls.") {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
}

// TestCheckRefusesWhatOtherNodesWould also covers starts and renewals, which share the check.
func TestCheckRefusesWhatOtherNodesWould(t *testing.T) {
	loopback := []net.IP{net.IPv4(127, 0, 0, 1)}
	other, _ := testcert.PEM(t, testcert.Sign(t, x509.Certificate{}))
	for want, template := range map[string]x509.Certificate{
		"":                       {IPAddresses: loopback},
		"add its CA":             {IPAddresses: loopback},
		"has expired":            {IPAddresses: loopback, NotAfter: time.Now().Add(-time.Minute)},
		"both server and client": {IPAddresses: loopback, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}},
		"issue it for 127.0.0.1": {DNSNames: []string{"localhost"}},
	} {
		own, key := testcert.PEM(t, testcert.Sign(t, template))
		trusted := own
		if want == "add its CA" {
			trusted = other
		}
		lines := []string{"cluster.listen=127.0.0.1:6222", tlsCertificate + "=" + inFile(t, "own", string(own)),
			tlsKey + "=" + inFile(t, "key", string(key)), tlsAuthority + "=" + inFile(t, "ca", string(trusted))}
		findings := must[[]Finding](t)(CheckFile(inFile(t, "server.properties", strings.Join(lines, "\n"))))
		wrong := slices.DeleteFunc(findings, func(f Finding) bool { return f.Status != Wrong })
		if want == "" && len(wrong) == 0 {
			continue
		}
		if want == "" || len(wrong) != 1 || wrong[0].Setting != tlsCertificate ||
			!strings.Contains(wrong[0].Note, want) {
			t.Errorf("got %+v, want %q", wrong, want)
		}
	}
}

func TestClientsAreBlamedOnlyOnARecentChange(t *testing.T) {
	var r clientRefusals
	now := time.Now()
	isReportedAfter := func(pause time.Duration) bool {
		r.add(now, &net.TCPAddr{}, errors.New("bad certificate"))
		return r.describe(now.Add(pause)) != ""
	}
	if r.filesChanged(now, false); isReportedAfter(0) {
		t.Error("a failure counts after a plain renewal")
	}
	if r.filesChanged(now, true); !isReportedAfter(0) || isReportedAfter(2*refusalMemory) {
		t.Error("a failure after a new CA must count while it is recent")
	}
	now = now.Add(2 * refusalsAfterChange)
	if isReportedAfter(0) {
		t.Error("a failure counts long after the change")
	}
}

func TestANodeWithoutTLSIsNamed(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			conn.Write([]byte("TROUPE 1 ABC\n"))
			conn.Close()
		}
	}()
	c, err := Load(Sources{Set: append(certificates(t), "cluster.listen=127.0.0.1:0")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := dialPeer(l.Addr().String(), c.Cluster.TLS); err == nil || !strings.Contains(err.Error(), "give all nodes certificates") {
		t.Errorf("got %v", err)
	}
}
