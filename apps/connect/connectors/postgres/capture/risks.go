package capture

import (
	"context"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// serverRisks has the server's settings under which the reader of a slot can harm the application.
type serverRisks struct {
	// isWALUnlimited is set if nothing limits the log that a slot retains.
	isWALUnlimited bool
	// takesAnyStandby is set if the reader can count as a synchronous standby.
	takesAnyStandby bool
}

const standbyRisk = "commits can wait for the connector instead of a standby: " +
	"name the standbys in synchronous_standby_names"

func (d *database) readRisks(ctx context.Context) (r serverRisks, err error) {
	err = d.scan(ctx, `SELECT current_setting('max_slot_wal_keep_size') = '-1',
		current_setting('synchronous_standby_names') LIKE '%*%'`, nil, &r.isWALUnlimited, &r.takesAnyStandby)
	return r, err
}

// report puts the risks in the status of a sync, and removes those that have ended.
func (r serverRisks) report(o *options) {
	var unlimited, standby string
	if r.isWALUnlimited {
		unlimited = "while the slot " + o.slot + " is not read, its WAL can fill the server's disk: " +
			"set max_slot_wal_keep_size to what the disk can spare"
	}
	if r.takesAnyStandby {
		standby = standbyRisk
	}
	o.report(tablestatus.UnlimitedWAL, unlimited)
	o.report(tablestatus.SynchronousStandby, standby)
}
