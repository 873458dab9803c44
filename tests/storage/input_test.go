//go:build integration

package storage

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestBadInput has the mistakes of operators. Its parts share one server.
func TestBadInput(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	s3 := servers.StartS3(t)
	for name, test := range map[string]func(*testing.T, *servers.S3){"start": wrongStart, "changed URL": changedURL,
		"damage": damagedObjects, "keys": hiddenKeys, "manual": documentedBucket} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, s3)
		})
	}
}

// refusal starts a node with a store that it must refuse, and returns its log. given has further
// settings and AWS_ variables.
//
// A start waits 3 s for the store, which a busy machine can exceed. The node then logs the cause
// when it has the answer.
func refusal(t *testing.T, s3 *servers.S3, remedy string, given ...string) string {
	t.Helper()
	b := broker.New(t, t.TempDir())
	b.Env = append(s3.Variables(), "HOME="+t.TempDir(), "AWS_SHARED_CREDENTIALS_FILE=", "AWS_WEB_IDENTITY_TOKEN_FILE=",
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=", "AWS_CONTAINER_CREDENTIALS_FULL_URI=", "AWS_EC2_METADATA_DISABLED=true")
	for _, g := range slices.Concat(small, given) {
		if strings.HasPrefix(g, "AWS_") {
			b.Env = append(b.Env, g)
		} else {
			b.Args = append(b.Args, "--set", g)
		}
	}
	b.Begin()
	awaitRefusal(t, b, remedy)
	return b.Log()
}

func awaitRefusal(t *testing.T, b *broker.Broker, remedy string) {
	t.Helper()
	wait.NoError(t, patience, func() error { return lacks(b.Log(), remedy) })
	if strings.Contains(b.Log(), "no answer within") {
		b.Kill()
		return
	}
	must(t, lacks(b.Log(), "troupe: ", "remote.storage."))
	if code := b.Wait(); code <= 0 {
		t.Fatalf("the node ends with %d", code)
	}
}

func wrongStart(t *testing.T, s3 *servers.S3) {
	const url, endpoint, mistyped = "remote.storage.url=", "remote.storage.endpoint=", "a-mistyped-key"
	host, keys := s3.Client.EndpointURL().Host, s3.AccessKey+":"+s3.SecretKey+"@"
	untrusted := httptest.NewUnstartedServer(http.NotFoundHandler())
	untrusted.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	untrusted.StartTLS()
	defer untrusted.Close()
	for _, c := range []struct{ given, remedy string }{
		{url + "s3://no-such-bucket/a", "has no bucket no-such-bucket: create it"},
		{url + "troupe/a", "write s3://BUCKET/PREFIX"},
		{url + "s3:/troupe/a", "write s3://BUCKET/PREFIX"},
		{url + "s3a://troupe/a", "write s3://BUCKET/PREFIX"},
		{url + "s3://troupe//a//b", "write s3://BUCKET/PREFIX"},
		{url + "s3://" + host + "/troupe", "the server as the endpoint"},
		{url + s3.Endpoint + "/troupe", "the server as the endpoint"},
		{url + "s3://" + keys + "troupe/a", "set AWS_ACCESS_KEY_ID"},
		{url + "s3://troupe/a?secretKey=" + s3.SecretKey, "set AWS_ACCESS_KEY_ID"},
		{url + t.TempDir(), "file:///PATH"},
		{url + "file://tiers", "three slashes"},
		{url + "file://" + t.TempDir() + "/not/mounted", "mount"},
		{endpoint + host, "write https://HOST[:PORT]"},
		{endpoint + s3.Endpoint + "/troupe", "without the bucket"},
		{endpoint + "http://" + keys + host, "set AWS_ACCESS_KEY_ID"},
		{endpoint + "https://" + host, "write the endpoint with http://"},
		{endpoint + untrusted.URL, "SSL_CERT_FILE"},
		{"remote.storage.region=eu-west-1", "correct the region"},
		{"remote.storage.region=EU (Ireland)", "a name such as eu-west-1"},
		{"AWS_ACCESS_KEY_ID=" + mistyped, "correct AWS_ACCESS_KEY_ID"},
		{"AWS_SECRET_ACCESS_KEY=" + mistyped, "correct AWS_SECRET_ACCESS_KEY"},
		{"AWS_SECRET_ACCESS_KEY=", "set both"},
		{"AWS_SESSION_TOKEN=" + mistyped, "AWS_SESSION_TOKEN"},
	} {
		log := refusal(t, s3, c.remedy, url+urlOf(s3, "start"), c.given)
		if strings.Contains(log, s3.AccessKey) || strings.Contains(log, s3.SecretKey) || strings.Contains(log, mistyped) {
			t.Errorf("%s: the log has a key:\n%s", c.given, log)
		}
	}
	refusal(t, s3, "there are no keys", url+urlOf(s3, "start"), "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=")
	if written := objects(t, s3, "start/"); len(written) > 0 {
		t.Errorf("nodes that did not start wrote %q", written)
	}
}

// restart kills the only node, and begins to start it with another remote.storage.url.
func (c *cluster) restart(url string) *broker.Broker {
	b := c.Node(1)
	b.Kill()
	b.Args[slices.IndexFunc(b.Args, func(a string) bool { return strings.HasPrefix(a, "remote.storage.url=") })] = "remote.storage.url=" + url
	b.Begin()
	return b
}

// checkRecords checks that partition 0 of a topic has these records, and no others.
func (c *cluster) checkRecords(topic string, want []*kgo.Record) {
	c.t.Helper()
	got := c.ReadAll(c.t, topic, 1)
	if !slices.EqualFunc(got, want, func(a, b *kgo.Record) bool { return a.Offset == b.Offset && bytes.Equal(a.Value, b.Value) }) {
		c.t.Fatalf("the %d records of %s are not the %d that were written", len(got), topic, len(want))
	}
}

func changedURL(t *testing.T, s3 *servers.S3) {
	c := startTiered(t, 1, s3, "first")
	c.createTiered("orders", 1)
	records := c.fill("orders", 0, 100)
	c.awaitCold("orders", 1)

	before := objects(t, s3, "first/")
	must(t, lacks(refusal(t, s3, "its own prefix", "remote.storage.url="+urlOf(s3, "first/")), "belongs to another cluster"))
	if after := objects(t, s3, "first/"); !slices.Equal(before, after) {
		t.Fatalf("a second cluster has changed the objects from %q to %q", before, after)
	}

	b := c.restart(urlOf(s3, "second"))
	awaitRefusal(t, b, "copy all objects")
	if written := objects(t, s3, "second/"); len(written) > 0 {
		t.Fatalf("with another URL, the node has written %q", written)
	}

	c.restart("").AwaitReady()
	b.AwaitLog("the cluster has records in an object store, and this node has none")
	records = append(records, c.fill("orders", 0, 100)...)
	if start, local := c.offset("orders", 0, earliest), c.offset("orders", 0, earliestLocal); start != 0 || local != 100 {
		t.Fatalf("without a URL, the log starts at %d and the disk at %d", start, local)
	}

	for _, name := range before {
		_, err := s3.Client.CopyObject(t.Context(),
			minio.CopyDestOptions{Bucket: s3.Bucket, Object: strings.Replace(name, "first", "second", 1)},
			minio.CopySrcOptions{Bucket: s3.Bucket, Object: name})
		must(t, err)
	}
	c.restart(urlOf(s3, "second")).AwaitReady()
	c.awaitCold("orders", 1)
	c.checkRecords("orders", records)
}

// fetchAt returns the first record that a consumer gets at an offset of partition 0, or its error.
func (c *cluster) fetchAt(topic string, offset int64) (*kgo.Record, error) {
	client := c.NewClient(c.t, kgo.KeepRetryableFetchErrors(), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(offset)}}))
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	fetches := client.PollFetches(ctx)
	if records := fetches.Records(); len(records) > 0 {
		return records[0], nil
	}
	return nil, fetches.Err()
}

