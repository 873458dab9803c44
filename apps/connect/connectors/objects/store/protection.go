package store

import (
	"cmp"
	"encoding/base64"
	"net/http"
	"net/url"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// protectionSettings returns those that a directory cannot obey.
func protectionSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "s3.ssea.name", Choices: []string{"AES256", "aws:kms"}, Doc: "The server-side encryption. The default is the bucket's."},
		{Name: "s3.sse.kms.key.id", Doc: "The KMS key for aws:kms."},
		{Name: "s3.sse.customer.key", Kind: connect.Password, Doc: "The key for SSE-C: 32 bytes in base64."},
		{Name: "s3.acl.canned", Doc: "The canned ACL of new objects.", Choices: []string{"private", "public-read", "public-read-write",
			"authenticated-read", "aws-exec-read", "bucket-owner-read", "bucket-owner-full-control", "log-delivery-write"}},
	}
}

// encryptionOf returns nil if the bucket's default applies.
func encryptionOf(c connect.Config, endpoint *url.URL) (encrypt.ServerSide, error) {
	name, kmsKey, customerKey := c.Text("s3.ssea.name"), trimmed(c, "s3.sse.kms.key.id"), trimmed(c, "s3.sse.customer.key")
	switch {
	case customerKey != "" && (name == "aws:kms" || kmsKey != ""), kmsKey != "" && name == "AES256":
		return nil, connect.Invalid("s3.ssea.name", "write aws:kms with s3.sse.kms.key.id, or AES256 with s3.sse.customer.key")
	case customerKey != "" && endpoint.Scheme != "https":
		return nil, connect.Invalid("s3.sse.customer.key", "each request carries this key, so store.url must begin with https://")
	case customerKey != "":
		key, err := base64.StdEncoding.DecodeString(customerKey)
		if err != nil || len(key) != 32 {
			return nil, connect.Invalid("s3.sse.customer.key", "write 32 bytes in base64")
		}
		return encrypt.NewSSEC(key)
	case name == "aws:kms" || kmsKey != "":
		return encrypt.NewSSEKMS(kmsKey, nil)
	case name == "AES256":
		return encrypt.NewSSE(), nil
	}
	return nil, nil
}

// proxySettings returns those of an HTTP proxy, whose names begin with a prefix such as s3.proxy.
func proxySettings(prefix string) []connect.Setting {
	return []connect.Setting{
		{Name: prefix + ".url", Kind: connect.Password,
			Doc: "An HTTP proxy, as http://HOST:PORT. The default is the worker's HTTPS_PROXY."},
		{Name: prefix + ".user", Aliases: []string{prefix + ".username"}, Doc: "The user for the proxy."},
		{Name: prefix + ".password", Kind: connect.Password, Doc: "The password for the proxy."},
	}
}

// newTransport returns one with the proxy of the settings, or else that of the worker.
func newTransport(c connect.Config, prefix string) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(true)
	if err != nil || trimmed(c, prefix+".url") == "" {
		return transport, err
	}
	proxy, err := url.Parse(trimmed(c, prefix+".url"))
	if err != nil || (proxy.Scheme != "http" && proxy.Scheme != "https") || proxy.Hostname() == "" {
		return nil, connect.Invalid(prefix+".url", "write http://HOST:PORT")
	}
	if user := cmp.Or(trimmed(c, prefix+".user"), proxy.User.Username()); user != "" {
		password, _ := proxy.User.Password()
		proxy.User = url.UserPassword(user, cmp.Or(c.Text(prefix+".password"), password))
	}
	transport.Proxy = http.ProxyURL(proxy)
	return transport, nil
}
