package gcs

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/persistence/objstore/blob"
)

const (
	service          = "Google Cloud Storage"
	emulatorVariable = "STORAGE_EMULATOR_HOST"
)

// New returns a bucket, and sends no request.
func New(bucket string, o blob.Options) (blob.Client, error) { return NewWithToken(bucket, "", o) }

// NewWithToken is New with an access token that the caller has got. An empty one has no effect.
func NewWithToken(bucket, token string, o blob.Options) (blob.Client, error) {
	emulator := o.Variable(emulatorVariable)
	if emulator != "" && !strings.Contains(emulator, "://") {
		emulator = "http://" + emulator
	}
	endpoint, err := parseEndpoint(cmp.Or(o.Endpoint, emulator, "https://storage.googleapis.com"))
	if err := cmp.Or(err, CheckBucket(bucket)); err != nil {
		return nil, err
	}
	c := &client{Conn: blob.NewConn(service, endpoint, o), bucket: bucket}
	c.Explain = c.explain
	if token == "" {
		c.login, err = findLogin(o)
	} else {
		c.login = blob.Source{Name: "the access token", Remedy: "get a new one", Secrets: []string{token},
			Fetch: func(context.Context, *http.Client) (blob.Token, error) {
				return blob.Token{Value: token, Expires: time.Now().Add(time.Hour)}, nil
			}}
	}
	if err == nil && c.login.Fetch != nil {
		err = c.UseTokens(c.login)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// CheckBucket refuses a name that Google does not allow.
func CheckBucket(name string) error {
	if !regexp.MustCompile(`^[a-z0-9][-_.a-z0-9]+[a-z0-9]$`).MatchString(name) || len(name) > 222 {
		return blob.Errorf(blob.BadContainer, "a bucket's name has 3 or more lowercase letters, digits, -, _ and .").
			Advise("write gs://BUCKET/PREFIX")
	}
	return nil
}

// CheckEndpoint refuses an invalid endpoint.
func CheckEndpoint(text string) error {
	_, err := parseEndpoint(text)
	return err
}

// parseEndpoint accepts the path with which Google's tools write an endpoint.
func parseEndpoint(text string) (*url.URL, error) {
	u, err := blob.ParseEndpoint(strings.TrimSuffix(strings.TrimRight(text, "/"), "/storage/v1"))
	if err == nil && u.Path != "" {
		return nil, blob.Errorf(blob.BadEndpoint, "the endpoint has a path").
			Advise("write https://HOST[:PORT], without the bucket")
	}
	return u, err
}
