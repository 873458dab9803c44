package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOnlyAQueueConsumerWithAnEndFailsOfAnUnconfirmedRecord(t *testing.T) {
	for _, c := range []struct {
		cause                    error
		limited, untilEnd, fails bool
	}{
		{kerr.InvalidRecordState, false, false, false},
		{kerr.InvalidRecordState, true, false, true},
		{kerr.InvalidRecordState, false, true, true},
		{kerr.GroupAuthorizationFailed, false, false, true},
	} {
		var warnings strings.Builder
		m := &queueConsumer{recordPrinter: &recordPrinter{limited: c.limited}}
		m.flags = &consumeFlags{untilEnd: c.untilEnd}
		m.flags.wait = &brokerWait{out: &warnings}
		m.stopping, m.stop = context.WithCancel(t.Context())
		m.lost(fmt.Errorf("offset 7: %w", c.cause))
		hasFailed := m.failure.Load() != nil && m.stopping.Err() != nil
		if hasFailed != c.fails || strings.Contains(warnings.String(), "offset 7") == c.fails {
			t.Errorf("%+v: failed %v, with the warnings %q", c, hasFailed, &warnings)
		}
	}
}
