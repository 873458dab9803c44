package main

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// A single node can have a second listener, with TLS and SCRAM, on the port after its first. So one
// warm Kafka serves the scenarios with and without them.
const (
	keyStoreFile, authorityFile = "node.pem", "ca.pem"
	mechanism                   = "SCRAM-SHA-512"
)

// writeCertificate writes a self-signed certificate for 127.0.0.1, with and without its key.
func writeCertificate(dir string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "load"}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	signed, signErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	store := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), certificate...)
	return errors.Join(signErr, keyErr, os.WriteFile(filepath.Join(dir, keyStoreFile), store, 0o600),
		os.WriteFile(filepath.Join(dir, authorityFile), certificate, 0o600))
}

func (p *peer) isKafka() bool { return strings.HasPrefix(p.name, "kafka") }

// withSecureListener adds the second listener to the command that starts Kafka or Troupe.
func (p *peer) withSecureListener(start []string) []string {
	second := fmt.Sprintf(",CLIENTS://127.0.0.1:%d", p.port+1)
	settings := []string{"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SASL_SSL",
		"sasl.enabled.mechanisms=" + mechanism, "ssl.keystore.type=PEM",
		"ssl.keystore.location=" + filepath.Join(p.data, keyStoreFile)}
	if !p.isKafka() {
		set := "TROUPE_SET=" + os.Getenv("TROUPE_SET") + " " + strings.Join(settings, " ")
		return append([]string{"env", "TROUPE_LISTENERS=" + second, set}, start...)
	}
	controller := cmp.Or(os.Getenv("CONTROLLER_PORT"), fmt.Sprint(p.port+10_000))
	listeners := fmt.Sprintf("PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%s%s", p.port, controller, second)
	settings = append(settings, "listeners="+listeners, "advertised.listeners="+listeners,
		"listener.name.clients.scram-sha-512.sasl.jaas.config="+
			"org.apache.kafka.common.security.scram.ScramLoginModule required;")
	start = slices.Clone(start)
	for _, setting := range settings {
		start = append(start, "--set", setting)
	}
	return start
}

// addUser creates a user at the first listener, and returns librdkafka's settings for the second.
func addUser(ctx context.Context, o *options) ([]string, error) {
	const user, password = "load", "a-password-of-the-benchmark"
	first, err := netip.ParseAddrPort(o.bootstrap)
	if err != nil || o.library != "librdkafka" {
		return nil, errors.New("--secure needs librdkafka, and the IP address and port of a single node")
	}
	admin, err := kadm.NewOptClient(base(o)...)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	altered, err := admin.AlterUserSCRAMs(ctx, nil,
		[]kadm.UpsertSCRAM{{User: user, Password: password, Mechanism: kadm.ScramSha512, Iterations: 4096}})
	if err := errors.Join(err, altered.Error()); err != nil {
		return nil, fmt.Errorf("adding a user: %w", err)
	}
	return []string{"bootstrap.servers", netip.AddrPortFrom(first.Addr(), first.Port()+1).String(),
		"security.protocol", "SASL_SSL", "ssl.ca.location", o.authority,
		"sasl.mechanism", mechanism, "sasl.username", user, "sasl.password", password}, nil
}
