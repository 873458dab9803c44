package clientconfig

import (
	"cmp"
	"context"
	"errors"
	"os"
	"sync"
	"time"
)

// AWSKeys sign an IAM login.
type AWSKeys struct {
	ID, Secret, Token string
	// Expires is zero if it is not known.
	Expires time.Time
}

// AWSIdentity is a profile, a role, or else the default identity of the process.
type AWSIdentity struct {
	Profile                   string
	Role, Session, ExternalID string
	// RoleKeys assume the role in place of the default identity.
	RoleKeys AWSKeys
	// Region is that of the service which gives the keys of roles.
	Region string
}

// name is the identity as Bounds lists it.
func (id AWSIdentity) name() string {
	switch {
	case id.Profile != "":
		return "profile:" + id.Profile
	case id.Role != "" && !matchesAny([]string{"arn:*"}, id.Role): // it must not pass for another kind
		return "role:" + id.Role
	}
	return cmp.Or(id.Role, "default")
}

// FindAWSKeys returns the current keys of an identity. The program troupe replaces it at its start
// with one that knows profiles and roles, whose library package sdk must not link.
var FindAWSKeys = keysInVariables

// FindAWSRegion returns the region of a profile, or else of the process's; empty if it has none.
// It is replaced along with FindAWSKeys.
var FindAWSRegion = func(profile string) string { return "" }

func keysInVariables(_ context.Context, id AWSIdentity) (AWSKeys, error) {
	keys := AWSKeys{ID: os.Getenv("AWS_ACCESS_KEY_ID"), Secret: os.Getenv("AWS_SECRET_ACCESS_KEY"),
		Token: os.Getenv("AWS_SESSION_TOKEN")}
	if id.Profile+id.Role != "" || keys.ID == "" || keys.Secret == "" {
		return AWSKeys{}, errors.New("this program takes keys only from AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY: for a profile or a role, use franz-go's aws.ManagedStreamingIAM")
	}
	return keys, nil
}

// keyCache keeps keys for four fifths of their lifetime. Keys without one serve one login, since
// other programs replace them in their files.
type keyCache struct {
	// mu is held during a request, so that logins share the result.
	mu    sync.Mutex
	keys  AWSKeys
	renew time.Time
}

// get returns keys. While their source fails, the last ones serve until they expire.
func (c *keyCache) get(ctx context.Context, id AWSIdentity) (AWSKeys, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now().Round(0)
	if now.Before(c.renew) {
		return c.keys, nil
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	keys, err := FindAWSKeys(ctx, id)
	switch {
	case err == nil:
		c.keys = keys
		c.renew = now.Add(max(keys.Expires.Sub(now), 0) / 5 * 4)
	case time.Now().Before(c.keys.Expires):
		c.renew = time.Now().Add(min(time.Until(c.keys.Expires), time.Minute) / 2)
	default:
		return AWSKeys{}, err
	}
	return c.keys, nil
}
