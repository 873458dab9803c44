package kafkatools

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// errReported is the error of a tool that has printed its failure itself.
var errReported = errors.New("the tool has failed")

// usageError is a mistake on the command line.
type usageError string

func (e usageError) Error() string { return string(e) }

func usagef(format string, args ...any) error {
	return usageError(fmt.Sprintf(format, args...))
}

// exception is an error that Kafka's tools print with the name of its Java class.
type exception struct {
	class   string
	message string
	cause   error
}

func (e *exception) Error() string { return e.message }
func (e *exception) Unwrap() error { return e.cause }

const kafkaErrors = "org.apache.kafka.common.errors."

// irregularClasses has the exceptions whose names do not follow from those of their error codes.
var irregularClasses = map[*kerr.Error]string{
	kerr.NonEmptyGroup:            "GroupNotEmpty",
	kerr.RequestTimedOut:          "Timeout",
	kerr.SaslAuthenticationFailed: "SaslAuthentication",
}

// javaMessages has the default messages in which Java differs from franz-go.
var javaMessages = map[*kerr.Error]string{
	kerr.TopicAuthorizationFailed: "Topic authorization failed.",
	kerr.GroupAuthorizationFailed: "Group authorization failed.",
	kerr.InvalidGroupID:           "The group id is invalid.",
}

// responseError returns the error for a code and a message in a response. It is nil for code 0.
func responseError(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	if message == nil {
		return newException(kerr.TypedErrorForCode(code), "")
	}
	return newException(kerr.TypedErrorForCode(code), *message)
}

// newException returns Java's form of an error code. An empty message stands for the default.
func newException(code *kerr.Error, message string) error {
	class := ""
	for word := range strings.SplitSeq(strings.TrimSuffix(code.Message, "_FAILED"), "_") {
		class += word[:1] + strings.ToLower(word[1:])
	}
	return &exception{
		class:   kafkaErrors + cmp.Or(irregularClasses[code], class) + "Exception",
		message: cmp.Or(message, javaMessages[code], code.Description),
		cause:   code,
	}
}

// withClass returns the text of an error after the name of its class, as Java's toString does.
func withClass(err error) string {
	if e, ok := errors.AsType[*exception](err); ok {
		return e.class + ": " + e.message
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return withClass(newException(code, ""))
	}
	return err.Error()
}

// rethrown returns an error as Java wraps it, once for the result of a future and once more for
// each method that cannot throw it. Each wrapper puts a class before the message.
func rethrown(err error, times int) error {
	for ; err != nil && times > 0; times-- {
		err = &exception{class: "java.util.concurrent.ExecutionException", message: withClass(err), cause: err}
	}
	return err
}
