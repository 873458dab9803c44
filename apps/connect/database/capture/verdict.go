package capture

import (
	"cmp"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const skipTruncates = "skipped.operations=t"

// Verdict is the decision about a migration. It is zero for a harmless migration.
type Verdict struct {
	// Stop, unless it is nil, is a loss that the user has not accepted. The source must fail with
	// it before its offset passes the migration. The other fields are then zero.
	Stop error
	// Truncates asks for a truncate event before any row that is read again.
	Truncates  bool
	ReadsAgain bool
	Notes      []Note
}

// obstacle is the reason for which a repair is left out. It is zero if there is none.
type obstacle struct {
	reason string
	// consent is the setting that accepts the loss, or empty if only accept.loss does.
	consent string
}

// Judge decides how copies follow a migration: in place, by reading the table again, or by a
// truncate and that reading. If they cannot follow, the task stops unless the user has accepted it.
func (o *Options) Judge(m Migration) (v Verdict) {
	if o.IsOutbox(m.Table) && !o.isGiven(alteredSetting, "true") && !o.isGiven(defaultsSetting, "true") {
		return v // its rows are events, which a migration does not change and a reading would repeat
	}
	for _, c := range m.Changes {
		if c.Kind == TableGone {
			v.Notes = append(v.Notes, Note{Detail: tablestatus.MissingDeletes, Table: m.Table, Cause: c.Cause})
		}
	}
	if err := cmp.Or(o.judgeOldRows(m, &v), o.judgeNewValues(m, &v)); err != nil {
		return Verdict{Stop: err}
	}
	return v
}

// judgeOldRows decides about the rows that copies have and the table has not.
func (o *Options) judgeOldRows(m Migration, v *Verdict) error {
	removed, emptied := m.causeOf(RowsRemoved, KeyChanged), m.causeOf(TableEmptied)
	if m.IsCompacted {
		removed = cmp.Or(removed, m.causeOf(KeyRedeclared))
	}
	cause := cmp.Or(removed, emptied)
	if cause == "" {
		return nil
	}
	blocked := o.obstacleToTruncate(m, removed != "")
	switch unread := o.obstacleToReading(m); {
	case removed == "":
	case o.refusesReadings():
		blocked = unread
	case blocked == obstacle{}: // a setting that only limits snapshots does not accept old rows
		blocked.reason = unread.reason
	}
	if blocked == (obstacle{}) {
		v.Truncates = true
		v.ReadsAgain = removed != ""
		return nil
	}
	v.Notes = append(v.Notes, Note{Detail: tablestatus.MissingDeletes, Table: m.Table, Cause: cause})
	return o.checkOldRows(m, cause, blocked)
}

// JudgeGap reports whether a truncate comes before the reading of a table whose topic has had a
// gap. The error is a loss that the user has not accepted.
func (o *Options) JudgeGap(m Migration) (truncates bool, err error) {
	if !m.HasKey {
		return false, o.Losses.Check(connect.Loss{Table: m.Table, Remedy: "add a primary key",
			Cause: "it must be read again, and without a key its copies would get their rows twice"})
	}
	if blocked := o.obstacleToTruncate(m, true); blocked != (obstacle{}) {
		return false, o.checkOldRows(m, "the deletes of a gap have no events", blocked)
	}
	return true, nil
}

func (o *Options) checkOldRows(m Migration, cause string, blocked obstacle) error {
	return o.Losses.Check(connect.Loss{Table: m.Table, Consent: blocked.consent,
		Cause: "copies would keep old rows (" + cause + "), and cannot be truncated since " + blocked.reason})
}

// judgeNewValues decides about the rows and values that the table has and copies have not.
func (o *Options) judgeNewValues(m Migration, v *Verdict) error {
	note := Note{Detail: AlteredColumns, Table: m.Table, Outcome: ReadAgain}
	blocked, altered, added := o.obstacleToReading(m), "", m.causeOf(RowsAdded, TableRenamed)
	for _, c := range m.Changes {
		if c.altersValues() {
			altered = cmp.Or(c.Cause, notUnderstood)
		}
	}
	note.Cause = cmp.Or(altered, added, m.causeOf(DefaultAdded))
	if v.ReadsAgain {
		note.Cause = cmp.Or(note.Cause, m.causeOf(RowsRemoved, KeyChanged))
	}
	if altered == "" && added == "" && !v.ReadsAgain && o.isGiven(defaultsSetting, "false") {
		blocked = o.becauseOf(defaultsSetting)
	}
	switch {
	case note.Cause == "":
		return nil
	case blocked == obstacle{}:
		v.ReadsAgain = true
		v.Notes = append(v.Notes, note)
		return nil
	}
	if added != "" {
		v.Notes = append(v.Notes, Note{Detail: tablestatus.MissingRows, Table: m.Table, Cause: added})
	}
	if stale := cmp.Or(altered, m.causeOf(DefaultAdded)); stale != "" {
		v.Notes = append(v.Notes, Note{Detail: AlteredColumns, Table: m.Table, Cause: stale,
			Outcome: notReadAgain + ", so copies differ: " + blocked.reason})
	}
	return o.Losses.Check(connect.Loss{Table: m.Table, Consent: blocked.consent,
		Cause: "copies would differ (" + note.Cause + "), and it is not read again since " + blocked.reason})
}

// altersValues reports whether rows that stay have other values. An unknown kind counts as such.
func (c Change) altersValues() bool {
	switch c.Kind {
	case KeyChanged, KeyRedeclared, RowsRemoved, TableGone, TableEmptied, RowsAdded, TableRenamed:
		return false
	}
	return !c.isHarmless()
}

// obstacleToReading returns why a migrated table is not read again.
func (o *Options) obstacleToReading(m Migration) obstacle {
	const listSetting = "snapshot.include.collection.list"
	switch {
	case o.refusesReadings():
		return o.becauseOf(alteredSetting)
	case !o.ReadsRows():
		return o.becauseOf("snapshot.mode")
	case !o.IsSnapshotted(m.Table):
		return obstacle{listSetting + " lacks it", o.becauseOf(listSetting).consent}
	case !m.HasKey:
		return obstacle{reason: "its rows would repeat without a key"}
	}
	return obstacle{}
}

// obstacleToTruncate returns why copies of a table are not emptied. needsReading is set if the
// table still has rows.
func (o *Options) obstacleToTruncate(m Migration, needsReading bool) obstacle {
	hasOldKeys := m.causeOf(KeyChanged, KeyRedeclared) != ""
	isSkipped := o.Skips(cdc.Truncate) || (o.Skips(cdc.Delete) && !hasOldKeys)
	switch {
	case isSkipped && hasOldKeys:
		return obstacle{reason: o.becauseOf(o.SkippedBy).reason}
	case isSkipped:
		return o.becauseOf(o.SkippedBy)
	case m.IsCompacted:
		return obstacle{reason: "its topic is compacted"}
	case needsReading && o.Overrides[m.Table] != "":
		return obstacle{reason: "its own query may not read all rows again"}
	}
	return obstacle{}
}

// refusesReadings reports whether the user has turned off all readings after migrations.
func (o *Options) refusesReadings() bool {
	return o.isGiven(alteredSetting, "false") && !o.isGiven(defaultsSetting, "true")
}

func (o *Options) isGiven(setting, value string) bool {
	return o.Has(setting) && o.Text(setting) == value
}

// becauseOf returns the obstacle that a setting's present value is.
func (o *Options) becauseOf(setting string) obstacle {
	return obstacle{setting + " is " + o.Text(setting), setting + "=" + o.Text(setting)}
}
