package kafka

import (
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestARecordThatWasAcquiredAgainIsNotRelayed(t *testing.T) {
	const accept, release = message.AckAccept, message.AckRelease
	type batches = []message.AckBatch
	type ranges = []message.AcquiredRange
	batch := func(first, last int64, types ...message.AckType) message.AckBatch {
		return message.AckBatch{First: first, Last: last, Types: types, Error: "failed"}
	}
	for name, c := range map[string]struct {
		sent     batches
		acquired ranges
		want     batches
		isAll    bool
	}{
		"nothing": {batches{batch(3, 4, release)}, nil, batches{batch(3, 4, release)}, true},
		"other records": {batches{batch(3, 4, release)}, ranges{{First: 0, Last: 2}, {First: 5, Last: 6}},
			batches{batch(3, 4, release)}, true},
		"all": {batches{batch(3, 4, release)}, ranges{{First: 2, Last: 9}}, nil, false},
		"one type": {batches{batch(3, 6, release), batch(7, 7, accept)}, ranges{{First: 3, Last: 4}},
			batches{batch(5, 6, release), batch(7, 7, accept)}, false},
		"a type for each": {batches{batch(1, 5, accept, release, release, accept, release)},
			ranges{{First: 2, Last: 2}, {First: 5, Last: 8}},
			batches{batch(1, 1, accept), batch(3, 4, release, accept)}, false},
	} {
		if got, isAll := exceptAcquired(c.sent, c.acquired); !reflect.DeepEqual(got, c.want) || isAll != c.isAll {
			t.Errorf("%s: got %+v, %v", name, got, isAll)
		}
	}
}
