package tablesync

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// progress has what a follower needs only for the status.
type progress struct {
	// marker is the latest marker of this run.
	marker Marker
	// changedAt is the source's time of the first record that is not reported as stored, or zero.
	changedAt time.Time
	// readAt is the time of the last report with new records, and hasNew is set until the next.
	readAt time.Time
	hasNew bool
	// reported is the status of the last report.
	reported tablestatus.Sync
}

func (p *progress) observe(r *connect.Record, m *Marker) {
	p.hasNew = true
	if m != nil {
		p.marker = *m
	} else if packed, isBlock := r.Value.Value.(Packed); isBlock {
		p.changedAt = cmp.Or(p.changedAt, packed.time())
	} else if p.changedAt.IsZero() {
		source, _ := r.Value.Field("source")
		at, _ := source.Field("ts_ms")
		if millis, isTime := at.Value.(int64); isTime && millis > 0 {
			p.changedAt = time.UnixMilli(millis)
		}
	}
}

func (f *follower) report(report func(name, value string)) {
	p := &f.progress
	if f.note.Name == (Name{}) && f.note.Abandoned == 0 && f.seen == (Position{}) { // no table's topic
		return
	}
	s := tablestatus.Sync{Name: f.topic, Since: p.changedAt}
	if f.note.Name != (Name{}) {
		s.Name = f.note.Name.String()
	}
	s.Phase, s.Cause = f.phase()
	switch s.Phase {
	case tablestatus.Following, tablestatus.Dropped:
	default:
		s.Since = cmp.Or(p.reported.Since, p.changedAt, time.Now())
	}
	if s.Phase == tablestatus.Reading {
		s.Rows = f.state.Sequence
		s.Total = p.marker.Rows
	}
	if p.reported.Name != s.Name {
		report(tablestatus.SyncPrefix+f.topic, "")
	}
	if s != p.reported {
		report(tablestatus.SyncPrefix+s.Name, s.Detail())
	}
	p.reported = s
	if p.hasNew {
		p.readAt = time.Now()
	}
	p.hasNew = false
	if f.pendingFrom < 0 {
		p.changedAt = time.Time{}
	}
}

// isQuiet reports whether a flush would change neither the table, its checkpoint nor its status.
func (f *follower) isQuiet(now time.Time) bool {
	p := &f.progress
	return !p.hasNew && f.pendingFrom < 0 && now.Before(f.dueAt) && p.reported.Phase == tablestatus.Following &&
		p.reported.Since.IsZero() && !f.isAbandoned() && f.table != nil
}

// phase returns the table's phase in the target, with its cause.
func (f *follower) phase() (tablestatus.Phase, string) {
	switch source := f.progress.marker; {
	case f.refusal != "":
		return tablestatus.Stopped, f.refusal
	case source.Phase == tablestatus.Stopped, source.Phase == tablestatus.Dropped:
		return source.Phase, source.Cause
	case f.isAbandoned() && f.note.IsRefused:
		return tablestatus.Stopped, f.note.Cause + "; once that is fixed, run troupe table reread"
	case f.isAbandoned() && f.note.Cause == ErrUnmarked.Error():
		return tablestatus.Stopped, f.note.Cause
	case f.isAbandoned():
		return tablestatus.Waiting, f.note.Cause + "; if the source does not read it again, run troupe table reread"
	case source.Phase == tablestatus.Waiting:
		return source.Phase, source.Cause
	case f.obstacle != "":
		return tablestatus.Blocked, f.obstacle
	case f.table == nil, f.state.Generation == 0, f.seen == Position{}:
		return tablestatus.Waiting, "the source has not reported on it yet"
	case f.state.Stage != Published:
		return tablestatus.Reading, source.Cause
	}
	return tablestatus.Following, describeColumns(f.state.Shape)
}

// describeColumns names the columns whose types answer queries differently than the source's.
func describeColumns(shape *Shape) string {
	names := map[string][]string{}
	for _, c := range shape.Columns {
		if c.Remark != "" || c.AsText {
			remark := cmp.Or(c.Remark, "stored as text, since a value fits no other type")
			names[remark] = append(names[remark], c.Name)
		}
	}
	var remarks []string
	for _, remark := range slices.Sorted(maps.Keys(names)) {
		remarks = append(remarks, remark+": "+strings.Join(names[remark], ", "))
	}
	return strings.Join(remarks, "; ")
}
