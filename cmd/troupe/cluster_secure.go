package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// administrator is the user that cluster up --secure creates.
const administrator = "admin"

// securedCluster has the files of a cluster with --secure. Its directory keeps the authority and
// the administrator's password. The other files are written at each start.
type securedCluster struct {
	dir string
	// server has the settings of every node.
	server string
	// client is for the administrator's programs.
	client string
}

func newSecuredCluster(data string) *securedCluster {
	dir := filepath.Join(data, "security")
	return &securedCluster{dir: dir, server: filepath.Join(dir, "server.properties"), client: filepath.Join(data, "client.properties")}
}

// exists reports whether the cluster has run with --secure.
func (s *securedCluster) exists() bool {
	_, err := os.Stat(s.dir)
	return err == nil
}

// prepare creates what is missing, and writes the settings of the nodes and of clients.
func (s *securedCluster) prepare(ctx context.Context, addresses, registries []string) error {
	certificate, err := s.certificate(ctx, time.Now())
	if err != nil {
		return err
	}
	password, err := s.password()
	if err != nil {
		return err
	}
	ca := filepath.ToSlash(filepath.Join(s.dir, authorityFile)) // a backslash would be an escape
	certificate = filepath.ToSlash(certificate)
	user := fmt.Sprintf(`org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`, administrator, password)
	server := []string{
		"sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256", "sasl.jaas.config=" + user,
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + certificate, "ssl.truststore.type=PEM", "ssl.truststore.location=" + ca,
		"authorizer.class.name=acl", "super.users=User:" + administrator,
		"cluster.tls.certificate=" + certificate, "cluster.tls.key=" + certificate, "cluster.tls.authority=" + ca,
	}
	client := []string{
		"bootstrap.servers=" + strings.Join(addresses, ","), "security.protocol=SASL_SSL",
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + ca, "sasl.mechanism=SCRAM-SHA-512", "sasl.jaas.config=" + user,
	}
	if registries != nil {
		client = append(client, "schema.registry.url=https://"+strings.Join(registries, ",https://"),
			"basic.auth.credentials.source=USER_INFO", "basic.auth.user.info="+administrator+":"+password,
			"schema.registry.ssl.truststore.type=PEM", "schema.registry.ssl.truststore.location="+ca)
	}
	return errors.Join(writeLines(s.server, server), writeLines(s.client, client))
}

func writeLines(path string, lines []string) error {
	return writeSecret(path, []byte(strings.Join(lines, "\n")+"\n"), true)
}

// certificate returns the file with the certificate of all nodes. It is renewed at a start when
// less than half of its time is left.
func (s *securedCluster) certificate(ctx context.Context, now time.Time) (string, error) {
	f := certFlags{nodes: []string{"localhost"}, out: s.dir, days: 730}
	rows, err := f.create(ctx, now)
	if err == nil && rows[0].Until.Sub(now) < 365*24*time.Hour {
		f.renew = true
		rows, err = f.create(ctx, now)
	}
	if err != nil {
		return "", err
	}
	return rows[0].File, nil
}

// password returns the administrator's password, which is random.
func (s *securedCluster) password() (string, error) {
	path := filepath.Join(s.dir, administrator+".password")
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		password := rand.Text()
		return password, writeSecret(path, []byte(password+"\n"), false)
	}
	return strings.TrimSpace(string(content)), err
}
