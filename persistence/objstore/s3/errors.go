package s3

import (
	"context"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/persistence/objstore"
)

// quotedMax is how much of a server's text an error repeats.
const quotedMax = 200

var errNotS3 = errors.New("the response is not one of S3")

// onlyS3 refuses the successes of a server that is no store, such as a proxy with a page for its
// outages. minio-go would take them for a finished upload and for an empty listing.
type onlyS3 struct{ http.RoundTripper }

func (o onlyS3) RoundTrip(q *http.Request) (*http.Response, error) {
	r, err := o.RoundTripper.RoundTrip(q)
	if err != nil || r.StatusCode/100 != 2 {
		return r, err
	}
	isPage := strings.HasPrefix(r.Header.Get("Content-Type"), "text/html")
	untagged := r.Header.Get("ETag") == ""
	if q.Method == http.MethodPut && untagged || q.Method == http.MethodGet && isPage && (untagged || q.URL.RawQuery != "") {
		_ = r.Body.Close() // it was not read
		return nil, errNotS3
	}
	return r, nil
}

// isUnsupported reports whether a server may have refused a request for a header that it lacks.
func isUnsupported(err error) bool {
	r := minio.ToErrorResponse(err)
	return r.StatusCode == http.StatusNotImplemented || r.Code == "InvalidArgument" || r.Code == "InvalidRequest"
}

// explain returns an error with cause and remedy, and without keys. It is an objstore.Misconfigured
// if no retry can help.
func (b *Bucket) explain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if b.open.Err() != nil {
		return objstore.ErrClosed
	}
	server := b.client.EndpointURL()
	if ctx.Err() != nil {
		return fmt.Errorf("%s does not answer in time", server)
	}
	if response := minio.ToErrorResponse(err); response.StatusCode != 0 {
		return b.explainResponse(response)
	}
	if failed, is := errors.AsType[*url.Error](err); is {
		err = failed.Err
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	_, notXML := errors.AsType[*xml.SyntaxError](err)
	_, otherXML := errors.AsType[xml.UnmarshalError](err)
	switch {
	case untrusted:
		return objstore.Misconfiguredf("the certificate of %s is not trusted (%v): correct the endpoint, or name its authority in SSL_CERT_FILE",
			server, err)
	case notTLS || errors.Is(err, http.ErrSchemeMismatch):
		return objstore.Misconfiguredf("%s does not speak TLS: write the endpoint with http://", server)
	case notXML || otherXML || errors.Is(err, errNotS3):
		return fmt.Errorf("%s does not answer as S3: check that the endpoint has the port of its API", server)
	}
	return fmt.Errorf("%s cannot be reached: %s", server, b.withoutKeys(err.Error()))
}

func (b *Bucket) explainResponse(r minio.ErrorResponse) error {
	server, text := b.client.EndpointURL(), b.withoutKeys(r.Message)
	if len(text) > quotedMax {
		text = text[:quotedMax] + "..."
	}
	text = strconv.Quote(text)
	switch r.Code {
	case "NoSuchBucket":
		return objstore.Misconfiguredf("%s has no bucket %s: create it, or correct the URL or the endpoint", server, b.name)
	case "InvalidAccessKeyId":
		return objstore.Misconfiguredf("%s does not know the access key: correct AWS_ACCESS_KEY_ID or the endpoint", server)
	case "SignatureDoesNotMatch":
		return objstore.Misconfiguredf("%s refuses the secret key: correct AWS_SECRET_ACCESS_KEY", server)
	case "ExpiredToken", "InvalidToken", "InvalidTokenId":
		return objstore.Misconfiguredf("%s refuses the session token: renew or unset AWS_SESSION_TOKEN", server)
	case "RequestTimeTooSkewed":
		return fmt.Errorf("the clocks of %s and this machine differ too much: set them right", server)
	case "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect", "IllegalLocationConstraintException":
		return objstore.Misconfiguredf("the bucket %s is not in the region %q: correct the region, or leave it out (%s answers %s)",
			b.name, b.region, server, text)
	case "AccessDenied":
		return objstore.Misconfiguredf("%s denies access to the bucket %s (%s): check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and allow "+
			"s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject", server, b.name, text)
	}
	if r.StatusCode == http.StatusBadRequest && strings.Contains(r.Message, "HTTPS") {
		return objstore.Misconfiguredf("%s speaks only TLS: write the endpoint with https://", server)
	}
	return fmt.Errorf("%s answers with status %d: %s", server, r.StatusCode, text)
}

// withoutKeys removes the keys from a server's text. Garage repeats an access key that it lacks.
func (b *Bucket) withoutKeys(text string) string {
	if b.keys.IsExpired() { // getting them would be a request
		return text
	}
	value, _ := b.keys.GetWithContext(nil)
	for _, key := range []string{value.SessionToken, value.SecretAccessKey, value.AccessKeyID} {
		if key != "" {
			text = strings.ReplaceAll(text, key, "[hidden]")
		}
	}
	return text
}
