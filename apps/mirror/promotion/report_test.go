package promotion

import (
	"reflect"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestReportsOfSeveralFailovers(t *testing.T) {
	report := func(n int64, topics ...string) Report {
		return Report{Topics: topics,
			Loss: protocol.MirrorLoss{CompleteAt: time.Unix(n, 0), Records: n, WholeTransactions: true}}
	}
	all := Reports{}.With(report(1, "a")).With(report(2, "b")).With(report(4, "b", "c"))
	if got := all.Of([]string{"b"}).Loss(); !reflect.DeepEqual(got, report(4).Loss) {
		t.Errorf("after a second attempt the loss is %+v", got)
	}
	if got := all.Loss(); !reflect.DeepEqual(got, protocol.MirrorLoss{CompleteAt: time.Unix(1, 0), Records: 5}) {
		t.Errorf("the whole loss is %+v", got)
	}
	if !all.Cover([]string{"a", "c"}) || all.Cover([]string{"a", "d"}) {
		t.Errorf("%+v cover the wrong topics", all)
	}
}