// damagedObjects changes one object, shortens one and deletes one.
func damagedObjects(t *testing.T, s3 *servers.S3) {
	c := startTiered(t, 1, s3, "damage", "remote.storage.object.bytes=1")
	c.createTiered("orders", 1)
	records := c.fill("orders", 0, 300)
	c.awaitCold("orders", 1)
	names := objects(t, s3, "damage/topics/")
	put := func(name string, content []byte) {
		_, err := s3.Client.PutObject(t.Context(), s3.Bucket, name, bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{})
		must(t, err)
	}
	var bases []int64
	var contents [][]byte
	for _, name := range names {
		parsed, _ := remote.ParseName(strings.TrimPrefix(name, "damage/"))
		object, err := s3.Client.GetObject(t.Context(), s3.Bucket, name, minio.GetObjectOptions{})
		must(t, err)
		content, err := io.ReadAll(object)
		must(t, err)
		bases = append(bases, parsed.Base)
		contents = append(contents, content)
	}
	changed := slices.Clone(contents[1])
	changed[7]++ // the base offset, which a batch's own checksum leaves out
	put(names[1], changed)
	put(names[2], contents[2][:100])
	must(t, s3.Client.RemoveObject(t.Context(), s3.Bucket, names[3], minio.RemoveObjectOptions{}))

	for i, base := range bases {
		r, err := c.fetchAt("orders", base)
		if i >= 1 && i <= 3 {
			if err != kerr.CorruptMessage {
				t.Fatalf("object %d is damaged, and a consumer gets %v, %v", i, r, err)
			}
			c.Node(1).AwaitLog(fmt.Sprintf("offsets %d to %d cannot be read from the object %s", base, bases[i+1]-1,
				strings.TrimPrefix(names[i], "damage/")))
		} else if err != nil || !bytes.Equal(r.Value, records[base].Value) {
			t.Fatalf("object %d is intact, and a consumer gets %v, %v", i, r, err)
		}
	}

	for _, more := range [][]string{nil, {"--group", "g"}} {
		out, code := c.troupe(append([]string{"consume", "orders", "--from", "start", "--until-end", "--format", "json"}, more...)...)
		if err := lacks(out, "the next records are damaged"); err != nil || code != 1 {
			t.Fatalf("troupe consume %s ends with %d: %v", more, code, err)
		}
	}

	for i := 1; i <= 3; i++ {
		put(names[i], contents[i])
	}
	c.restart(urlOf(s3, "damage")).AwaitReady()
	c.checkRecords("orders", records)

	// The newest object has the manifest. Its loss costs only its own records, and uploads go on.
	must(t, s3.Client.RemoveObject(t.Context(), s3.Bucket, names[len(names)-1], minio.RemoveObjectOptions{}))
	c.restart(urlOf(s3, "damage")).AwaitReady()
	later := c.fill("orders", 0, 1)
	c.awaitCold("orders", 1)
	if r, err := c.fetchAt("orders", 0); err != nil || !bytes.Equal(r.Value, records[0].Value) {
		t.Fatalf("before the lost records, a consumer gets %v, %v", r, err)
	}
	if r, err := c.fetchAt("orders", 299); err != kerr.CorruptMessage {
		t.Fatalf("for a lost record, a consumer gets %v, %v", r, err)
	}
	if r, err := c.fetchAt("orders", 300); err != nil || !bytes.Equal(r.Value, later[0].Value) {
		t.Fatalf("after the lost records, a consumer gets %v, %v", r, err)
	}
}

