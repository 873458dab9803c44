package remote

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// The causes of Damaged, besides logview.ErrNoObject and logview.ErrShortObject.
var (
	ErrChecksum  = errors.New("the checksum does not match")
	ErrMalformed = errors.New("the object is malformed")
	ErrFormat    = errors.New("the object has the format of a newer release")
	ErrHole      = errors.New("no object has these offsets")

	errMissingOrShort = errors.New("the object is missing or cut short")
)

// Damaged is the error for offsets whose object is missing or invalid. A retry does not mend it.
type Damaged struct {
	// Object is empty for ErrHole.
	Object string
	// First and Next are the offsets that cannot be read: from First up to Next.
	First, Next int64
	Err         error
}

// Error names the offsets, the object and the cause.
func (d *Damaged) Error() string {
	if d.Object == "" {
		return fmt.Sprintf("offsets %d to %d cannot be read from the object store: %v", d.First, d.Next-1, d.Err)
	}
	return fmt.Sprintf("offsets %d to %d cannot be read from the object %s: %v", d.First, d.Next-1, d.Object, d.Err)
}

// Unwrap returns the cause.
func (d *Damaged) Unwrap() error { return d.Err }

// IsDamaged reports whether an error is a *Damaged.
func IsDamaged(err error) bool {
	_, is := errors.AsType[*Damaged](err)
	return is
}

// ReadError returns a *Damaged for a store's error that no retry mends, and any other as it is.
func ReadError(err error, object string, first, next int64) error {
	for _, cause := range []error{logview.ErrNoObject, logview.ErrShortObject, ErrMalformed} {
		if errors.Is(err, cause) {
			return &Damaged{object, first, next, cause}
		}
	}
	return err
}
