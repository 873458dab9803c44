package tablestatus

// The details in which a sync's source reports how the sync could harm the database.
const (
	UnlimitedWAL          = "unlimited WAL"
	UnprotectedMigrations = "unprotected migrations"
)
