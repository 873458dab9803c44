package recordfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestKeyOrderStopsAtItsLimitUnlessNoKeyIsSplit(t *testing.T) {
	var order keyOrder
	for i := range orderKeysMax + 10 {
		if err := order.observe(&kgo.Record{Key: fmt.Append(nil, i)}, true); err != nil {
			t.Fatal(err)
		}
	}
	err := order.observe(&kgo.Record{Key: []byte("new")}, false)
	if len(order.newest) != orderKeysMax || !strings.Contains(fmt.Sprint(err), "more than 500,000 keys") {
		t.Errorf("%d keys are remembered, with the error %v", len(order.newest), err)
	}
	err = order.observe(&kgo.Record{Key: []byte("7"), Partition: 1}, false)
	if !strings.Contains(fmt.Sprint(err), "partitions 0 and 1") {
		t.Errorf("a remembered key causes the error %v", err)
	}
}
