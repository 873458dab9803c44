//go:build integration

// Package connect tests "troupe connect" as processes, with real databases and a real S3 server.
package connect

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/transport/freeport"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func freeAddress(t *testing.T) string {
	addresses, err := freeport.Find(1)
	must(t, err)
	return addresses[0]
}

// process is a program that a test can kill and start again. A failed test shows its output.
type process struct {
	t       *testing.T
	command func() *exec.Cmd
	log     *os.File
	running *exec.Cmd
}

func startProcess(t *testing.T, command func() *exec.Cmd) *process {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	p := &process{t: t, command: command, log: log}
	t.Cleanup(func() {
		p.Kill()
		log.Close()
		if output := p.output(); t.Failed() {
			t.Logf("%s:\n%s", command().Args, output[max(0, len(output)-6000):])
		}
	})
	p.Start()
	return p
}

func (p *process) output() string {
	output, _ := os.ReadFile(p.log.Name())
	return string(output)
}

func (p *process) Start() {
	p.running = p.command()
	p.running.Stdout = p.log
	p.running.Stderr = p.log
	must(p.t, p.running.Start())
}

func (p *process) Kill() {
	if p.running != nil {
		_ = p.running.Process.Kill() // it may have ended
		_ = p.running.Wait()         // the error is the signal
		p.running = nil
	}
}

// workerProcess is a worker with a client of its REST API.
type workerProcess struct {
	*process
	rest *client.Client
}

// startWorker starts one that may use files in dir.
func startWorker(t *testing.T, brokers, dir string) workerProcess {
	address := freeAddress(t)
	p := startProcess(t, func() *exec.Cmd {
		return broker.Command(t, "connect", "worker", "--listen", address, "-b", brokers, "--allow-dir", dir)
	})
	return workerProcess{p, awaitREST(t, address)}
}

func awaitREST(t *testing.T, address string) *client.Client {
	rest, err := client.New(client.Options{URLs: []string{address}})
	must(t, err)
	t.Cleanup(rest.Close)
	for end := time.Now().Add(javaPatience); ; time.Sleep(5 * time.Millisecond) {
		if _, err := rest.Names(t.Context()); err == nil {
			return rest
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// put creates a connector from lists of NAME=VALUE.
func put(t *testing.T, rest *client.Client, name string, lists ...[]string) {
	t.Helper()
	settings := map[string]string{}
	for _, list := range lists {
		for _, setting := range list {
			name, value, _ := strings.Cut(setting, "=")
			settings[name] = value
		}
	}
	_, err := rest.Put(t.Context(), name, settings)
	// A Java worker refuses changes during a rebalance.
	for tries := 0; tries < 100 && client.HasStatus(err, http.StatusConflict); tries++ {
		time.Sleep(300 * time.Millisecond)
		_, err = rest.Put(t.Context(), name, settings)
	}
	must(t, err)
}

func captureSettings(p *servers.Postgres, prefix, table string) []string {
	return append(debeziumSettings(p, prefix), "slot.name="+prefix, "publication.name="+prefix, "table.include.list=public."+table)
}

func databaseSinkSettings(p *servers.Postgres, topic, table string) []string {
	return []string{"connector.class=PostgresSink", "connection.url=" + p.URL("postgres"), "topics=" + topic,
		"table.name.format=" + table}
}

// sql runs statements with psql, and returns their output without headings.
func sql(t *testing.T, p *servers.Postgres, statements string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	psql := p.Command(ctx, "psql", "-XAtq", "-v", "ON_ERROR_STOP=1")
	psql.Stdin = strings.NewReader(statements)
	out, err := psql.CombinedOutput()
	if err != nil {
		t.Fatalf("%.200s: %v\n%s", statements, err, out)
	}
	return strings.TrimSpace(string(out))
}
