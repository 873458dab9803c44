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
func credentialsFor(c connect.Config, endpoint *url.URL, transport http.RoundTripper) (*credentials.Credentials, error) {
	switch {
	case trimmed(c, roleSetting) != "":
		return assumeRole(c, endpoint, transport)
	case providerOf(c) == "awsassumerole":
		return nil, connect.Invalid(roleSetting, "the provider for an assumed role requires it")
	}
	return sourceCredentials(c, isTrusted(c, endpoint))
}

func providerOf(c connect.Config) string {
	class := strings.ToLower(trimmed(c, providerSetting))
	return strings.TrimSuffix(class[strings.LastIndex(class, ".")+1:], "credentialsprovider")
}

// sourceCredentials returns those of the provider. allowsWorker lets them be the worker's own.
func sourceCredentials(c connect.Config, allowsWorker bool) (*credentials.Credentials, error) {
	provider, class := providerOf(c), trimmed(c, providerSetting)
	isAmazons := strings.HasPrefix(class, "com.amazonaws.") || strings.HasPrefix(class, "software.amazon.")
	if behaviorOf(c).prefersKeys && isAmazons && trimmed(c, "aws.access.key.id") != "" {
		provider = "keys"
	}
	switch provider {
	case "", "keys", "default", "defaultawscredentialsproviderchain", "environmentvariable", "awsassumerole":
		return keysFor(c, allowsWorker)
	case "anonymous", "anonymousaws":
		return credentials.NewStatic("", "", "", credentials.SignatureAnonymous), nil
	case "instanceprofile", "container", "ec2containercredentialsproviderwrapper", "webidentitytoken", "webidentitytokenfile":
		if !allowsWorker {
			return nil, connect.Invalid(providerSetting, workerEndpoints)
		}
		return workerRole(), nil
	}
	return nil, connect.Invalid(providerSetting, "this provider is not supported: write Keys, InstanceProfile or Anonymous")
}

func workerRole() *credentials.Credentials {
	return credentials.New(&credentials.IAM{Client: &http.Client{Timeout: requestTimeout}})
}

// hasPodRole reports whether EKS or ECS has given the worker a role.
func hasPodRole() bool {
	return cmp.Or(os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"),
		os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")) != ""
}

// keysFor returns the keys of the settings, or else those of the worker.
func keysFor(c connect.Config, allowsWorker bool) (*credentials.Credentials, error) {
	id, secret := strings.TrimSpace(c.Text("aws.access.key.id")), strings.TrimSpace(c.Text("aws.secret.access.key"))
	switch {
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, strings.TrimSpace(c.Text("aws.session.token"))), nil
	case id != "":
		return nil, connect.Invalid("aws.secret.access.key", "it is required with aws.access.key.id")
	case secret != "":
		return nil, connect.Invalid("aws.access.key.id", "it is required with aws.secret.access.key")
	case !allowsWorker:
		return nil, connect.Invalid("aws.access.key.id", "it is required: "+workerEndpoints)
	}
	id, secret = os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	if id == "" && behaviorOf(c).fallsBackToPodRole && hasPodRole() {
		return workerRole(), nil
	}
	if id == "" || secret == "" {
		return nil, connect.Invalid("aws.access.key.id", "set it, give the worker AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "+
			"or set %s=InstanceProfile", providerSetting)
	}
	return credentials.NewStaticV4(id, secret, os.Getenv("AWS_SESSION_TOKEN")), nil
}

// isTrusted reports whether an endpoint may see the worker's credentials. Anybody can have a host
// below amazonaws.com, so only the names of S3 and STS count. A connector's proxy reads plain HTTP.
func isTrusted(c connect.Config, endpoint *url.URL) bool {
	if endpoint.Scheme != "https" && trimmed(c, "s3.proxy.url") != "" {
		return false
	}
	origin := originOf(endpoint)
	amazon := regexp.MustCompile(`^https://(s3|sts)(-fips)?(\.dualstack)?([.-][a-z]{2}(-[a-z]+)+-\d+)?\.amazonaws\.com(\.cn)?$`)
	return origin == workerEndpoint() || origin == strings.TrimRight(os.Getenv("AWS_ENDPOINT_URL_STS"), "/") || amazon.MatchString(origin)
}

func workerEndpoint() string {
	return strings.TrimRight(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")), "/")
}

func originOf(u *url.URL) string { return u.Scheme + "://" + u.Host }

func isOrigin(u *url.URL) bool {
	return (u.Scheme == "http" || u.Scheme == "https") && u.User == nil && strings.Trim(u.Path, "/") == "" && u.RawQuery == ""
}

func trimmed(c connect.Config, setting string) string { return strings.TrimSpace(c.Text(setting)) }
