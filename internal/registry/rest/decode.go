package rest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Decoded is a key or a value that fits its schema.
type Decoded struct {
	// JSON is the caller's buffer with one line appended. After an error it is the buffer alone.
	JSON []byte
	// Message is the type that has decoded Payload.
	Message format.Message
	Payload []byte
}

// Decode appends a part that names this schema to dst, as JSON.
func (s *Schema) Decode(dst []byte, part Part) (d Decoded, err error) {
	var indexes []int
	indexes, d.Payload, err = part.Payload(s.Type())
	if err == nil {
		d.Message, err = s.Message(indexes)
	}
	if err == nil {
		d.JSON, err = d.Message.AppendJSON(dst, d.Payload)
	}
	if err != nil {
		id, _ := part.SchemaID()
		return Decoded{JSON: dst}, fmt.Errorf("it does not fit schema %s: %w", Name(id), err)
	}
	return d, nil
}

// Outage keeps a reader of records from asking a registry that has not answered. Each request could
// hold up the output for its whole timeout.
type Outage struct {
	// Pause is how long the registry gets no request after a failure.
	Pause time.Duration
	// Err is the last failure. It stays set after the pause.
	Err     error
	retryAt time.Time
}

// Lasts reports whether the registry must not be asked yet.
func (o *Outage) Lasts(now time.Time) bool { return now.Before(o.retryAt) }

// Observe begins a pause if the error of a request shows an outage, and reports whether it does.
func (o *Outage) Observe(err error, now time.Time) bool {
	access, failed := errors.AsType[*AccessError](err)
	isOutage := failed && !access.Refused || errors.Is(err, context.DeadlineExceeded)
	if isOutage {
		o.Err = err
		o.retryAt = now.Add(o.Pause)
	}
	return isOutage
}
