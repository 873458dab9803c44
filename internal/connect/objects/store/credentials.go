package store

import (
	"cmp"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	providerSetting = "s3.credentials.provider.class"
	workerEndpoints = "the worker's own credentials go only to Amazon, or to the endpoint in its variable AWS_ENDPOINT_URL"
)

// credentialsFor returns those for an endpoint.
func credentialsFor(c connect.Config, endpoint *url.URL) (*credentials.Credentials, error) {
	provider := strings.TrimSpace(c.Text(providerSetting))
	provider = strings.TrimSuffix(strings.ToLower(provider[strings.LastIndex(provider, ".")+1:]), "credentialsprovider")
	switch provider {
	case "", "keys", "default", "defaultawscredentialsproviderchain", "environmentvariable":
		return keysFor(c, endpoint)
	case "anonymous", "anonymousaws":
		return credentials.NewStatic("", "", "", credentials.SignatureAnonymous), nil
	case "instanceprofile", "container", "webidentitytoken", "webidentitytokenfile":
		if !isTrusted(endpoint) {
			return nil, connect.Invalid(providerSetting, workerEndpoints)
		}
		return credentials.New(&credentials.IAM{Client: &http.Client{Timeout: requestTimeout}}), nil
	}
	return nil, connect.Invalid(providerSetting, "this provider is not supported: write Keys, InstanceProfile or Anonymous")
}

// keysFor returns the keys of the settings, or else those of the worker.
func keysFor(c connect.Config, endpoint *url.URL) (*credentials.Credentials, error) {
	id, secret := strings.TrimSpace(c.Text("aws.access.key.id")), strings.TrimSpace(c.Text("aws.secret.access.key"))
	switch {
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, strings.TrimSpace(c.Text("aws.session.token"))), nil
	case id != "":
		return nil, connect.Invalid("aws.secret.access.key", "it is required with aws.access.key.id")
	case secret != "":
		return nil, connect.Invalid("aws.access.key.id", "it is required with aws.secret.access.key")
	case !isTrusted(endpoint):
		return nil, connect.Invalid("aws.access.key.id", "it is required: "+workerEndpoints)
	}
	id, secret = os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	if id == "" || secret == "" {
		return nil, connect.Invalid("aws.access.key.id", "set it, give the worker AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "+
			"or set %s=InstanceProfile", providerSetting)
	}
	return credentials.NewStaticV4(id, secret, os.Getenv("AWS_SESSION_TOKEN")), nil
}

// isTrusted reports whether an endpoint may see the worker's credentials. Anybody can have a host
// below amazonaws.com, so only the names of S3 itself count.
func isTrusted(endpoint *url.URL) bool {
	named := strings.TrimRight(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")), "/")
	origin := endpoint.Scheme + "://" + endpoint.Host
	amazon := regexp.MustCompile(`^https://s3(-fips)?(\.dualstack)?([.-][a-z]{2}(-[a-z]+)+-\d+)?\.amazonaws\.com(\.cn)?$`)
	return origin == named || amazon.MatchString(origin)
}
