package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// statusError is an error whose text is meant for the page as it is.
type statusError struct {
	status int
	text   string
	// detail may have several lines.
	detail string
}

func (e *statusError) Error() string { return e.text }

// Errorf returns an error with the status of its response. Its text is in whole sentences.
func Errorf(status int, format string, values ...any) error {
	return &statusError{status: status, text: fmt.Sprintf(format, values...)}
}

// Invalid returns the error for input that is wrong.
func Invalid(format string, values ...any) error {
	return Errorf(http.StatusBadRequest, format, values...)
}

// InvalidWithDetail is Invalid with further lines, such as one for each problem.
func InvalidWithDetail(message, detail string) error {
	return &statusError{http.StatusBadRequest, message, detail}
}

// redirect is the error of a page that is elsewhere.
type redirect string

func (r redirect) Error() string { return "see " + string(r) }

// GoTo returns the error with which a page sends the browser to a relative address.
func GoTo(address string) error { return redirect(address) }

// causes has the errors of clients that a page explains.
var causes = []struct {
	status int
	errs   []error
	advice string
}{
	{http.StatusForbidden, []error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed}, "You do not have permission for this. An administrator can add an ACL."},
	{http.StatusBadGateway, []error{kerr.SaslAuthenticationFailed}, "The brokers have refused the login. A token " +
		"must be a JWT with their issuer and audience. Their log has the cause."},
	{http.StatusNotFound, []error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.GroupIDNotFound, kerr.TransactionalIDNotFound,
		admin.ErrUnknownGroup, admin.ErrUnknownNode}, "It does not exist, or has been deleted."},
	{http.StatusServiceUnavailable, []error{context.DeadlineExceeded, io.EOF, io.ErrClosedPipe, nats.ErrConnectionClosed,
		admin.ErrNoMajority, kerr.RequestTimedOut, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.BrokerNotAvailable,
		kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.NotController}, unavailableAdvice},
}

const unavailableAdvice = "A node is down or does not answer. The overview shows which."

// messageMax bounds the text of an error, which can quote what a client has sent.
const messageMax = 2000

// describe returns the status for an error, and its explanation.
func describe(err error) (status int, n Notice) {
	message := text.Clip(err.Error(), messageMax)
	if known, ok := errors.AsType[*statusError](err); ok {
		return known.status, Notice{Tone: toneOf(known.status), Text: message, Detail: text.Clip(known.detail, 4*messageMax)}
	}
	for _, c := range causes {
		if slices.ContainsFunc(c.errs, func(one error) bool { return errors.Is(err, one) }) {
			return c.status, Notice{Tone: toneOf(c.status), Text: c.advice, Detail: message}
		}
	}
	if _, failed := errors.AsType[*net.OpError](err); failed || kgo.IsRetryableBrokerErr(err) || strings.Contains(message, "unknown broker") {
		return http.StatusServiceUnavailable, Notice{Tone: Bad, Text: unavailableAdvice, Detail: message}
	}
	if _, refused := errors.AsType[*kerr.Error](err); refused {
		return http.StatusBadRequest, Notice{Tone: Bad, Text: "The cluster has refused the request.", Detail: message}
	}
	return http.StatusBadGateway, Notice{Tone: Bad, Text: "The request has failed.", Detail: message}
}

func toneOf(status int) Tone {
	switch status {
	case http.StatusNotImplemented:
		return Info
	case http.StatusForbidden, http.StatusNotFound:
		return Warning
	}
	return Bad
}

// Problem returns the notice for a part of a page that could not be loaded.
func Problem(title string, err error) Notice {
	_, n := describe(err)
	n.Title = title
	return n
}

// StatusOf returns the status of the response for an error.
func StatusOf(err error) int {
	status, _ := describe(err)
	return status
}

// IsForbidden reports whether the user lacks a right.
func IsForbidden(err error) bool { return err != nil && StatusOf(err) == http.StatusForbidden }

var errorTitles = map[int]string{
	http.StatusForbidden:          "Not allowed",
	http.StatusNotFound:           "Not found",
	http.StatusNotImplemented:     "Not enabled",
	http.StatusServiceUnavailable: "No answer",
}

func errorPage(err error) *Page {
	status, notice := describe(err)
	title, known := errorTitles[status]
	if !known {
		title = "That did not work"
	}
	return &Page{Title: title, Status: status, Blocks: []Block{notice}}
}
