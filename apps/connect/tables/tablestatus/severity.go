package tablestatus

import "slices"

// Severity is what a detail of a task's status means for its operator.
type Severity int

// The severities, the lightest first.
const (
	// Note is the severity of every detail that is not declared here.
	Note Severity = iota
	// Risk means that a sync could harm its database, or leaves rows out. It does not pass by itself.
	Risk
	// Delay means that the task runs, and waits for something.
	Delay
	// Loss means that the target may differ from the source, and that the task will not repair it.
	Loss
)

// The details with a severity. Workers store these names, and metrics have them as labels.
const (
	Lost           = "lost"
	MissingRows    = "missing rows"
	MissingDeletes = "missing deletes"
	MissingValues  = "missing values"
	MissingChanges = "missing changes"
	ReplacedTable  = "replaced table"
	Unverified     = "unverified"
	CreatedLate    = "created late"
	DeletedRows    = "deleted rows"
	MovedKeys      = "moved keys"

	Outage       = "outage"
	BlockedWrite = "blocked"
	Busy         = "busy"
	// Backlog is for a source that is paused until its sink has taken more records.
	Backlog = "backlog"

	UnlimitedWAL          = "unlimited WAL"
	UnprotectedMigrations = "unprotected migrations"
	FullIdentity          = "full identity"
	SynchronousStandby    = "synchronous standby"
	InheritedRows         = "inherited rows"
)

// AcceptedLosses is the note that lists the losses which the connector's settings have accepted.
const AcceptedLosses = "accepted losses"

// RetainedWAL is the fact with the size of the log that a replication slot retains.
const RetainedWAL = "retained WAL"

// declared has the details of each severity, the gravest first.
var declared = map[Severity][]string{
	Loss: {Lost, MissingRows, MissingDeletes, MissingValues, MissingChanges, ReplacedTable, Unverified, CreatedLate,
		DeletedRows, MovedKeys},
	Delay: {Outage, BlockedWrite, Busy, Backlog},
	Risk:  {UnlimitedWAL, UnprotectedMigrations, FullIdentity, SynchronousStandby, InheritedRows},
}

// Details returns the names of the details with this severity, the gravest first.
func (s Severity) Details() []string { return slices.Clone(declared[s]) }

// SeverityOf returns the severity of a detail.
func SeverityOf(name string) Severity {
	for severity, names := range declared {
		if slices.Contains(names, name) {
			return severity
		}
	}
	return Note
}

// Gravest returns the first detail of a task with this severity, or two empty strings.
func (s Severity) Gravest(details map[string]string) (name, detail string) {
	for _, name := range declared[s] {
		if details[name] != "" {
			return name, details[name]
		}
	}
	return "", ""
}

// DescribeLoss returns the gravest loss in a task's details with its name, or "".
func DescribeLoss(details map[string]string) string {
	name, detail := Loss.Gravest(details)
	if name == "" {
		return ""
	}
	return name + ": " + detail
}
