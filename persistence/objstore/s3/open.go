package s3

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/troupe-broker/troupe/persistence/objstore"
)

const (
	defaultTimeout = 30 * time.Second
	// idleConnections keeps one for each request that a node can have in flight.
	idleConnections = 520
	// writeBufferBytes is large for fewer system calls in an upload.
	writeBufferBytes = 256 << 10
)

// Options are how a bucket is reached. All are optional.
type Options struct {
	// Endpoint is the server's URL. The default is AWS_ENDPOINT_URL, the profile's, or Amazon's.
	Endpoint string
	// Region defaults to AWS_REGION, the profile's, or the one that the server reports.
	Region string
	// Timeout limits a call without a body, with its retries. The default is 30 s.
	Timeout time.Duration
	// Getenv reads the AWS_ variables; nil: os.Getenv.
	Getenv func(string) string
}

// Open returns a prefix of a bucket. It sends no request.
func Open(bucket, prefix string, e Encryption, o Options) (*Bucket, error) {
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	b := &Bucket{name: bucket, encryption: e, timeout: cmp.Or(o.Timeout, defaultTimeout)}
	if prefix != "" {
		b.prefix = prefix + "/"
	}
	if err := CheckLocation(bucket, prefix); err != nil {
		return nil, err
	}
	env, err := loadEnvironment(o.Getenv)
	if err != nil {
		return nil, err
	}
	to, err := findRoute(bucket, o, env)
	if err != nil {
		return nil, err
	}
	b.endpoint = to.endpoint.String()
	b.transport, err = newTransport(env)
	if err != nil {
		return nil, err
	}
	// The source of the keys fails before the request does, so that the error names it.
	b.keys, err = newKeyring(env, to.region, b.transport, b.timeout*2/3)
	if err != nil {
		return nil, err
	}
	if err := b.newClient(to); err != nil {
		return nil, objstore.Misconfiguredf("the endpoint is not valid: %v", err)
	}
	b.open, b.close = context.WithCancelCause(context.Background())
	return b, nil
}

// CheckLocation refuses a bucket or a prefix that no server can have.
func CheckLocation(bucket, prefix string) error {
	if s3utils.CheckValidBucketName(bucket) != nil || strings.Contains(bucket, ":") {
		return objstore.Misconfiguredf("the URL has no valid name of a bucket: write s3://BUCKET/PREFIX, and the server as the endpoint")
	}
	if prefix != "" && objstore.CheckPrefix(prefix+"/") != nil {
		return objstore.Misconfiguredf("the URL's prefix has an empty element, or one that begins with a dot: write s3://BUCKET/PREFIX")
	}
	return nil
}

// CheckRegion refuses an invalid Options.Region.
func CheckRegion(region string) error {
	if strings.Trim(strings.ToLower(region), "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
		return objstore.Misconfiguredf("the region is not valid: write a name such as eu-west-1")
	}
	return nil
}

// CheckEndpoint refuses an invalid Options.Endpoint.
func CheckEndpoint(endpoint string) error {
	if endpoint == "" {
		return nil
	}
	_, err := parseEndpoint(endpoint)
	return err
}

func newTransport(env *environment) (*http.Transport, error) {
	t, err := minio.DefaultTransport(true)
	if err != nil {
		return nil, err
	}
	t.MaxIdleConns = idleConnections
	t.MaxIdleConnsPerHost = idleConnections
	t.WriteBufferSize = writeBufferBytes
	bundle := env.setting("AWS_CA_BUNDLE", "ca_bundle")
	if bundle == "" {
		return t, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if pem, _ := os.ReadFile(env.expandHome(bundle)); !roots.AppendCertsFromPEM(pem) {
		return nil, objstore.Misconfiguredf("%s is no readable file with certificates: correct AWS_CA_BUNDLE, or ca_bundle in the profile", bundle)
	}
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	return t, nil
}

func (b *Bucket) newClient(to route) (err error) {
	b.router = &router{route: to, next: b.transport, keys: b.keys}
	options := &minio.Options{Creds: b.keys.Credentials, Secure: to.endpoint.Scheme == "https", Region: to.region, Transport: onlyS3{b.router},
		MaxRetries: attempts, BucketLookup: minio.BucketLookupPath}
	if to.subdomain != "" {
		options.BucketLookup = minio.BucketLookupDNS
	}
	b.client.Client, err = minio.New(to.endpoint.Host, options)
	if err == nil {
		b.client.SetS3EnableDualstack(to.isDualStack)
	}
	return err
}

// parseEndpoint never repeats the text, which may have a key.
func parseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case strings.Contains(text, "@"):
		return nil, objstore.Misconfiguredf("the endpoint must have no keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
		return nil, objstore.Misconfiguredf("the endpoint is not valid: write https://HOST[:PORT] or http://HOST[:PORT], without the bucket")
	}
	return u, nil
}
