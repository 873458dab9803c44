package fileio

import (
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// The kinds of stores, by their usual schemes.
const (
	local  = "file"
	amazon = "s3"
	google = "gs"
	azure  = "abfss"
)

// bucket is a bucket, a container, or the local file system.
type bucket struct {
	kind, name string
	// host is that of an Azure account, as ACCOUNT.dfs.SUFFIX.
	host string
}

// parseLocation decodes nothing: as in Java, % is part of a name.
func parseLocation(location string) (b bucket, key string, err error) {
	if name, is := LocalPath(location); is {
		return bucket{kind: local}, name, nil
	}
	scheme, rest, _ := strings.Cut(location, "://")
	b.name, key, _ = strings.Cut(rest, "/")
	switch strings.ToLower(scheme) {
	case "s3", "s3a", "s3n":
		b.kind = amazon
	case "gs", "gcs":
		b.kind = google
	case "abfs", "abfss", "wasb", "wasbs":
		b.kind = azure
		b.name, b.host, _ = strings.Cut(b.name, "@")
		b.host = strings.Replace(strings.ToLower(b.host), ".blob.", ".dfs.", 1)
	}
	switch {
	case b.kind == "" || b.name == "" || (b.kind == azure && b.host == ""):
		err = errors.New("this location is not supported: the table must be in s3://BUCKET, gs://BUCKET, " +
			"abfss://CONTAINER@ACCOUNT.dfs.core.windows.net or file:///PATH")
	case b.kind != azure && strings.ContainsAny(key, "?#"):
		err = errors.New("a location must not have ? or #, at which Java's readers end it")
	case slices.Contains(strings.Split(key, "/"), ".."):
		err = errors.New("a location must not have two dots as a name")
	}
	return b, key, err
}

// LocalPath returns the absolute path of a location in the local file system.
func LocalPath(location string) (name string, is bool) {
	name, hasScheme := strings.CutPrefix(location, "file://")
	if hasScheme {
		name = strings.TrimPrefix(name, "localhost")
	} else {
		name = strings.TrimPrefix(name, "file:")
	}
	return name, path.IsAbs(name)
}

// Canonical returns one form for the spellings of a location, such as those with s3:// and s3a://.
// It is for comparisons only.
func Canonical(location string) string {
	switch b, key, err := parseLocation(location); {
	case err != nil:
		return location
	case b.kind == local:
		return path.Clean(key)
	default:
		return b.kind + "://" + path.Join(strings.TrimSuffix(b.name+"@"+b.host, "@"), key)
	}
}

func quote(location string) string { return text.Escape(text.Clip(location, 300)) }
