//go:build integration

package objects

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestSinkConforms(t *testing.T) {
	t.Parallel()
	connecttest.TestSink(t, connecttest.Sink{Connector: Sink(),
		Settings: func(dir string) []string {
			return []string{"store.url=file://" + dir, "flush.size=20", "rotate.schedule.interval.ms=100"}
		},
		Read: func(dir string) (all []string) {
			for name, content := range filesIn(dir) {
				if strings.HasSuffix(name, ".json") {
					all = append(all, content)
				}
			}
			return all
		}})
}

func TestSourceConforms(t *testing.T) {
	t.Parallel()
	connecttest.TestSource(t, connecttest.Source{Connector: Source(), Topic: "items",
		Settings: func(dir string) []string {
			return []string{"store.url=" + dir, "topic=items", "s3.poll.interval.ms=50", "file.settle.ms=0"}
		},
		Add: func(dir string, items []string) {
			name := filepath.Join(dir, items[0]+".txt")
			must(t, os.WriteFile(name+".tmp", []byte(strings.Join(items, "\n")), 0o666))
			must(t, os.Rename(name+".tmp", name))
		}})
}

func TestS3(t *testing.T) {
	b := newBench(t)
	s3 := servers.StartS3(t)
	c := connecttest.Start(t, Sink(), Source())
	sinkSettings := append(s3.Settings(), "name=out", "connector.class=S3Sink", "topics=orders", "format.class=parquet",
		"rotate.schedule.interval.ms=100")

	t.Run("check", func(t *testing.T) {
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") }))
		defer web.Close()
		for _, wrong := range []string{"s3.bucket.name=missing", "aws.access.key.id=other", "aws.secret.access.key=other", "s3.region=eu-west-1",
			"store.url=" + web.URL, "store.url=s3://troupe", "store.url=directory", "topics.dir=a/../..", "format.class=OrcFormat",
			"timezone=Mars", "partitioner.class=Own", "s3.compression.type=gzip"} {
			problems := fmt.Sprint(c.Worker.Validate(t.Context(), connecttest.Settings(append(slices.Clip(sinkSettings), wrong)...)))
			if name, _, _ := strings.Cut(wrong, "="); !strings.HasPrefix(problems, name+": ") {
				t.Errorf("%s: %s", wrong, problems)
			}
		}
	})

	t.Run("store", func(t *testing.T) {
		task := b.task(Sink(), s3.Settings()...)
		bucket, err := store.Open(&task)
		must(t, err)
		defer bucket.Close()
		must(t, bucket.Create(t.Context(), "a b+%2F", "one", []byte("first"), nil))
		equal(t, bucket.Create(t.Context(), "a b+%2F", "two", []byte("second"), nil), fs.ErrExist)
		writer, err := bucket.Writer(t.Context(), "a b+%2F")
		must(t, err)
		equal(t, writer, "one")
		var listed []store.Object
		must(t, bucket.List(t.Context(), "", 0, func(o store.Object, _ bool) error {
			listed = append(listed, o)
			return nil
		}))
		part := make([]byte, 3)
		must(t, bucket.ReadAt(t.Context(), listed[0], part, 1))
		equal(t, string(part), "irs")
		listed[0].Version = "older"
		equal(t, bucket.ReadAt(t.Context(), listed[0], part, 1), store.ErrChanged)
	})

	c.Broker.CreateTopic("orders", 2)
	var want []string
	write := func() {
		var records []*kgo.Record
		for range 100 {
			want = append(want, fmt.Sprintf(`{"n":%d}`, len(want)))
			records = append(records, kgo.KeyStringRecord(fmt.Sprint(len(want)), want[len(want)-1]))
		}
		c.Broker.Write("orders", records...)
	}
	c.Put("out", sinkSettings...)
	c.Put("in", append(s3.Settings(), "connector.class=S3Source", "topic=copy", "topics.dir=topics", "s3.poll.interval.ms=50", "tasks.max=2",
		"value.converter=JsonConverter", "value.converter.schemas.enable=false")...)
	write()
	c.AwaitValues("copy", len(want))
	s3.Kill()
	write()
	c.AwaitError("out", "store.url: "+s3.Endpoint+" does not answer")
	s3.Start()
	equal(t, slices.Sorted(slices.Values(c.AwaitValues("copy", len(want)))), slices.Sorted(slices.Values(want)))
}

// TestWorkerKeysStayWithTheirEndpoints opens stores, which makes no connection.
func TestWorkerKeysStayWithTheirEndpoints(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "worker")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1/")
	b := &bench{t: t, dir: t.TempDir()}
	for endpoint, isTrusted := range map[string]bool{"": true, "https://s3.eu-west-1.amazonaws.com": true, "http://127.0.0.1:1": true,
		"http://127.0.0.1:2": false, "http://s3.amazonaws.com": false, "https://s3-own.eu-west-1.elb.amazonaws.com": false} {
		task := b.task(Sink(), "store.url="+endpoint, "s3.bucket.name=bucket")
		if _, err := store.Open(&task); (err == nil) != isTrusted {
			t.Errorf("%s: %v", endpoint, err)
		}
	}
}

func TestDirectoryStaysWithinTheAllowedOnes(t *testing.T) {
	b := newBench(t)
	outside := t.TempDir()
	task := b.task(Sink(), "store.url="+outside)
	if err := Sink().Check(t.Context(), &task); err == nil || !strings.Contains(err.Error(), "--allow-dir") {
		t.Error(err)
	}
	must(t, os.Symlink(outside, filepath.Join(b.dir, "topics")))
	err := b.open("flush.size=1").Put(t.Context(), jsonRecords("1"))
	if err == nil || errors.Is(err, fs.ErrExist) || len(filesIn(outside)) > 0 {
		t.Errorf("a link was followed: %v", err)
	}
}
