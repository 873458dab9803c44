//go:build integration

package console

import (
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"
)

// staleAsk sends a form, calls meanwhile, and expects the confirmation to have a status.
func staleAsk(t *testing.T, n *node, address, form string, want int, meanwhile func()) {
	t.Helper()
	post := func(form string) (int, string) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.Console+"/"+address, strings.NewReader(form))
		must(t, err)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Origin", n.Console)
		response, err := http.DefaultClient.Do(r)
		must(t, err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		must(t, err)
		_, main, _ := strings.Cut(string(page), "<main")
		return response.StatusCode, main
	}
	_, page := post(form)
	token := regexp.MustCompile(`name="confirm" value="(\w+)"`).FindStringSubmatch(page)
	if token == nil {
		t.Fatalf("%s asks nothing: %s", address, page)
	}
	meanwhile()
	if status, page := post("confirm=" + token[1]); status != want {
		t.Errorf("%s has the status %d, want %d: %s", address, status, want, page)
	}
}

func TestAChangeDoesNoMoreThanItsQuestionShowed(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	refused := func(address, form string, meanwhile func()) {
		t.Helper()
		staleAsk(t, n, address, form, http.StatusConflict, meanwhile)
		staleAsk(t, n, address, form, http.StatusOK, func() {})
	}
	check := func(_ any, err error) { must(t, err) }
	registry, err := sr.NewClient(sr.URLs(n.Registry))
	must(t, err)
	register := func(schema string) func() {
		return func() { check(registry.CreateSchema(t.Context(), "s", sr.Schema{Schema: schema})) }
	}
	refused("register-schema", "subject=s&type=AVRO&schema="+url.QueryEscape(`"long"`), register(`"int"`))
	refused("delete-schema?name=s", "permanent=on", register(`"double"`))

	create := func() { check(n.Admin.CreateTopic(t.Context(), 1, 1, nil, "again")) }
	create()
	refused("produce?topic=again", "key-as=text&value-as=text", func() {
		check(n.Admin.DeleteTopic(t.Context(), "again"))
		create()
	})
	check(n.Admin.CreateTopic(t.Context(), 1, 1, nil, "t"))
	topicsCommit(t, n, "g", "t", 1)
	refused("reset-offsets?group=g", "to=start", func() { topicsCommit(t, n, "g", "t", 2) })
	refused("delete-group?group=g", "", func() { topicsCommit(t, n, "g", "t", 3) })
	refused("add-partitions?topic=t", "partitions=4", func() { check(n.Admin.UpdatePartitions(t.Context(), 2, "t")) })
	compact, short := "compact", "1000"
	check(n.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": &compact}, "table"))
	refused("set-topic-setting?setting=cleanup.policy&topic=table", "value=delete", func() {
		check(n.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: &short}}, "table"))
	})
	refused("delete-topic?topic=t", "", func() { topicsCommit(t, n, "new", "t", 1) })

	conn, err := nats.Connect(n.NATS)
	must(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	must(t, err)
	bucket, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "b"})
	must(t, err)
	put := func() { check(bucket.PutString(t.Context(), "k", "theirs")) }
	refused("put-key?bucket=b", "key=k&value=mine", put)
	refused("delete-key?bucket=b&key=k", "", put)
	stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}})
	must(t, err)
	publish := func() { check(js.Publish(t.Context(), "s", nil)) }
	staleAsk(t, n, "delete-stream?name=S", "", http.StatusConflict, publish)
	publish()
	staleAsk(t, n, "purge-stream?name=S", "keep=1&subject=s", http.StatusConflict, publish)
	staleAsk(t, n, "purge-stream?name=S", "keep=1", http.StatusOK, publish)
	if info, err := stream.Info(t.Context()); err != nil || info.State.FirstSeq != 3 {
		t.Errorf("the purge has not kept the message that was the newest: %+v, %v", info, err)
	}
}
