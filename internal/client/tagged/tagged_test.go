package tagged

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// broker has its reply in the tag 7, unless it is empty.
type broker struct {
	reply string
	err   error
	got   map[uint32]string
}

func (b *broker) Request(_ context.Context, q kmsg.Request) (kmsg.Response, error) {
	b.got = map[uint32]string{}
	q.(*kmsg.DescribeClusterRequest).UnknownTags.Each(func(tag uint32, value []byte) { b.got[tag] = string(value) })
	if b.err != nil {
		return nil, b.err
	}
	response := kmsg.NewPtrDescribeClusterResponse()
	if b.reply != "" {
		response.UnknownTags.Set(7, []byte(b.reply))
	}
	return response, nil
}

func TestAsk(t *testing.T) {
	plain := Field{Tag: 7, Unsupported: errors.New("not Troupe")}
	named := Field{Tag: 7, Unsupported: plain.Unsupported, ReplyName: "the report", ReplyBytesMax: 2}
	for _, c := range []struct {
		field Field
		to    broker
		want  string
	}{
		{plain, broker{reply: "123"}, "123 <nil>"},
		{plain, broker{}, "0 not Troupe"},
		{plain, broker{err: context.Canceled}, "0 context canceled"},
		{plain, broker{reply: "{"}, "0 unexpected end of JSON input"},
		{named, broker{reply: "12"}, "12 <nil>"},
		{named, broker{reply: "123"}, "0 the report has 3 bytes, which is too many"},
		{named, broker{reply: "{"}, "0 read the report: unexpected end of JSON input"},
	} {
		var reply int
		err := c.field.Ask(t.Context(), &c.to, []int{1}, &reply, Attachment{8, []byte("batches")}, Attachment{Tag: 9})
		if got := fmt.Sprint(reply, err); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
		if !maps.Equal(c.to.got, map[uint32]string{7: "[1]", 8: "batches"}) {
			t.Errorf("the request has %v", c.to.got)
		}
	}
}
