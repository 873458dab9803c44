package tablestatus

// The details in which a sync's source reports how it could harm the database, or what copies lack.
const (
	UnlimitedWAL          = "unlimited WAL"
	UnprotectedMigrations = "unprotected migrations"
	SynchronousStandby    = "synchronous standby"
	InheritedRows         = "inherited rows"
)

// IsRisk reports whether a detail is one of those. They do not pass by themselves.
func IsRisk(detail string) bool {
	return detail == UnlimitedWAL || detail == UnprotectedMigrations || detail == SynchronousStandby ||
		detail == InheritedRows
}
