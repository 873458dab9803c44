package servers

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/freeport"
)

// Iceberg is Apache's REST catalog behind a proxy, with three readers and another writer. These
// bypass the proxy. They name a table as NAMESPACE.TABLE, or by the absolute path of its directory.
// All methods are safe for concurrent use.
type Iceberg struct {
	// URL is that of the proxy.
	URL string
	// Warehouse is a directory or s3://BUCKET/warehouse.
	Warehouse string

	t  *testing.T
	s3 *S3
	// address is the catalog's.
	address      string
	java, python *linePeer
	awaitCatalog func() error
	proxy        catalogProxy
}

// StartIceberg returns a catalog whose warehouse is in s3, or in a directory if that is nil. Java
// and Python start at their first use, and end with the test.
func StartIceberg(t *testing.T, s3 *S3) *Iceberg {
	t.Helper()
	tools := filepath.Dir(installed(t, "troupe-suites/iceberg/classes"))
	addresses, err := freeport.Find(1)
	must(t, err)
	i := &Iceberg{Warehouse: t.TempDir(), t: t, s3: s3, address: addresses[0]}
	if s3 != nil {
		i.Warehouse = "s3://" + s3.Bucket + "/warehouse"
	}
	properties, err := json.Marshal(i.properties())
	must(t, err)
	_, port, _ := strings.Cut(i.address, ":")
	i.java = newLinePeer(t, "java", append(smallJava(t.TempDir()),
		"-cp", tools+"/classes:"+tools+"/lib/*", "Peer", port, string(properties))...)
	i.python = newLinePeer(t, tools+"/venv/bin/python", tools+"/sources/read.py", string(properties))
	i.awaitCatalog = sync.OnceValue(func() error {
		_, err := i.java.call("ping", "")
		return err
	})
	i.URL = i.listen(i.serve)
	return i
}

func (i *Iceberg) listen(handler http.HandlerFunc) (url string) {
	server := httptest.NewServer(handler)
	i.t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

func (i *Iceberg) properties() map[string]string {
	if i.s3 == nil {
		return map[string]string{"warehouse": i.Warehouse}
	}
	return map[string]string{"warehouse": i.Warehouse, "s3.endpoint": i.s3.Endpoint, "s3.path-style-access": "true",
		"s3.access-key-id": i.s3.AccessKey, "s3.secret-access-key": i.s3.SecretKey, "client.region": "us-east-1"}
}

// Settings waits for the catalog, and returns those with which a connector reaches it and the
// bucket, as NAME=VALUE. The worker must allow a Warehouse that is a directory.
func (i *Iceberg) Settings() []string {
	must(i.t, i.awaitCatalog())
	all := []string{"iceberg.catalog.type=rest", "iceberg.catalog.uri=" + i.URL}
	for name, value := range i.properties() {
		all = append(all, "iceberg.catalog."+name+"="+value)
	}
	return all
}

// linePeer is a program that answers each line of JSON with another.
type linePeer struct {
	mu      sync.Mutex
	command *exec.Cmd
	input   io.Writer
	output  *bufio.Reader
	log     string
}

func newLinePeer(t *testing.T, program string, arguments ...string) *linePeer {
	dir := t.TempDir()
	c := exec.Command(program, arguments...)
	c.Env = []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8", "TZ=UTC",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_REGION=us-east-1"}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	log, err := os.Create(filepath.Join(dir, "log"))
	must(t, err)
	c.Stderr = log
	input, err := c.StdinPipe()
	must(t, err)
	output, err := c.StdoutPipe()
	must(t, err)
	p := &linePeer{command: c, input: input, output: bufio.NewReader(output), log: log.Name()}
	t.Cleanup(func() {
		output.Close() // it ends a call
		p.mu.Lock()
		defer p.mu.Unlock()
		if c.Process != nil {
			_ = c.Process.Kill() // it may have ended
			_ = c.Wait()         // the error is the signal
		}
		log.Close()
	})
	return p
}

func (p *linePeer) call(command, table string, arguments ...any) ([]json.RawMessage, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.command.Process == nil {
		if err := p.command.Start(); err != nil {
			return nil, err
		}
	}
	defer time.AfterFunc(5*time.Minute, func() { _ = p.command.Process.Kill() }).Stop()
	err := json.NewEncoder(p.input).Encode(map[string]any{"command": command, "table": table, "arguments": arguments})
	var line []byte
	if err == nil {
		line, err = p.output.ReadBytes('\n')
	}
	var response struct {
		Rows  []json.RawMessage
		Error string
	}
	if err := errors.Join(err, json.Unmarshal(line, &response)); err != nil {
		log, _ := os.ReadFile(p.log)
		return nil, fmt.Errorf("%s fails: %w\n%s%s", p.command.Path, err, line, log)
	}
	if response.Error != "" {
		return nil, fmt.Errorf("%s %s: %s", command, table, response.Error)
	}
	return response.Rows, nil
}
