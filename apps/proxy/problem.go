package proxy

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Error codes begin with their HTTP status. They are Confluent's if it has one for the cause.
const (
	codeMalformed      = 40000
	codeLogin          = 40101
	codeForbidden      = 40301
	codeNoTopic        = 40401
	codeNoPartition    = 40402
	codeOtherTopic     = 40900
	codeTooLarge       = 41300
	codeMediaType      = 41500
	codeOutOfRange     = 41600
	codeInvalid        = 42200
	codeNoKeySchema    = 42201
	codeNoValueSchema  = 42202
	codeConversion     = 42203
	codeInvalidSchema  = 42205
	codeThrottled      = 42900
	codeKafka          = 50002
	codeKafkaRetriable = 50003
	codeNotImplemented = 50100
	codeUnavailable    = 50300
)

// messageBytesMax limits a message, which can quote the request.
const messageBytesMax = 1000

var errBusy = problemf(codeUnavailable, "too many requests are in progress: try again")

// problem is an error as the caller gets it.
type problem struct {
	code    int
	message string
	// results has further members of the response, if records were sent to the brokers.
	results []byte
}

func problemf(code int, format string, args ...any) *problem {
	return &problem{code: code, message: fmt.Sprintf(format, args...)}
}

// problemOf keeps the text that wraps a problem, which names its place.
func problemOf(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return &problem{p.code, err.Error(), p.results}
	}
	return &problem{code: codeOf(err), message: err.Error()}
}

// codeOf returns the code for an error of the brokers.
func codeOf(err error) int {
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return codeLogin
	case fault.IsOneOf(err, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed):
		return codeForbidden
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return codeNoTopic
	case fault.TooLarge(err):
		return codeTooLarge
	case fault.MissingPartition(err): // it exists, and the producer is about to learn that
		return codeUnavailable
	case fault.Refused(err), errors.Is(err, kerr.CorruptMessage):
		return codeInvalid
	case fault.Incurable(err):
		return codeKafka
	}
	return codeUnavailable
}

func (p *problem) Error() string { return p.message }

func (p *problem) status() int { return p.code / 100 }

// ServeHTTP implements http.Handler.
func (p *problem) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch p.code {
	case codeLogin:
		w.Header().Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
	case codeThrottled:
		w.Header().Set("Retry-After", fmt.Sprint(callers.RetryInterval.Seconds()))
	case codeUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	message := text.Clip(p.message, messageBytesMax)
	if r.Method == http.MethodPost && p.results == nil {
		message += "; no record was written"
	}
	body := appendString(fmt.Appendf(nil, `{"error_code":%d,"message":`, p.code), message)
	if p.results != nil {
		body = append(append(body, ','), p.results...)
	}
	respond(w, p.status(), mediaType, append(body, "}\n"...))
}

// appendString appends a JSON string. It replaces bytes that are not UTF-8.
func appendString[T []byte | string](dst []byte, s T) []byte {
	dst, _ = jsontext.AppendQuote(dst, s)
	return dst
}

func appendNumber(dst []byte, before string, n int64) []byte {
	return strconv.AppendInt(append(dst, before...), n, 10)
}
