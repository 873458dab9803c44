//go:build integration

package chaos

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func inputOf(t *testing.T, content string, partitions int) (*input, error) {
	file := filepath.Join(t.TempDir(), "a=b.json")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return readInput(t.Context(), &options{inputs: []string{"t=" + file}, partitions: partitions}, encoders{}.parser)
}

func TestInput(t *testing.T) {
	const saved = `{"topic":"x","partition":2,"offset":70,"key":"k","value":"a"}` + "\r\n"
	for _, c := range []struct {
		content    string
		partitions int
		want       string
	}{
		{"\ufeff" + saved + saved, 0, "2 records in [t-2] of 3"},
		{saved, 1, "1 records in [t-0] of 1"},
		{`[{"value":"a"}, {"value":"b"}]`, 0, "2 records in [t-0 t-1] of 4"},
		{"\n", 0, "no records"},
		{saved + "hello\n", 0, "line 2"},
		{`{"partition":2147483647,"value":"a"}`, 0, "--partitions"},
	} {
		in, err := inputOf(t, c.content, c.partitions)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%d records in %v of %d", in.count, in.filled(), in.partitions)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q: %s", c.content, got)
		}
	}
}

// TestSource checks that a result is only traced to a record if no other one fits.
func TestSource(t *testing.T) {
	in, err := inputOf(t, `{"key":"anna","value":"id=7 cents=17"} {"key":"anna","value":"id=17 cents=5"}`, 1)
	if err != nil {
		t.Fatal(err)
	}
	for result, want := range map[string]string{"anna|7": "7", "17|5": "5", "anna|17": "", "1": ""} {
		if record, word := in.source(result); word != want || (record == nil) != (want == "") {
			t.Errorf("%s: %q", result, word)
		}
	}
}

// TestRejection decodes the rejection of a Produce in every version.
func TestRejection(t *testing.T) {
	q := &kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 3}}}}}
	for q.Version = 0; q.Version <= q.MaxVersion(); q.Version++ {
		frame := rejection(q, 9)
		response, _ := decodeResponse(frame, q).(*kmsg.ProduceResponse)
		if correlationOf(frame) != 9 || response == nil || hasSucceeded(response) ||
			response.Topics[0].Partitions[0].Partition != 3 {
			t.Errorf("version %d: %+v", q.Version, response)
		}
	}
}
