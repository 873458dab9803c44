package connect

import (
	"errors"
	"fmt"
)

// SettingError is the fault of one setting.
type SettingError struct {
	Setting string
	// Message has the cause and the remedy, and no secret.
	Message string
}

func (e *SettingError) Error() string { return e.Setting + ": " + e.Message }

// Invalid returns a *SettingError.
func Invalid(setting, format string, args ...any) error {
	return &SettingError{setting, fmt.Sprintf(format, args...)}
}

// StopError is the error of [Stop].
type StopError struct {
	From   Partition
	Offset int64
	Reason error
}

func (e *StopError) Error() string { return e.Reason.Error() }

func (e *StopError) Unwrap() error { return e.Reason }

// Stop returns an error for a sink's Put that has taken all its records before r, and none from r
// on. The task flushes and commits those, and then fails with the reason, such as a [Loss]. It
// continues at r, whatever errors.tolerance allows.
func Stop(r *Record, reason error) error { return &StopError{r.From, r.Offset, reason} }

type unavailable struct{ error }

func (u unavailable) Unwrap() error { return u.error }

// Unavailable marks an error of a converter or a transform as an outage, such as that of a schema
// registry. The record is then tried again, whatever errors.tolerance allows. From a connector's
// Check, it lets the command "run" start the connector all the same.
func Unavailable(err error) error { return unavailable{err} }

// IsUnavailable reports whether an error is marked by [Unavailable].
func IsUnavailable(err error) bool {
	_, is := errors.AsType[unavailable](err)
	return is
}
