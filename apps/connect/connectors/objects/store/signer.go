package store

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"regexp"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Signer adds Amazon's Signature Version 4 to a request with this body.
type Signer func(q *http.Request, body []byte) error

// NewSigner returns one for another service than S3, with the credentials and region of [Settings].
// Amazon's catalogs of tables are trusted with the worker's own credentials, as S3 is.
func NewSigner(c connect.Config, endpoint *url.URL, service string) (Signer, error) {
	catalogs := regexp.MustCompile(`^(glue|s3tables)((-fips)?\.[a-z0-9-]+\.amazonaws\.com(\.cn)?)$`)
	server := &url.URL{Scheme: endpoint.Scheme, Host: catalogs.ReplaceAllString(endpoint.Host, "s3$2")}
	source, err := credentialsFor(c, server, http.DefaultTransport)
	if err != nil {
		return nil, err
	}
	return func(q *http.Request, body []byte) error {
		keys, err := source.GetWithContext(&credentials.CredContext{Context: q.Context()})
		if err != nil {
			failed := connect.Invalid(providerSetting, "it gives no keys: %s", text.Escape(text.Clip(err.Error(), 300)))
			if isTransientInS3(err) {
				return transient{failed}
			}
			return failed
		}
		q.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
		// All services but S3 sign a path that is escaped twice.
		twice := q.Clone(q.Context())
		twice.URL.Path = q.URL.EscapedPath()
		q.Header = signer.SignV4WithServiceType(*twice, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken,
			trimmed(c, "s3.region"), service).Header
		return nil
	}, nil
}
