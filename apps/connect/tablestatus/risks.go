package tablestatus

// The details in which a sync's source reports how it could harm the database, or what copies lack.
const (
	UnlimitedWAL          = "unlimited WAL"
	UnprotectedMigrations = "unprotected migrations"
	FullIdentity          = "full identity"
	SynchronousStandby    = "synchronous standby"
	InheritedRows         = "inherited rows"
)

// IsRisk reports whether a detail is one of those. They do not pass by themselves.
func IsRisk(detail string) bool {
	switch detail {
	case UnlimitedWAL, UnprotectedMigrations, FullIdentity, SynchronousStandby, InheritedRows:
		return true
	}
	return false
}
