package journal

import "fmt"

// Damaged is the error for rounds that were synced once and cannot be read. Their entries are
// unknown, so no log with entries in the journal can be trusted to be whole.
type Damaged struct {
	File string
	// From and To are positions in the file. Both are 0 if the whole file is missing or has no
	// valid header.
	From, To int64
	// FirstRound and LastRound are the missing rounds.
	FirstRound uint64
	LastRound  uint64
	Why        string
	// cause is the error of a failed read; nil if the bytes were read and are wrong.
	cause error
}

// Unwrap returns the error of the failed read. A shortage of memory is not damage.
func (d *Damaged) Unwrap() error { return d.cause }

// Error returns the damaged range and the remedy.
func (d *Damaged) Error() string {
	return fmt.Sprintf("journal %s: bytes %d to %d: %s: rounds %d to %d were synced and cannot be read; "+
		"restore the data directory, or remove the journal and its checkpoint to start without these rounds "+
		"and without the newest acknowledged records of every partition",
		d.File, d.From, d.To, d.Why, d.FirstRound, d.LastRound)
}
