package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/tags"

	"github.com/troupe-broker/troupe/apps/connect/shared/dial"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/objstore/s3"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// requestTimeout limits a request without a body. A body adds a second for each bytesPerSecond.
	requestTimeout = 30 * time.Second
	bytesPerSecond = 128 << 10

	writerMetadata = "Troupe-Writer"
)

// bucket is a bucket of a server with S3's protocol.
type bucket struct {
	client    *minio.Client
	transport *http.Transport
	name      string
	// reading has the encryption, whose key a read needs with SSE-C.
	reading minio.GetObjectOptions
	acl     string
	// requiresTags fails a write whose tags are refused.
	requiresTags bool
	log          *slog.Logger
}

func openBucket(t *connect.Task, endpoint *url.URL) (Store, error) {
	c := t.Config
	transport, err := newTransport(c, "s3.proxy")
	if err != nil {
		return nil, err
	}
	b := &bucket{name: trimmed(c, "s3.bucket.name"), transport: transport, acl: c.Text("s3.acl.canned"), log: t.Log,
		requiresTags: c.Text("s3.object.behavior.on.tagging.error") == "fail"}
	keys, keysErr := credentialsFor(c, endpoint, transport)
	b.reading.ServerSideEncryption, err = encryptionOf(c, endpoint)
	err = errors.Join(keysErr, err)
	if b.name == "" {
		err = errors.Join(err, connect.Invalid("s3.bucket.name", "it is required, unless store.url names a directory"))
	} else if s3utils.CheckValidBucketName(b.name) != nil {
		err = errors.Join(err, connect.Invalid("s3.bucket.name", "write only the bucket's name, and a prefix in topics.dir"))
	}
	region := strings.TrimSpace(c.Text("s3.region"))
	if s3.CheckRegion(region) != nil {
		err = errors.Join(err, connect.Invalid("s3.region", "write a name such as eu-west-1"))
	}
	if err != nil {
		return nil, err
	}
	b.client, err = minio.New(endpoint.Host,
		&minio.Options{Creds: keys, Secure: endpoint.Scheme == "https", Region: region, MaxRetries: 3,
			Transport: s3.OnlyS3(b.transport)})
	if err != nil {
		return nil, connect.Invalid("store.url", "%v", err)
	}
	// Private networks resolve only the names without "dualstack".
	b.client.SetS3EnableDualstack(strings.Contains(endpoint.Host, ".dualstack."))
	return b, nil
}

func (b *bucket) Close() error {
	b.transport.CloseIdleConnections()
	return nil
}

func withTimeout(ctx context.Context, bytes int) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, requestTimeout+time.Duration(bytes/bytesPerSecond)*time.Second)
}

// explain names the setting that is the likely cause of an error, and marks a transient one.
func (b *bucket) explain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if isTransientInS3(err) {
		return transient{b.blameSetting(err)}
	}
	return b.blameSetting(err)
}

func isTransientInS3(err error) bool {
	if denied, isRole := errors.AsType[roleError](err); isRole {
		return !objstore.IsPermanent(denied.error)
	}
	// A connector also waits for room, since its topics keep the records.
	return s3.IsTransient(err) || minio.ToErrorResponse(err).StatusCode == http.StatusInsufficientStorage
}

func (b *bucket) blameSetting(err error) error {
	response := minio.ToErrorResponse(err)
	message := text.Escape(text.Clip(err.Error(), 300))
	if denied, isRole := errors.AsType[roleError](err); isRole {
		return withOutage(denied.error, connect.Invalid(roleSetting, "the role cannot be assumed: %s", message))
	}
	if response.StatusCode == http.StatusProxyAuthRequired {
		return connect.Invalid("s3.proxy.user", "the proxy refuses the login")
	}
	switch code := response.Code; {
	case code == "":
		return withOutage(err, connect.Invalid("store.url", "%s does not answer as S3: %s", b.client.EndpointURL(), message))
	case code == "NoSuchBucket":
		return connect.Invalid("s3.bucket.name", "there is no bucket %s: create it", b.name)
	case code == "InvalidAccessKeyId":
		return connect.Invalid("aws.access.key.id", "the server does not know this key")
	case code == "SignatureDoesNotMatch":
		return connect.Invalid("aws.secret.access.key", "it is not the secret of the access key")
	case s3.IsAboutKeys(response):
		return connect.Invalid("aws.session.token", "it is wrong, or has expired")
	case s3.IsAboutRegion(response):
		return connect.Invalid("s3.region", "the bucket is in another region: %s", message)
	case code == "AccessDenied":
		return connect.Invalid("aws.access.key.id", "access to %s is denied: allow s3:ListBucket, s3:GetObject, and for a sink s3:PutObject",
			b.name)
	}
	return connect.Invalid("store.url", "%s answers with status %d: %s", b.client.EndpointURL(), response.StatusCode, message)
}

// withOutage marks an error as an outage if its cause is a failed connection.
func withOutage(cause, err error) error {
	if dial.Failed(cause) {
		return connect.Unavailable(err)
	}
	return err
}

