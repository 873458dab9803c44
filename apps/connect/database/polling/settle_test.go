package polling

import (
	"context"
	"testing"
	"time"
)

// listingDatabase has only open transactions.
type listingDatabase struct {
	Database
	open []Transaction
}

func (db listingDatabase) Transactions(context.Context, bool) ([]Transaction, error) {
	return db.open, nil
}

func TestPollsWaitOnlyIfTheyMust(t *testing.T) {
	for name, c := range map[string]struct {
		options options
		open    []Transaction
		isRead  bool
	}{
		"counter":                 {options{usesCounter: true}, nil, true},
		"counter beside a writer": {options{usesCounter: true}, []Transaction{{ID: "a"}}, false},
		"delay":                   {options{usesTime: true, delay: time.Second}, nil, true},
		"delay beside a writer":   {options{usesTime: true, delay: time.Second}, []Transaction{{ID: "a"}}, false},
	} {
		s := &source{options: &c.options, db: listingDatabase{open: c.open}, listedAt: time.Now()}
		m, err := s.settle(&stream{mark: &mark{at: time.Now()}})
		if err != nil || (m != nil) != c.isRead {
			t.Errorf("%s: got %v, %v", name, m, err)
		}
	}
	if got := (&options{usesTime: true}).margin(); got != startMargin {
		t.Errorf("a timestamp without a delay has the margin %v", got)
	}
}
