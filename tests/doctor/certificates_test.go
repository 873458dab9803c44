//go:build integration

package doctor

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/keystore"
	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// rotation is a cluster with mTLS for nodes and clients. The doctor uses a plain listener.
type rotation struct {
	operator
	// dir has the manual's folder "certificates", and the file ops.properties of a client.
	dir   string
	nodes []*broker.Broker
	// folders has the certificates of each node.
	folders []string
}

// startRotation starts three nodes. With isApart, each has a copy of the certificates.
func startRotation(t *testing.T, isApart bool) *rotation {
	r := &rotation{operator: operator{T: t}, dir: t.TempDir()}
	r.shell("troupe cert create --nodes localhost --client ops")
	ports, err := freeport.Find(6)
	r.must(err)
	mesh, encrypted := ports[:3], ports[3:]
	for i := range 3 {
		folder := "certificates"
		if isApart {
			folder = "node" + strconv.Itoa(i+1)
			r.shell("cp -r certificates " + folder)
		}
		own, authority := r.path(folder, "localhost.pem"), r.path(folder, "ca.pem")
		b := broker.New(t, t.TempDir(), "--node-id", strconv.Itoa(i+1), "--cluster", mesh[i], "--join", mesh[(i+1)%3],
			"--bootstrap-expect", "3")
		b.Args = append(b.Args, "--listeners", "PLAINTEXT://"+b.Addr+",SSL://"+encrypted[i])
		for _, s := range []string{"cluster.secret=" + broker.Secret, "journal.file.bytes=1048576", "journal.files=2",
			"cluster.tls.certificate=" + own, "cluster.tls.key=" + own, "cluster.tls.authority=" + authority,
			"ssl.keystore.location=" + own, "ssl.truststore.location=" + authority, "ssl.client.auth=required"} {
			b.Args = append(b.Args, "--set", s)
		}
		b.Begin()
		r.nodes = append(r.nodes, b)
		r.folders = append(r.folders, folder)
	}
	for _, b := range r.nodes {
		b.AwaitReady()
	}
	r.flags = []string{"-b", r.nodes[1].Addr + "," + r.nodes[2].Addr}
	r.must(os.WriteFile(r.path("ops.properties"), fmt.Appendf(nil,
		"bootstrap.servers=%s\nsecurity.protocol=SSL\nssl.truststore.location=%s\nssl.keystore.location=%s\n",
		strings.Join(encrypted, ","), r.path("certificates", "ca.pem"), r.path("certificates", "ops.pem")), 0o600))
	r.await()
	return r
}

func (r *rotation) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rotation) path(names ...string) string { return filepath.Join(r.dir, filepath.Join(names...)) }

func (r *rotation) shell(script string) {
	r.Helper()
	troupe := broker.Command(r.T)
	c := exec.Command("bash", "-ec", script)
	c.Dir = r.dir
	c.Env = append(troupe.Env, "PATH="+filepath.Dir(troupe.Path)+":"+os.Getenv("PATH"))
	if out, err := c.CombinedOutput(); err != nil {
		r.Fatalf("%s: %v: %s", script, err, out)
	}
}

