package main

import (
	"context"
	"os"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/persistence/objstore/s3"
)

func init() {
	clientconfig.FindAWSKeys = findAWSKeys
	clientconfig.FindAWSRegion = func(profile string) string { return s3.ProfileRegion(profile, os.Getenv) }
}

// findAWSKeys gives the IAM logins of commands and mirrors the sources of keys that buckets have.
func findAWSKeys(ctx context.Context, id clientconfig.AWSIdentity) (clientconfig.AWSKeys, error) {
	keys, err := s3.Identity{Profile: id.Profile, Role: id.Role, Session: id.Session, ExternalID: id.ExternalID,
		RoleKeys: s3.Keys(id.RoleKeys), Region: id.Region}.Keys(ctx, os.Getenv)
	return clientconfig.AWSKeys(keys), err
}
