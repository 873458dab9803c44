package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

// AccessError reports that no address has served a request. It implies nothing about a schema or a
// record.
type AccessError struct {
	// Refused is set if the cause is no outage, but a login, a right, a certificate or a wrong URL.
	Refused bool
	// NeedsLogin and NeedsCertificate are set if an address has refused for that reason.
	NeedsLogin, NeedsCertificate bool
	// Status and RetryAfter are those of the last response; 0 if there was none.
	Status     int
	RetryAfter time.Duration
	causes     []string
}

func (e *AccessError) Error() string {
	if e.Refused {
		return "the schema registry cannot be used: " + strings.Join(e.causes, "; ")
	}
	return "the schema registry is unavailable: " + strings.Join(e.causes, "; ")
}

var (
	// ErrNoSchemaID is the error for a key or value that names no schema.
	ErrNoSchemaID = errors.New("it has no schema id, neither in its first bytes nor in a header")
	// ErrUnknownID is wrapped by the error for an id or a GUID that the registry does not have.
	ErrUnknownID = errors.New("the registry has no such schema")
)

// Explain turns an error of Client.API into an *AccessError, an *sr.ResponseError or the error of a
// context. It returns nil for nil.
func (c *Client) Explain(err error) error {
	if access, ok := errors.AsType[*AccessError](err); ok {
		return access
	}
	answer, answered := errors.AsType[*sr.ResponseError](err)
	switch {
	case err == nil:
		return nil
	case answered && answer.StatusCode == http.StatusForbidden:
		return &AccessError{Refused: true, causes: []string{fmt.Sprintf("%s: %.300s: add an ACL", c.address, answer.Message)}}
	case answered:
		return answer
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, context.DeadlineExceeded):
		return context.DeadlineExceeded
	}
	return c.misfit(err)
}

// misfit returns the error for a response that a registry would not give.
func (c *Client) misfit(cause error) error {
	text := fmt.Sprintf("%s: the answer is not that of a schema registry: %.300v", c.address, cause)
	return &AccessError{Refused: true, causes: []string{text}}
}

// Code returns the error_code of the registry's answer, such as 40401, or 0 for another error.
func Code(err error) int {
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		return answer.ErrorCode
	}
	return 0
}

// ErrorAge returns how long a cache keeps an error, so that a flood of records is none of requests.
func ErrorAge(err error) time.Duration {
	if _, access := errors.AsType[*AccessError](err); access || errors.Is(err, ErrUnknownID) {
		return 250 * time.Millisecond
	}
	return 2 * time.Second
}
