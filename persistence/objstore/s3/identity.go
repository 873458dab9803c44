package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/persistence/objstore"
)

// Keys are those of an Identity.
type Keys struct {
	ID, Secret, Token string
	// Expires is zero if it is not known.
	Expires time.Time
}

// Identity finds keys for another of Amazon's services, in the places that those of a bucket have.
type Identity struct {
	// Profile outranks all variables, unless it is empty.
	Profile string
	// Role is assumed unless it is empty, with RoleKeys if there are any.
	Role, Session, ExternalID string
	RoleKeys                  Keys
	// Region is that of STS.
	Region string
}

// javaSession is the default session name of aws-msk-iam-auth, which a trust policy may require.
const javaSession = "aws-msk-iam-auth"

// Keys asks the identity's source. It caches nothing. If a role refuses our default session name,
// Keys tries Java's.
func (id Identity) Keys(ctx context.Context, getenv func(string) string) (Keys, error) {
	keys, err := id.fetch(ctx, getenv)
	if id.Role == "" || id.Session != "" || !objstore.IsPermanent(err) {
		return keys, err
	}
	id.Session = javaSession
	return id.fetch(ctx, getenv)
}

func (id Identity) fetch(ctx context.Context, getenv func(string) string) (Keys, error) {
	env, err := loadEnvironment(func(name string) string {
		if name == "AWS_PROFILE" && id.Profile != "" {
			return id.Profile
		}
		return getenv(name)
	})
	if err != nil {
		return Keys{}, err
	}
	transport, err := newTransport(env)
	if err != nil {
		return Keys{}, err
	}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: onlySuccess{transport}}
	s, err := id.source(sourceFinder{env: env, region: id.Region, client: client})
	if err != nil {
		return Keys{}, errors.New(strings.Replace(err.Error(), " for the bucket", "", 1))
	}
	value, err := s.fetch(ctx)
	if failed, is := errors.AsType[*url.Error](err); is { // its URL may have a token
		err = failed.Err
	}
	if err == nil && (value.AccessKeyID == "" || value.SecretAccessKey == "") {
		err = errors.New("its answer lacks the access key or the secret key")
	}
	if err != nil {
		return Keys{}, fmt.Errorf("%s gives no keys: %w", s.name, err)
	}
	return Keys{value.AccessKeyID, value.SecretAccessKey, value.SessionToken, value.Expiration}, nil
}

// ProfileRegion returns the region of a profile, or else of the process's; empty if it has none.
func ProfileRegion(profile string, getenv func(string) string) string {
	env, err := loadEnvironment(getenv)
	if err != nil {
		return ""
	}
	return cmp.Or(env.findProfile(profile)["region"], env.profile["region"])
}

func (id Identity) source(f sourceFinder) (s source, err error) {
	switch {
	case id.RoleKeys.ID != "":
		s = source{"the given keys", fixedKeys(id.RoleKeys.ID, id.RoleKeys.Secret, id.RoleKeys.Token)}
	case id.Profile == "":
		s, err = f.find()
	case f.env.profile == nil:
		err = f.env.missingProfile(id.Profile)
	default:
		s, err = f.ofProfile(id.Profile, nil)
	}
	if err == nil && s.fetch == nil {
		err = fmt.Errorf("there are no keys in %s", s.name)
	}
	if err != nil || id.Role == "" {
		return s, err
	}
	// AWS_ENDPOINT_URL often names a private endpoint of S3 alone.
	r := role{arn: id.Role, session: id.Session, externalID: id.ExternalID,
		endpoint: f.env.variable("AWS_ENDPOINT_URL_STS")}
	return source{"the role " + id.Role, f.assume(r, s)}, nil
}
