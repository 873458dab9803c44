package s3

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"
)

var errNotS3 = errors.New("the response is not one of S3")

// OnlyS3 is the transport of every S3 client. It refuses the responses of a server that is no
// store, such as a proxy with a page for its outages. minio-go would take them for a finished
// upload or deletion, an object's content, an empty listing or the name of a region.
func OnlyS3(next http.RoundTripper) http.RoundTripper { return onlyS3{next} }

type onlyS3 struct{ http.RoundTripper }

func (o onlyS3) RoundTrip(q *http.Request) (*http.Response, error) {
	r, err := o.RoundTripper.RoundTrip(q)
	if err == nil && r.StatusCode == http.StatusNotFound && q.Method != http.MethodHead && q.URL.RawQuery == "" {
		return checkNotFound(r)
	}
	if err != nil || r.StatusCode/100 != 2 || isStoresSuccess(q, r) {
		return r, err
	}
	_ = r.Body.Close() // it was only read
	return nil, errNotS3
}

func isStoresSuccess(q *http.Request, r *http.Response) bool {
	const digestDigits = 32
	tag := strings.Trim(r.Header.Get("ETag"), `"`)
	hasID := r.Header.Get("X-Amz-Request-Id") != ""
	switch query := q.URL.Query(); {
	case query.Has("list-type"), query.Has("location"):
		return hasBucketDocument(r)
	case q.Method == http.MethodDelete:
		return r.StatusCode == http.StatusNoContent || hasID
	case strings.HasPrefix(r.Header.Get("Content-Type"), "text/html"):
		// An object can be a page too. Web servers make their tags of a file's time and size.
		hasDigest := len(tag)-len(strings.TrimLeft(tag, "0123456789abcdefABCDEF")) >= digestDigits
		return hasDigest || (tag != "" && (hasID || r.ContentLength == 0))
	}
	return q.Method != http.MethodPut || tag != ""
}

// bucketElement finds the root of a listing or a location. Servers differ in its exact name.
var bucketElement = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`<(\w+:)?(ListBucket|ListObjects|LocationConstraint)`)
})

// hasBucketDocument looks at the start of a body without consuming it.
func hasBucketDocument(r *http.Response) bool {
	buffered := bufio.NewReader(r.Body)
	start, _ := buffered.Peek(buffered.Size()) // a document that breaks off fails in its decoder
	r.Body = struct {
		io.Reader
		io.Closer
	}{buffered, r.Body}
	return bucketElement().Match(start)
}

// checkNotFound refuses a 404 without S3's error document, which minio-go would take for NoSuchKey.
func checkNotFound(r *http.Response) (*http.Response, error) {
	const documentMax = 64 << 10
	body, err := io.ReadAll(io.LimitReader(r.Body, documentMax))
	_ = r.Body.Close() // it was only read
	if err != nil || !bytes.Contains(body, []byte("<Code>")) {
		return nil, cmp.Or(err, errNotS3)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	return r, nil
}

// StatObject returns NoSuchKey only if the store itself reports that. A response to HEAD has no
// error document, so a read confirms a 404 without a request ID.
func StatObject(ctx context.Context, c *minio.Client, bucket, key string,
	o minio.StatObjectOptions) (minio.ObjectInfo, error) {
	info, err := c.StatObject(ctx, bucket, key, o)
	if r := minio.ToErrorResponse(err); r.Code != minio.NoSuchKey || r.RequestID != "" {
		return info, err
	}
	body, info, _, err := minio.Core{Client: c}.GetObject(ctx, bucket, key, o)
	if err != nil {
		return info, err
	}
	return info, body.Close()
}

// RemoveObject succeeds if the object is gone. Some stores confirm that with a bare 200, as a proxy
// would, so it then looks for the object.
func RemoveObject(ctx context.Context, c *minio.Client, bucket, key string) error {
	err := c.RemoveObject(ctx, bucket, key, minio.RemoveObjectOptions{})
	verdict := err
	if errors.Is(err, errNotS3) {
		_, verdict = StatObject(ctx, c, bucket, key, minio.StatObjectOptions{})
	}
	if minio.ToErrorResponse(verdict).Code == minio.NoSuchKey {
		return nil
	}
	return err
}
