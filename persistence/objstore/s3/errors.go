package s3

import (
	"context"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/persistence/objstore"
)

// quotedMax is how much of a server's text an error repeats.
const quotedMax = 400

// mayLackCRC reports whether a server may have refused an upload for its CRC-32C. Servers have many
// codes for that, even SignatureDoesNotMatch, so any refusal counts until one has been accepted.
func mayLackCRC(err error, wasAccepted bool) bool {
	switch r := minio.ToErrorResponse(err); {
	case r.StatusCode == http.StatusNotImplemented, r.Code == "InvalidArgument", r.Code == "InvalidRequest":
		return true
	case wasAccepted, r.StatusCode == 0:
		return false
	default:
		return !isBusy(r.StatusCode, r.Code) || r.Code == "BadDigest" || strings.Contains(r.Code, "Checksum")
	}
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
	if failed, is := errors.AsType[*keysError](err); is {
		return failed
	}
	server := b.endpoint
	if ctx.Err() != nil {
		return fmt.Errorf("%s does not answer in time", server)
	}
	if response := minio.ToErrorResponse(err); response.StatusCode != 0 {
		response.Message = b.keys.hide(response.Message)
		if IsAboutKeys(response) {
			b.keys.Expire() // their source may have newer ones
		}
		return explainResponse(response, place{server, b.name, b.router.currentRegion(), b.keys.source})
	}
	if failed, is := errors.AsType[*url.Error](err); is {
		err = failed.Err
	}
	_, notXML := errors.AsType[*xml.SyntaxError](err)
	_, otherXML := errors.AsType[xml.UnmarshalError](err)
	switch {
	case isUntrusted(err):
		return objstore.Misconfiguredf("the certificate of %s is not trusted (%v): correct the endpoint, or name its authority in SSL_CERT_FILE",
			server, err)
	case lacksTLS(err):
		return objstore.Misconfiguredf("%s does not speak TLS: write the endpoint with http://", server)
	case notXML || otherXML || errors.Is(err, errNotS3):
		return fmt.Errorf("%s does not answer as S3: check that the endpoint has the port of its API", server)
	}
	return fmt.Errorf("%s cannot be reached: %s", server, b.keys.hide(err.Error()))
}

// IsTransient reports whether a request of minio-go may succeed later, with the same settings.
func IsTransient(err error) bool {
	if r := minio.ToErrorResponse(err); r.StatusCode != 0 {
		return isBusy(r.StatusCode, r.Code)
	}
	return !isUntrusted(err) && !lacksTLS(err)
}

func isUntrusted(err error) bool {
	_, is := errors.AsType[*tls.CertificateVerificationError](err)
	return is
}

func lacksTLS(err error) bool {
	_, is := errors.AsType[tls.RecordHeaderError](err)
	return is || errors.Is(err, http.ErrSchemeMismatch)
}

// place is the destination of a request, as errors name it.
type place struct {
	server, bucket, region string
	// source is where the keys are from.
	source string
}

// remedy returns the advice for keys from variables, or else names their source.
func (p place) remedy(forVariables string) string {
	if p.source == variablesSource {
		return forVariables
	}
	return "check the keys of " + p.source
}

// IsAboutKeys reports whether a response refuses the access key or the session token.
func IsAboutKeys(r minio.ErrorResponse) bool {
	return slices.Contains([]string{"InvalidAccessKeyId", "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"}, r.Code)
}

// IsAboutRegion reports whether a response places the bucket in another region.
func IsAboutRegion(r minio.ErrorResponse) bool {
	switch r.Code {
	case "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect", "IllegalLocationConstraintException":
		return true
	}
	return r.StatusCode == http.StatusMovedPermanently && r.Region != ""
}

// isBusy reports whether a response asks for the same request again, later. So does the response to
// a body that was damaged on its way.
func isBusy(status int, code string) bool {
	const clientClosedRequest = 499 // of nginx
	switch status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests, clientClosedRequest:
		return true
	case http.StatusNotImplemented, http.StatusInsufficientStorage:
		return false
	}
	words := []string{"Throttl", "SlowDown", "RequestLimitExceeded", "RequestTimeout", "IncompleteBody", "BadDigest", "ChecksumMismatch",
		"InternalException", "IDPCommunicationError"}
	return status/100 == 5 || status/100 == 2 || slices.ContainsFunc(words, func(word string) bool { return strings.Contains(code, word) })
}

func quote(text string) string {
	if len(text) > quotedMax {
		text = text[:quotedMax] + "..."
	}
	return strconv.Quote(text)
}

// explainResponse decides whether a response is waited out, and names its cause and remedy.
func explainResponse(r minio.ErrorResponse, p place) error {
	text := quote(r.Message)
	answer := fmt.Sprintf("%s answers with status %d: %s", p.server, r.StatusCode, text)
	if r.Code != "" && !strings.Contains(r.Code, " ") { // otherwise it is the status
		answer = fmt.Sprintf("%s answers with status %d, %.60s: %s", p.server, r.StatusCode, r.Code, text)
	}
	about := strings.ToLower(r.Code + " " + r.Message)
	switch {
	case isBusy(r.StatusCode, r.Code):
		return errors.New(answer)
	case r.Code == "NoSuchBucket":
		return objstore.Misconfiguredf("%s has no bucket %s: create it, or correct the URL or the endpoint", p.server, p.bucket)
	case r.Code == "InvalidAccessKeyId":
		return objstore.Misconfiguredf("%s does not know the access key: %s", p.server, p.remedy("correct AWS_ACCESS_KEY_ID or the endpoint"))
	case r.Code == "SignatureDoesNotMatch":
		return objstore.Misconfiguredf("%s refuses the secret key: %s", p.server, p.remedy("correct AWS_SECRET_ACCESS_KEY"))
	case IsAboutKeys(r):
		return objstore.Misconfiguredf("%s refuses the session token as expired or invalid (%s): %s", p.server, r.Code,
			p.remedy("renew or unset AWS_SESSION_TOKEN"))
	case r.Code == "RequestTimeTooSkewed":
		return objstore.Deniedf("the clocks of %s and this machine differ too much: set them right", p.server)
	case IsAboutRegion(r):
		return objstore.Misconfiguredf("the bucket %s is not in the region %q: correct the region or the endpoint, or leave them out (%s answers %s)",
			p.bucket, p.region, p.server, quote(strings.TrimSpace(r.Region+" "+r.Message)))
	case r.Code == "InvalidObjectState":
		return objstore.Deniedf("the object is archived (%s): restore it in the bucket, and remove the lifecycle rule that archives objects", answer)
	case strings.Contains(about, "kms"):
		return objstore.Misconfiguredf("%s; check the KMS key and the URL's options %s and %s, and allow kms:GenerateDataKey and kms:Decrypt",
			answer, sseOption, keyOption)
	case r.Code == "AccessDenied":
		return objstore.Misconfiguredf("%s denies access to the bucket %s (%s): %s, and allow s3:ListBucket, s3:GetObject, s3:PutObject and "+
			"s3:DeleteObject; a policy that demands encryption needs ?%s= in the URL", p.server, p.bucket, text,
			p.remedy("check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"), sseOption)
	case r.StatusCode == http.StatusBadRequest && strings.Contains(r.Message, "HTTPS"):
		return objstore.Misconfiguredf("%s speaks only TLS: write the endpoint with https://", p.server)
	case strings.Contains(about, "encryption"):
		return objstore.Misconfiguredf("%s; check the URL's option %s", answer, sseOption)
	}
	return objstore.Deniedf("%s", answer)
}