// hiddenKeys also has the keys in settings of Kafka's plug-ins.
func hiddenKeys(t *testing.T, s3 *servers.S3) {
	c := startTiered(t, 1, s3, "keys", "log.level=debug", "rsm.config.storage.aws.secret.access.key="+s3.SecretKey)
	c.createTiered("orders", 1)
	c.fill("orders", 0, 1)
	c.awaitCold("orders", 1)
	configs, err := c.kadm.DescribeBrokerConfigs(t.Context(), 1)
	must(t, err)
	shown := c.Node(1).Log()
	for _, config := range configs[0].Configs {
		shown += config.Key + "=" + config.MaybeValue() + "\n"
	}
	must(t, lacks(shown, "remote.storage.url="+urlOf(s3, "keys")+"\n"))
	for _, path := range []string{"/", "/metrics", "/topic?name=orders", "/node-settings?id=1"} {
		r, err := http.Get("http://" + c.Node(1).HTTP + path)
		must(t, err)
		page, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || r.StatusCode != http.StatusOK {
			t.Errorf("%s: %s, %v", path, r.Status, err)
		}
		shown += string(page)
	}
	for line := range strings.Lines(shown) {
		if strings.Contains(line, s3.AccessKey) || strings.Contains(line, s3.SecretKey) {
			t.Errorf("a key is shown: %s", line)
		}
	}
}

