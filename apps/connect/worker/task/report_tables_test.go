package task

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

func runningReport() *report {
	return &report{changed: func() {}, status: state.Status{State: state.Running}}
}

func TestSyncedTablesHaveTheirOwnRoom(t *testing.T) {
	r := runningReport()
	for i := range 15_000 {
		r.setDetail(fmt.Sprint("sync public.a", i), "following")
	}
	for i := range 500 {
		r.setDetail(fmt.Sprint("sync public.z", i), "stopped: "+strings.Repeat("<", 2000))
	}
	r.setDetail("sync public.zz", "blocked: a view")
	r.setDetail("sync public.a0", "")
	for i := range detailsMax {
		r.setDetail(fmt.Sprint("other ", i), strings.Repeat("<", 2000))
	}
	status := r.snapshot()
	if encoded, _ := json.Marshal(status); len(encoded) > usualBatchBytes*3/4 {
		t.Errorf("the status has %d bytes", len(encoded))
	}
	var all tablestatus.Syncs
	if others := all.Add(status.Details); len(others) != detailsMax+1 {
		t.Errorf("%d other details are left", len(others))
	}
	if got := all.Counts().String(); got != "500 stopped, 1 blocked, 14999 following" {
		t.Errorf("the tables are %s", got)
	}
	if len(all.Unlisted) != 1 || all.Unlisted[tablestatus.Following] == 0 || len(all.Tables) < 3000 {
		t.Errorf("%d tables are listed, but not %s", len(all.Tables), all.Unlisted)
	}
}

func TestSyncedTablesOfAHaltedTaskDoNotFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := runningReport()
		expect := func(want string) {
			t.Helper()
			if got := r.snapshot().Details; got["sync a"] != want || got["sync b"] != "blocked: a view" {
				t.Errorf("the details are %q, want %q", got, want)
			}
			time.Sleep(time.Minute)
		}
		r.setDetail("sync a", "following")
		r.setDetail("sync b", "blocked: a view")
		r.setDetail("outage", "no answer")
		expect("waiting, behind since 2000-01-01T00:00:00Z: no answer")
		r.fail("no answer")
		r.setDetail("outage", "")
		expect("stopped, behind since 2000-01-01T00:00:00Z: its task has failed")
		r.setState(state.Running)
		expect("following")
		earlier := r.snapshot()
		r = runningReport()
		r.keepLosses(earlier, state.Paused)
		r.setState(state.Paused)
		expect("stopped, behind since 2000-01-01T00:03:00Z: its task is paused")
	})
}
