// Package store keeps whole objects in S3, Azure Blob Storage, Google Cloud Storage or a directory.
// It is no stable API.
package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// ErrChanged is the error for reading an object that has been replaced or deleted.
var ErrChanged = errors.New("the object has changed while it was read")

// transient marks a failure that can end without a change of the settings.
type transient struct{ error }

func (t transient) Unwrap() error { return t.error }

// IsTransient reports whether an error is that of a store that is down, busy or full. Of these,
// connect.IsUnavailable covers only failed dials.
func IsTransient(err error) bool {
	_, is := errors.AsType[transient](err)
	return is || connect.IsUnavailable(err) || errors.Is(err, syscall.ENOSPC)
}

// Object describes an object.
type Object struct {
	// Key has names between slashes.
	Key  string
	Size int64
	// Version changes when the content does. It can also change without that.
	Version string
	// Born is the time of a file's creation, or 0 if it is unknown, as in a bucket.
	Born int64
	// Modified is the time of the last write in milliseconds, by the clock of the store.
	Modified int64
}

// Store is a bucket or a directory. It is safe for concurrent use. Errors that a setting causes are
// of connect.Invalid.
type Store interface {
	// Check tries the access below a prefix, and changes nothing.
	Check(ctx context.Context, prefix string) error
	// Stat returns fs.ErrNotExist if there is no such object.
	Stat(ctx context.Context, key string) (Object, error)
	// Create writes a whole object durably. It replaces none, and returns fs.ErrExist instead.
	// The object is marked with its writer and tagged, if the store can do that.
	Create(ctx context.Context, key, writer string, data []byte, tags map[string]string) error
	// Replace writes a whole object durably, in place of any that has the key.
	Replace(ctx context.Context, key string, data []byte) error
	// Delete succeeds if there is no such object. A crash can undo it.
	Delete(ctx context.Context, key string) error
	// Writer returns the mark of an object, or "" if it has none.
	Writer(ctx context.Context, key string) (string, error)
	// Recover reports whether a Create that a crash may have interrupted has left a durable object.
	Recover(ctx context.Context, key string) (exists bool, err error)
	// ReadAt fills p from a place within one version of an object.
	ReadAt(ctx context.Context, o Object, p []byte, offset int64) error
	// List visits all objects below a prefix, which is empty or ends in a slash. isSettled is false
	// for a file that was written less than settle ago.
	List(ctx context.Context, prefix string, settle time.Duration, visit func(o Object, isSettled bool) error) error
	Close() error
}

// Settings returns those of [Open].
func Settings() []connect.Setting {
	return slices.Concat([]connect.Setting{
		{Name: "store.url", Doc: "An endpoint such as http://localhost:9000, or a directory. The default is Amazon S3."},
		{Name: "s3.bucket.name", Doc: "The bucket. A directory has none."},
		{Name: "s3.region", Doc: "The region of the bucket. By default the endpoint is asked."},
		{Name: "aws.access.key.id", Doc: "The access key."},
		{Name: "aws.secret.access.key", Kind: connect.Password, Doc: "The secret of the access key."},
		{Name: "aws.session.token", Kind: connect.Password, Doc: "The token of a temporary access key."},
		{Name: providerSetting, Doc: "Keys, InstanceProfile for the role of the worker's machine, or Anonymous. Java's classes are accepted."},
	}, proxySettings("s3.proxy"), []connect.Setting{
		{Name: "storage.class", Choices: []string{"io.confluent.connect.s3.storage.S3Storage"}, Doc: "It has one value."},
		{Name: "s3.part.size", IsIgnored: true},
		{Name: "s3.part.retries", IsIgnored: true},
		{Name: "s3.retry.backoff.ms", IsIgnored: true},
		{Name: "s3.http.send.expect.continue", IsIgnored: true},
		{Name: "s3.path.style.access.enabled", IsIgnored: true},
		{Name: "s3.elastic.buffer.*", IsIgnored: true},
		{Name: "s3.wan.mode", IsIgnored: true},
		{Name: "retry.backoff.ms", IsIgnored: true},
	}, roleSettings(), protectionSettings())
}

// Open returns the S3 bucket or the directory of a task. It makes no connection.
func Open(t *connect.Task) (Store, error) {
	location := strings.TrimSpace(t.Config.Text("store.url"))
	if behaviorOf(t.Config).completesEndpoint && t.Config.Text("s3.bucket.name") != "" {
		location = cmp.Or(location, workerEndpoint())
		if location != "" && !strings.Contains(location, "/") {
			location = "https://" + location
		}
	}
	if location != "" && !strings.Contains(location, "://") {
		return openDirectory(t, location)
	}
	u, err := url.Parse(location)
	switch {
	case err != nil:
		return nil, connect.Invalid("store.url", "it is no URL")
	case u.Scheme == "file" && (u.Host != "" || u.RawQuery != "" || u.Fragment != ""):
		return nil, connect.Invalid("store.url", "write file:///PATH with three slashes, or only the path")
	case u.Scheme == "file":
		return openDirectory(t, u.Path)
	case u.Scheme == "gs":
		return nil, connect.Invalid("store.url", "gs:// needs connector.class=GcsSink or GcsSource")
	case u.Scheme == "azblob":
		return nil, connect.Invalid("store.url", "azblob:// needs connector.class=AzureBlobSink or AzureBlobSource")
	case location == "":
		return openBucket(t, &url.URL{Scheme: "https", Host: "s3.amazonaws.com"})
	case !isOrigin(u):
		return nil, connect.Invalid("store.url", "write https://HOST:PORT or a directory: bucket, prefix and keys have their own settings")
	}
	return openBucket(t, u)
}

// Reader reads one version of an object.
type Reader struct {
	Context context.Context
	Store   Store
	Object  Object
	// Err is the store's first error. It distinguishes an outage from an object with a wrong content.
	Err error
}

// ReadAt implements io.ReaderAt.
func (r *Reader) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 || offset >= r.Object.Size {
		return 0, io.EOF
	}
	n := int(min(int64(len(p)), r.Object.Size-offset))
	if r.Err == nil && n > 0 {
		r.Err = r.Store.ReadAt(r.Context, r.Object, p[:n], offset)
	}
	switch {
	case r.Err != nil:
		return 0, r.Err
	case n < len(p):
		return n, io.EOF
	}
	return n, nil
}