// TestStoreThatHangs has a server that accepts requests and answers none.
func TestStoreThatHangs(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(silent.Close)
	c := startTiered(t, 1, mockAt(silent.URL), "hangs")
	wait.NoError(t, patience, func() error { return lacks(c.Node(1).Log(), "the object store fails") })
	c.createTiered("orders", 1)
	c.checkRecords("orders", c.fill("orders", 0, 200))
	c.Node(1).Signal(os.Interrupt)
	if code := c.Node(1).Wait(); code != 0 {
		t.Fatalf("the node ends with %d", code)
	}
}

// TestEndpointOfAWebPage has a node start, because a proxy may show a page while its store is down.
func TestEndpointOfAWebPage(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<!doctype html><html><body>A console</body></html>")
	}))
	t.Cleanup(pages.Close)
	c := startTiered(t, 1, mockAt(pages.URL), "pages")
	wait.NoError(t, patience, func() error {
		return lacks(c.Node(1).Log(), "the object store fails", "the port of its API")
	})
}

func mockAt(endpoint string) *servers.S3 {
	return &servers.S3{Endpoint: endpoint, Bucket: "troupe", AccessKey: "a-key", SecretKey: "a-secret"}
}

func TestConfigCheck(t *testing.T) {
	t.Parallel()
	const bucket = "remote.storage.url=s3://troupe/a\n"
	for content, want := range map[string]string{
		bucket + "remote.storage.endpoint=http://127.0.0.1:1\nremote.storage.region=garage": "",
		"remote.storage.url=s3://127.0.0.1:1/troupe":                                        "1 remote.storage.url wrong",
		"remote.storage.url=s3://a-key:a-secret@troupe":                                     "1 remote.storage.url wrong",
		"remote.storage.endpoint=http://a-key:a-secret@127.0.0.1:1":                         "1 remote.storage.endpoint wrong",
		bucket + "remote.storage.endpoint=127.0.0.1:1":                                      "2 remote.storage.endpoint wrong",
		bucket + "remote.storage.region=EU (Ireland)":                                       "2 remote.storage.region wrong",
	} {
		file := filepath.Join(t.TempDir(), "server.properties")
		must(t, os.WriteFile(file, []byte(content), 0o600))
		out, err := broker.Command(t, "config", "check", file).CombinedOutput()
		if text := strings.Join(strings.Fields(string(out)), " "); (err == nil) != (want == "") || !strings.Contains(text, want) ||
			strings.Contains(text, "a-secret") {
			t.Errorf("%s: %v, want %q:\n%s", content, err, want, out)
		}
	}
}

func TestEmbeddedBrokerHasTiers(t *testing.T) {
	t.Parallel()
	options := []embed.Option{embed.Set("remote.storage.url", "file://"+t.TempDir())}
	for name, value := range configsOf(hurried) {
		options = append(options, embed.Set(name, *value))
	}
	b := embed.Start(t, options...)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(t, err)
	defer client.Close()
	c := &cluster{t: t, kafka: client, kadm: kadm.NewClient(client)}
	c.createTiered("orders", 1)
	written := c.fill("orders", 0, 100)
	c.awaitCold("orders", 1)
	if !slices.Equal(embed.Values(b.ReadAll("orders")), embed.Values(written)) {
		t.Fatal("other records are read than were written")
	}
}

func TestNoSettingEndsTieringInSilence(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil, "remote.storage.url=file://"+t.TempDir())
	c.createTiered("t", 1)
	compact := []string{"config", "set", "broker", "default", "log.cleanup.policy=compact"}
	output, _ := c.troupe(compact...)
	must(t, lacks(output, "the tiered topic t would inherit"))
	output, _ = c.troupe("topic", "alter", "t", "--config", "remote.storage.enable=false", "--config", "remote.log.delete.on.disable=true")
	must(t, lacks(output, "uploaded records are given up"))
	if output, code := c.troupe(compact...); code != 0 {
		t.Errorf("without a tiered topic: %s", output)
	}
}
