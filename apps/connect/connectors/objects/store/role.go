package store

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/persistence/objstore/s3"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The settings of an assumed role.
const (
	RolePrefix      = "s3.credentials.provider.sts."
	roleSetting     = RolePrefix + "role.arn"
	endpointSetting = RolePrefix + "endpoint"
)

func roleSettings() []connect.Setting {
	return []connect.Setting{
		{Name: roleSetting, Doc: "The IAM role to assume with the keys, or with the worker's own role."},
		{Name: RolePrefix + "role.session.name", Default: "troupe", Doc: "The name of the role's session."},
		{Name: RolePrefix + "role.external.id", Kind: connect.Password, Doc: "The external ID that the role's trust policy requires."},
		{Name: RolePrefix + "role.session.duration", Kind: connect.Integer, Default: "3600", Min: 900, Max: 43200, Doc: "The seconds of a session."},
		{Name: RolePrefix + "region", Doc: "The region of STS. The default is s3.region."},
		{Name: endpointSetting, Doc: "The URL of STS. The default is Amazon's, or store.url for another server."},
	}
}

// role gets temporary keys from STS, and renews them before they expire.
type role struct {
	credentials.Expiry
	asked s3.Role
	// source signs the requests to STS. Its own keys can expire too.
	source *credentials.Credentials
}

// roleError is a failure to assume the role.
type roleError struct{ error }

// stsEndpoint returns the URL of STS for a store, and the region for which requests are signed.
func stsEndpoint(c connect.Config, server *url.URL) (endpoint, region string) {
	const global = "https://sts.amazonaws.com"
	region = cmp.Or(trimmed(c, RolePrefix+"region"), trimmed(c, "s3.region"), "us-east-1")
	usual := originOf(server)
	for _, domain := range [...]string{".amazonaws.com", ".amazonaws.com.cn"} {
		if strings.HasSuffix(server.Hostname(), domain) {
			usual = "https://sts." + region + domain
		}
	}
	endpoint = strings.TrimRight(cmp.Or(trimmed(c, endpointSetting), os.Getenv("AWS_ENDPOINT_URL_STS"), usual), "/")
	if endpoint == global {
		region = "us-east-1"
	}
	return endpoint, region
}

func assumeRole(c connect.Config, server *url.URL, transport http.RoundTripper) (*credentials.Credentials, error) {
	endpoint, region := stsEndpoint(c, server)
	sts, err := url.Parse(endpoint)
	if err != nil || !isOrigin(sts) {
		return nil, connect.Invalid(endpointSetting, "write https://HOST:PORT")
	}
	r := &role{asked: s3.Role{ARN: trimmed(c, roleSetting), Session: trimmed(c, RolePrefix+"role.session.name"),
		ExternalID: trimmed(c, RolePrefix+"role.external.id"), Seconds: c.Text(RolePrefix + "role.session.duration"),
		Endpoint: endpoint, Region: region, Transport: transport}}
	r.source, err = sourceCredentials(c, isTrusted(c, server) && isTrusted(c, sts))
	return credentials.New(r), err
}

func (r *role) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

func (r *role) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	ctx := context.Background()
	if cc != nil && cc.Context != nil {
		ctx = cc.Context
	}
	ctx, cancel := withTimeout(ctx, 0)
	defer cancel()
	keys, err := r.source.GetWithContext(cc)
	if err == nil {
		keys, err = r.asked.Assume(ctx, keys)
	}
	if err != nil {
		return keys, roleError{err}
	}
	r.SetExpiration(keys.Expiration, credentials.DefaultExpiryWindow)
	return keys, nil
}