func scrape(url string) (string, error) {
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := (&http.Client{Transport: transport}).Get(url + "/metrics")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// awaitLoaded waits until the expiry metrics of all nodes match their files.
func (r *rotation) awaitLoaded() {
	r.Helper()
	series := regexp.MustCompile(renewal.ExpiryMetric + `\{role="(\w+)",sha256="(\w+)",source="(\w+)"\} (\S+)`)
	for i, b := range r.nodes {
		var want []string
		for role, file := range map[string]string{renewal.Presented: "localhost.pem", renewal.Trusted: "ca.pem"} {
			content, err := os.ReadFile(r.path(r.folders[i], file))
			r.must(err)
			store, err := keystore.Parse(content, keystore.Passwords{WithoutKeys: true})
			r.must(err)
			for _, c := range store.Trusted {
				for _, source := range []string{"SSL", "CLUSTER"} {
					expiry := float64(c.NotAfter.Unix())
					want = append(want, fmt.Sprint(role, " ", renewal.Fingerprint(c), " ", source, " ", expiry))
				}
			}
		}
		wait.NoError(r, patience, func() error {
			metrics, err := scrape("http://" + b.HTTP)
			var got []string
			for _, match := range series.FindAllStringSubmatch(metrics, -1) {
				got = append(got, strings.Join(match[1:], " "))
			}
			if difference := broker.Difference(got, want); err == nil && difference != "" {
				err = errors.New("the list of certificates " + difference)
			}
			return err
		})
	}
}

// awaitRefusal waits for the one finding, and for the metric of its alert on the first node.
func (r *rotation) awaitRefusal(kind string, parts ...string) {
	r.Helper()
	wait.Until(r, patience, "the first node has a problem of the kind "+kind, func() bool {
		metrics, _ := scrape("http://" + r.nodes[0].HTTP) // a failure has no such line
		return regexp.MustCompile(renewal.ProblemsMetric + `\{kind="` + kind + `"\} [1-9]`).MatchString(metrics)
	})
	r.wantText(r.await(admin.FindingCertificateRefused).Findings[0], parts...)
}

// staticClient returns a client that has read its files once, like most.
func (r *rotation) staticClient() *kgo.Client {
	options, err := sdk.Options(r.path("ops.properties"))
	r.must(err)
	client, err := kgo.NewClient(options...)
	r.must(err)
	r.Cleanup(client.Close)
	return client
}

// keepWriting writes records until stop is called, which returns their number.
func (r *rotation) keepWriting(client *kgo.Client) (stop func() int) {
	var isStopped atomic.Bool
	done := make(chan int)
	go func() {
		count := 0
		for ; !isStopped.Load() || count == 0; count++ {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr()
			cancel()
			if err != nil {
				r.Errorf("a write has failed: %v", err)
				break
			}
			time.Sleep(50 * time.Millisecond)
		}
		done <- count
	}()
	return func() int {
		isStopped.Store(true)
		return <-done
	}
}

func TestCAIsRotatedByTheManual(t *testing.T) {
	t.Parallel()
	r := startRotation(t, false)
	manual, err := os.ReadFile("../../docs/operate/security.md")
	r.must(err)
	_, section, _ := strings.Cut(string(manual), "### Rotate the CA\n")
	section, _, _ = strings.Cut(section, "\n##")
	steps := regexp.MustCompile("(?s)```bash\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(steps) != 3 {
		t.Fatalf("the manual has %d steps", len(steps))
	}
	r.run("topic", "create", "orders", "--partitions", "3")
	renewing, err := sdk.Connect(t.Context(), r.path("ops.properties"))
	r.must(err)
	defer renewing.Close()
	stopRenewing, stopStatic := r.keepWriting(renewing.Kafka()), r.keepWriting(r.staticClient())
	written := 0
	for i, step := range steps {
		r.shell(step[1])
		r.awaitLoaded()
		if i < 2 {
			written += stopStatic()
			stopStatic = r.keepWriting(r.staticClient())
		}
		if i == 0 {
			r.wantText(r.await(admin.FindingOldAuthority).Findings[0], "port SSL", "CN=ops")
		}
		if out, _ := r.try("doctor", "--json"); strings.Contains(out, `"certificate`) {
			t.Errorf("after step %d: %s", i+1, out)
		}
	}
	for _, b := range r.nodes {
		r.await()
		b.Signal(os.Interrupt)
		b.Wait()
		b.Start()
	}
	written += stopStatic() + stopRenewing()
	if stored := len(r.nodes[0].ReadAll(t, "orders", 3)); stored != written {
		t.Errorf("%d records were written, and %d are stored", written, stored)
	}
}

func TestWrongStepsOfARotationAreFoundBeforeARestart(t *testing.T) {
	t.Parallel()
	r := startRotation(t, true)
	r.shell("troupe cert create --nodes localhost --client ops --out new")
	r.shell("cat certificates/ca.pem new/ca.pem > both.pem")

	r.shell("cp new/localhost.pem node1")
	r.awaitRefusal("files", "a restart would fail", "add its CA to cluster.tls.authority")

	r.shell("cp both.pem node1/ca.pem")
	r.awaitRefusal("node", "could not rejoin", "node 2 at", "refuses the certificate of this node")

	r.shell("cp both.pem node2/ca.pem; cp both.pem node3/ca.pem")
	r.await()
	r.shell("cp new/ca.pem node1")
	r.awaitRefusal("node", "this node refuses the certificate of node 3")

	r.shell("cp both.pem node1/ca.pem")
	r.await()
	r.shell("cp certificates/ca.pem node2; cp certificates/ca.pem node3")
	r.awaitLoaded()
	r.nodes[0].Kill()
	r.nodes[0].Begin()
	r.nodes[0].AwaitLog("this node cannot join the others for a certificate")
	r.shell("cp both.pem node2/ca.pem; cp both.pem node3/ca.pem")
	r.nodes[0].AwaitReady()
}

func TestClientsThatARotationLocksOutAreFound(t *testing.T) {
	t.Parallel()
	r := startRotation(t, true)
	r.shell(`troupe cert create --nodes localhost --client ops --out new
		for n in node?; do cat new/ca.pem >> $n/ca.pem; done`)
	r.awaitLoaded()
	for _, wrong := range []struct{ step, cause string }{
		{"for n in node?; do cp new/localhost.pem $n; done", "remote error"},
		{"cat new/ca.pem >> certificates/ca.pem; for n in node?; do cp new/ca.pem $n; done", "certificate"},
	} {
		r.shell(wrong.step)
		r.awaitLoaded()
		r.await()
		if err := r.staticClient().Ping(t.Context()); err == nil {
			t.Fatalf("a client connects after: %s", wrong.step)
		}
		r.awaitRefusal("clients", "Clients fail to connect", "port SSL", wrong.cause)
	}
}

func TestARenewalForAnotherHostIsFoundWithoutAClient(t *testing.T) {
	t.Parallel()
	r := startRotation(t, true)
	r.shell("troupe cert create --nodes 127.0.0.2; cp certificates/127.0.0.2.pem own.pem")
	r.nodes[0].Kill()
	r.nodes[0].Args = append(r.nodes[0].Args, "--set", "ssl.keystore.location="+r.path("own.pem"),
		"--set", "advertised.listeners=SSL://127.0.0.2:0")
	r.nodes[0].Start()
	r.await()
	r.shell("cp certificates/localhost.pem own.pem")
	r.awaitRefusal("clients", "port SSL", "not 127.0.0.2")
}

func TestConsoleRenewsItsCertificate(t *testing.T) {
	t.Parallel()
	r := &rotation{operator: operator{T: t}, dir: t.TempDir()}
	r.shell("troupe cert create --nodes localhost --days 5")
	ports, err := freeport.Find(1)
	r.must(err)
	own := r.path("certificates", "localhost.pem")
	console := broker.Command(t, "console", "-b", broker.Serve(t, nil), "--listen", ports[0], "--https-cert", own)
	r.must(console.Start())
	defer console.Wait()
	defer console.Process.Kill()
	wait.NoError(t, patience, func() error {
		_, err := scrape("https://" + ports[0])
		return err
	})
	r.shell("troupe cert create --nodes localhost --renew")
	renewed, err := tls.LoadX509KeyPair(own, own)
	r.must(err)
	conn, err := tls.Dial("tcp", ports[0], &tls.Config{InsecureSkipVerify: true})
	r.must(err)
	defer conn.Close()
	if served := conn.ConnectionState().PeerCertificates[0]; !served.Equal(renewed.Leaf) {
		t.Errorf("the console serves the certificate that ends at %v", served.NotAfter)
	}
	r.must(os.WriteFile(own, nil, 0o600))
	metrics, err := scrape("https://" + ports[0])
	r.must(err)
	if !strings.Contains(metrics, renewal.Fingerprint(renewed.Leaf)) || !strings.Contains(metrics, `{kind="files"} 1`) {
		t.Errorf("with an empty file, the metrics are: %s", metrics)
	}
}