func (b *bucket) Check(ctx context.Context, prefix string) error {
	ctx, cancel := withTimeout(ctx, 0)
	defer cancel()
	for info := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix, MaxKeys: 1, Recursive: true}) {
		return b.explain(info.Err)
	}
	return b.explain(ctx.Err())
}

func (b *bucket) Stat(ctx context.Context, key string) (Object, error) {
	ctx, cancel := withTimeout(ctx, 0)
	defer cancel()
	info, err := s3.StatObject(ctx, b.client, b.name, key, b.reading)
	if minio.ToErrorResponse(err).Code == "NoSuchKey" {
		return Object{}, fs.ErrNotExist
	}
	return Object{Key: key, Size: info.Size, Version: info.ETag}, b.explain(err)
}

func (b *bucket) putOptions() minio.PutObjectOptions {
	// One request leaves no parts behind after a crash.
	options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, DisableContentSha256: true, UserMetadata: map[string]string{},
		ServerSideEncryption: b.reading.ServerSideEncryption}
	if b.acl != "" {
		options.UserMetadata["X-Amz-Acl"] = b.acl
	}
	return options
}

func (b *bucket) put(ctx context.Context, key string, data []byte, options minio.PutObjectOptions) error {
	ctx, cancel := withTimeout(ctx, len(data))
	defer cancel()
	_, err := b.client.PutObject(ctx, b.name, key, bytes.NewReader(data), int64(len(data)), options)
	return err
}

func (b *bucket) Replace(ctx context.Context, key string, data []byte) error {
	return b.explain(b.put(ctx, key, data, b.putOptions()))
}

func (b *bucket) Create(ctx context.Context, key, writer string, data []byte, tags map[string]string) error {
	plain := b.putOptions()
	plain.UserMetadata[writerMetadata] = writer
	plain.UserTags = tags
	conditional := plain
	conditional.SetMatchETagExcept("*")
	err := b.put(ctx, key, data, conditional)
	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusPreconditionFailed:
		return fs.ErrExist
	case http.StatusNotImplemented: // the server has no conditional writes
		err = b.put(ctx, key, data, plain)
	}
	if code := minio.ToErrorResponse(err).Code; tags != nil && (code == "AccessDenied" || code == "NotImplemented") {
		if b.requiresTags {
			return connect.Invalid("s3.object.tagging", "an object with tags is refused (%s): allow s3:PutObject and s3:PutObjectTagging", code)
		}
		b.log.Warn("an object with tags is refused, and is sent without them: allow s3:PutObjectTagging", "key", key)
		return b.Create(ctx, key, writer, data, nil)
	}
	return b.explain(err)
}

func (b *bucket) Delete(ctx context.Context, key string) error {
	ctx, cancel := withTimeout(ctx, 0)
	defer cancel()
	err := s3.RemoveObject(ctx, b.client, b.name, key)
	if minio.ToErrorResponse(err).Code == "AccessDenied" {
		return connect.Invalid("aws.access.key.id", "access to %s is denied: allow s3:DeleteObject", b.name)
	}
	return b.explain(err)
}

func (b *bucket) Writer(ctx context.Context, key string) (string, error) {
	ctx, cancel := withTimeout(ctx, 0)
	defer cancel()
	info, err := s3.StatObject(ctx, b.client, b.name, key, b.reading)
	return info.UserMetadata[writerMetadata], b.explain(err)
}

func (b *bucket) Recover(ctx context.Context, key string) (bool, error) {
	_, err := b.Stat(ctx, key)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (b *bucket) ReadAt(ctx context.Context, o Object, p []byte, offset int64) error {
	ctx, cancel := withTimeout(ctx, len(p))
	defer cancel()
	options := b.reading
	if err := cmp.Or(options.SetMatchETag(o.Version), options.SetRange(offset, offset+int64(len(p))-1)); err != nil {
		return err
	}
	body, info, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, o.Key, options)
	if response := minio.ToErrorResponse(err); response.Code == "NoSuchKey" || response.StatusCode == http.StatusPreconditionFailed {
		return ErrChanged
	}
	if err != nil {
		return b.explain(err)
	}
	defer body.Close()
	if info.Size != int64(len(p)) {
		return fmt.Errorf("the server sends %d bytes for a range of %d", info.Size, len(p))
	}
	_, err = io.ReadFull(body, p)
	return b.explain(err)
}

func (b *bucket) List(ctx context.Context, prefix string, _ time.Duration, visit func(Object, bool) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(requestTimeout, func() { cancel(context.DeadlineExceeded) })
	defer silence.Stop()
	for info := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if info.Err != nil {
			return b.explain(cmp.Or(context.Cause(ctx), info.Err))
		}
		silence.Reset(requestTimeout)
		o := Object{Key: info.Key, Size: info.Size, Version: strings.Trim(info.ETag, `"`), Modified: info.LastModified.UnixMilli()}
		if err := visit(o, true); err != nil {
			return err
		}
	}
	return b.explain(context.Cause(ctx))
}

// CheckTags returns an error for tags that S3 refuses. The library would leave them out in silence.
func CheckTags(all map[string]string) error {
	_, err := tags.NewTags(all, true)
	return err
}
