package tablecli

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheBacklogHasABound(t *testing.T) {
	const mib, tib = 1 << 20, 1 << 40
	for u, pauses := range map[usage]bool{
		{0, mib}: false, {40 * mib, 41 * mib}: false, {40 * mib, 40 * mib}: true, {0, 0}: true,
		{backlogBytesMax - 1, tib}: false, {backlogBytesMax, tib}: true,
		{0, freeForRecords(tib, 2<<30)}: true, {0, freeForRecords(tib, 3<<30)}: false,
		{mib, freeForRecords(-1, -1)}: false,
	} {
		if got := u.headroom() <= 0; got != pauses {
			t.Errorf("%+v has a headroom of %d", u, u.headroom())
		}
	}
}

func TestASourceWaitsForItsSinkButNotForOtherFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, details := time.Now(), []string{}
		report := func(_, detail string) { details = append(details, detail) }
		b := &backlog{folder: "state", measure: func(context.Context) (usage, error) {
			if time.Since(began) < time.Hour {
				return usage{records: 1 << 20}, nil
			}
			return usage{free: 1 << 20}, nil
		}}
		err := b.awaitRoom(t.Context(), report)
		if err != nil || time.Since(began) != time.Hour || len(details) != 2 || details[1] != "" {
			t.Errorf("the pause has ended after %v with %v, and the details %q", time.Since(began), err, details)
		}
		time.Sleep(time.Second)
		b.measure = func(context.Context) (usage, error) { return usage{}, nil }
		err = b.awaitRoom(t.Context(), report)
		if err == nil || !strings.Contains(err.Error(), "disk of state is full") {
			t.Errorf("a full disk gives %v", err)
		}
	})
}
