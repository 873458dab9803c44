package publishing

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestOverflowKeepsMessagesInOrder(t *testing.T) {
	const messages = 3000
	numbered := func(i int) *message.NATSMessage {
		size := []int{0, 1, 200, overflowChunkBytes / 8, overflowChunkBytes + 1}[i%97%5]
		return &message.NATSMessage{Subject: fmt.Sprint("s.", i), Header: []byte("header")[:i%7],
			Data: bytes.Repeat([]byte{byte(i)}, size)}
	}
	var o overflow
	for pushed, popped := 0, 0; popped < messages; popped++ {
		for ; pushed < min(2*popped+1, messages); pushed++ {
			m := numbered(pushed)
			o.push(m.Subject, m)
		}
		got, want := o.pop(), numbered(popped)
		if got.Subject != want.Subject || !bytes.Equal(got.Header, want.Header) || !bytes.Equal(got.Data, want.Data) {
			t.Fatalf("message %d is %s with %d and %d bytes", popped, got.Subject, len(got.Header), len(got.Data))
		}
	}
	if o.bytes != 0 || len(o.chunks) != 0 {
		t.Errorf("%d bytes stay in %d chunks", o.bytes, len(o.chunks))
	}
}
