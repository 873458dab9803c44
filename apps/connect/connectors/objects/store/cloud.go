package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore/blob"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// cloudWriterMetadata has only letters, since Azure allows no hyphen.
	cloudWriterMetadata = "troupewriter"
	// cloudNameBytesMax leaves room for two suffixes within the 1,024 of both services.
	cloudNameBytesMax = 1000
)

// cloud is a prefix in a container of Azure or a bucket of Google.
type cloud struct {
	client blob.Client
	// prefix is empty or ends in a slash.
	prefix string
	// encoding is the Content-Encoding of new objects.
	encoding string
	// checkName refuses the names that the service does not take.
	checkName func(string) error
	sources   sources
}

// sources names the settings from which a client was made.
type sources struct {
	endpoint, account, container, credentials string
	// variables has pairs of a variable and the setting that has given its value.
	variables []string
}

// explain names the setting that is the likely cause of an error.
func (s sources) explain(err error) error {
	failed, is := errors.AsType[*blob.Error](err)
	if !is {
		return err
	}
	setting, message := s.endpoint, strings.NewReplacer(s.variables...).Replace(failed.Error())
	switch failed.Cause {
	case blob.Unavailable:
		return transient{withOutage(err, connect.Invalid(setting, "%s", message))}
	case blob.BadAccount:
		setting = s.account
	case blob.BadContainer, blob.Refused:
		setting = s.container
	case blob.BadCredentials:
		setting = s.credentials
	case blob.Forbidden:
		setting = s.credentials
		message += " (a source only lists and reads, and a sink also writes)"
	}
	return withOutage(err, connect.Invalid(setting, "%s", message))
}

// CheckKey returns an error for a key that S3 takes and this store does not. Its record is then
// rejected, before an upload that can never succeed is committed.
func CheckKey(s Store, key string) error {
	switch c, is := s.(*cloud); {
	case !is:
		return nil
	case len(c.prefix)+len(key) > cloudNameBytesMax:
		return fmt.Errorf("the object's key and the prefix of store.url would exceed %d bytes", cloudNameBytesMax)
	default:
		return c.checkName(c.prefix + key)
	}
}

func (c *cloud) Close() error { return c.client.Close() }

func (c *cloud) Check(ctx context.Context, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout) // pages can be empty without end
	defer cancel()
	err := c.List(ctx, prefix, 0, func(Object, bool) error { return fs.SkipAll })
	switch {
	case errors.Is(err, fs.SkipAll):
		return nil
	case errors.Is(err, context.DeadlineExceeded):
		return connect.Invalid(c.sources.endpoint, "%s does not answer in time", c.client.Endpoint())
	}
	return err
}

func objectOf(key string, o blob.Object) Object {
	return Object{Key: key, Size: o.Size, Version: o.Version, Modified: o.Modified.UnixMilli()}
}

func (c *cloud) stat(ctx context.Context, key string) (blob.Object, error) {
	o, err := c.client.Stat(ctx, c.prefix+key)
	if errors.Is(err, logview.ErrNoObject) {
		return o, fs.ErrNotExist
	}
	return o, c.sources.explain(err)
}

func (c *cloud) Stat(ctx context.Context, key string) (Object, error) {
	o, err := c.stat(ctx, key)
	return objectOf(key, o), err
}

func (c *cloud) Writer(ctx context.Context, key string) (string, error) {
	o, err := c.stat(ctx, key)
	return o.Metadata[cloudWriterMetadata], err
}

func (c *cloud) Recover(ctx context.Context, key string) (bool, error) {
	_, err := c.stat(ctx, key)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (c *cloud) Create(ctx context.Context, key, writer string, data []byte, _ map[string]string) error {
	o := blob.PutOptions{IfAbsent: true, Encoding: c.encoding}
	if writer != "" {
		o.Metadata = map[string]string{cloudWriterMetadata: writer}
	}
	err := c.client.Put(ctx, c.prefix+key, data, o)
	if !errors.Is(err, blob.ErrExists) {
		return c.sources.explain(err)
	}
	// A directory of a hierarchical namespace takes a key too, and the sink would try it without end.
	if exists, err := c.Recover(ctx, key); !exists {
		return cmp.Or(err, errors.New("its key is taken, but not by an object: remove the directory of that name"))
	}
	return fs.ErrExist
}

func (c *cloud) Replace(ctx context.Context, key string, data []byte) error {
	return c.sources.explain(c.client.Put(ctx, c.prefix+key, data, blob.PutOptions{Encoding: c.encoding}))
}

func (c *cloud) Delete(ctx context.Context, key string) error {
	return c.sources.explain(c.client.Delete(ctx, c.prefix+key))
}

func (c *cloud) ReadAt(ctx context.Context, o Object, p []byte, offset int64) error {
	switch err := c.client.Read(ctx, c.prefix+o.Key, o.Version, [][]byte{p}, offset); {
	case errors.Is(err, blob.ErrChanged), errors.Is(err, logview.ErrNoObject), errors.Is(err, logview.ErrShortObject):
		return ErrChanged
	default:
		return c.sources.explain(err)
	}
}

func (c *cloud) List(ctx context.Context, prefix string, _ time.Duration, visit func(Object, bool) error) error {
	return c.sources.explain(c.client.List(ctx, c.prefix+prefix, func(o blob.Object) error {
		if key, isBelow := strings.CutPrefix(o.Name, c.prefix); isBelow {
			return visit(objectOf(key, o), true)
		}
		return nil
	}))
}
