package s3

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/troupe-broker/troupe/persistence/objstore"
)

const (
	defaultTimeout = 30 * time.Second
	// idleConnections keeps one for each request that a node can have in flight.
	idleConnections = 32
	// writeBufferBytes is large for fewer system calls in an upload.
	writeBufferBytes = 256 << 10
)

// Options are how a bucket is reached. All are optional.
type Options struct {
	// Endpoint is the server's URL. The default is AWS_ENDPOINT_URL, or else Amazon's.
	Endpoint string
	// Region defaults to AWS_REGION, or else to the one that the server reports.
	Region string
	// Timeout limits a call without a body, with its retries. The default is 30 s.
	Timeout time.Duration
	// Getenv reads the AWS_ variables; nil: os.Getenv.
	Getenv func(string) string
}

// Open returns a prefix of a bucket. It sends no request.
func Open(bucket, prefix string, o Options) (*Bucket, error) {
	env := o.Getenv
	if env == nil {
		env = os.Getenv
	}
	b := &Bucket{name: bucket, timeout: cmp.Or(o.Timeout, defaultTimeout), region: cmp.Or(o.Region, env("AWS_REGION"), env("AWS_DEFAULT_REGION"))}
	if prefix != "" {
		b.prefix = prefix + "/"
	}
	if err := cmp.Or(CheckLocation(bucket, prefix), CheckRegion(b.region)); err != nil {
		return nil, err
	}
	endpoint, err := parseEndpoint(cmp.Or(o.Endpoint, env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil {
		return nil, err
	}
	b.keys, err = findKeys(env, b.timeout)
	if err != nil {
		return nil, err
	}
	if err := b.newClient(endpoint); err != nil {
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

func (b *Bucket) newClient(endpoint *url.URL) (err error) {
	isSecure := endpoint.Scheme == "https"
	b.transport, err = minio.DefaultTransport(isSecure)
	if err != nil {
		return err
	}
	b.transport.MaxIdleConnsPerHost = idleConnections
	b.transport.WriteBufferSize = writeBufferBytes
	b.client.Client, err = minio.New(endpoint.Host,
		&minio.Options{Creds: b.keys, Secure: isSecure, Region: b.region, Transport: onlyS3{b.transport}, MaxRetries: attempts})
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

// findKeys returns the first source of keys that the environment names. Amazon's SDKs end with the
// metadata address of EC2. Here that must be asked for, since other machines have other things
// there.
func findKeys(env func(string) string, timeout time.Duration) (*credentials.Credentials, error) {
	id, secret := strings.TrimSpace(env("AWS_ACCESS_KEY_ID")), strings.TrimSpace(env("AWS_SECRET_ACCESS_KEY"))
	switch {
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, strings.TrimSpace(env("AWS_SESSION_TOKEN"))), nil
	case id != "" || secret != "":
		return nil, objstore.Misconfiguredf("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set: set both")
	case env("AWS_WEB_IDENTITY_TOKEN_FILE")+env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+env("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "",
		strings.EqualFold(env("AWS_EC2_METADATA_DISABLED"), "false"):
		return credentials.New(&credentials.IAM{Client: &http.Client{Timeout: timeout}}), nil
	}
	file, profile := env("AWS_SHARED_CREDENTIALS_FILE"), cmp.Or(env("AWS_PROFILE"), "default")
	if home := cmp.Or(env("HOME"), env("USERPROFILE")); file == "" && home != "" {
		file = filepath.Join(home, ".aws", "credentials")
	}
	if _, err := os.Stat(file); err != nil {
		return nil, objstore.Misconfiguredf("there are no keys for the bucket: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
			"or AWS_SHARED_CREDENTIALS_FILE, or AWS_EC2_METADATA_DISABLED=false for the role of an EC2 instance")
	}
	keys := credentials.NewFileAWSCredentials(file, profile)
	// The error may quote the file.
	if value, err := keys.GetWithContext(nil); err != nil || value.AccessKeyID == "" {
		return nil, objstore.Misconfiguredf("%s has no readable keys in the profile %s: add aws_access_key_id and aws_secret_access_key, "+
			"or set AWS_PROFILE", file, profile)
	}
	return keys, nil
}
