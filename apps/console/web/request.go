package web

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// Request is a request of a user.
type Request struct {
	HTTP *http.Request
	User *User

	site    *Site
	section *Section
}

// parse reads the query and the form.
func (r *Request) parse(w http.ResponseWriter) error {
	r.HTTP.Body = http.MaxBytesReader(w, r.HTTP.Body, BodyMax)
	err := r.HTTP.ParseForm()
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return Errorf(http.StatusRequestEntityTooLarge, "The form is larger than %s. Use the command line.", text.Bytes(BodyMax))
	}
	if err != nil {
		return Invalid("The address or the form cannot be read: %v.", err)
	}
	return nil
}

// Context ends when the browser leaves, or when the page has waited too long.
func (r *Request) Context() context.Context { return r.HTTP.Context() }

// Admin returns the user's client of package admin.
func (r *Request) Admin() *admin.Client { return admin.NewClient(r.User.Kafka) }

// Kadm returns the user's client of package kadm.
func (r *Request) Kadm() *kadm.Client { return kadm.NewClient(r.User.Kafka) }

// Value returns a value of the form or else of the query, exactly as it was sent.
func (r *Request) Value(name string) string { return r.HTTP.Form.Get(name) }

// Typed returns a value that somebody has typed or pasted, without blanks around it.
func (r *Request) Typed(name string) string {
	return strings.TrimSpace(strings.TrimPrefix(r.Value(name), "\ufeff"))
}

// Lines returns the value of a text area. Browsers send each of its line ends as \r\n.
func (r *Request) Lines(name string) string { return strings.ReplaceAll(r.Value(name), "\r\n", "\n") }

// Number returns a whole number from least to most, or standard if the value is empty. It may have
// separators as the pages show them.
func (r *Request) Number(name string, standard, least, most int64) (int64, error) {
	typed := r.Typed(name)
	if typed == "" {
		return standard, nil
	}
	n, err := strconv.ParseInt(strings.ReplaceAll(typed, ",", ""), 10, 64)
	if err != nil || n < least || n > most || strings.Contains(typed, ",") && typed != text.Count(n) {
		return 0, Invalid("%s is %q: write a whole number from %s to %s.", name, text.Clip(typed, 40), text.Count(least), text.Count(most))
	}
	return n, nil
}

// Here returns the address of this page with other values. pairs are names and values in turn; an
// empty value removes its name.
func (r *Request) Here(pairs ...string) string {
	return address(strings.TrimPrefix(r.HTTP.URL.Path, "/"), r.queryWith(pairs...))
}

func (r *Request) queryWith(pairs ...string) url.Values {
	query := r.HTTP.URL.Query()
	delete(query, doneKey)
	for i := 0; i+1 < len(pairs); i += 2 {
		query.Set(pairs[i], pairs[i+1])
	}
	maps.DeleteFunc(query, func(_ string, values []string) bool { return len(values) == 1 && values[0] == "" })
	return query
}

// Command returns a command of troupe, such as "topic delete", for this user and cluster.
func (r *Request) Command(name string, args []string, flags ...string) text.Command {
	return text.Command{Name: "troupe " + name, Args: args, Flags: flags}.With(r.User.KafkaFlags...)
}
