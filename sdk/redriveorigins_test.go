package sdk

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestARedrivenRecordNamesItsEarlierTopics(t *testing.T) {
	letter := &kgo.Record{Headers: []kgo.RecordHeader{{Key: protocol.DeadTopicHeader, Value: []byte("customers")},
		{Key: protocol.DeadTopicHeader, Value: []byte("parked")}, {Key: protocol.DeadGroupHeader}}}
	got := fmt.Sprintf("%s", shareLetterHeaders.Others(letter.Headers, "parked"))
	if got != "[{troupe-origin-topic customers}]" {
		t.Error(got)
	}
}
