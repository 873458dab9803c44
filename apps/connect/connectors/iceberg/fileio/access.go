package fileio

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Properties are those of a catalog, without [Prefix].
type Properties map[string]string

// Is reports whether a property has a value, in either case.
func (p Properties) Is(name, value string) bool { return strings.EqualFold(p[name], value) }

// Below returns the properties with a prefix, by the rest of their names.
func (p Properties) Below(prefix string) map[string]string {
	all := map[string]string{}
	for name, value := range p {
		if rest, has := strings.CutPrefix(name, prefix); has {
			all[rest] = value
		}
	}
	return all
}

// With returns p with the values of a layer that outranks it. S3's keys are replaced as a whole.
func (p Properties) With(layer Properties) Properties {
	all := Properties{}
	maps.Copy(all, p)
	if layer[s3Key] != "" {
		maps.DeleteFunc(all, func(name, _ string) bool {
			return hasAnyPrefix(name, s3Token, provider, assumeRole)
		})
	}
	maps.Copy(all, layer)
	return all
}

// WithoutIdentities returns a server's properties without those that choose an identity or a file
// of the worker.
func (p Properties) WithoutIdentities() Properties {
	all := maps.Clone(p)
	maps.DeleteFunc(all, func(name, _ string) bool {
		return hasAnyPrefix(name, provider, assumeRole, "gcs.credentials.")
	})
	return all
}

// HasCredentials reports whether there are any for a store.
func (p Properties) HasCredentials() bool {
	for name, value := range p {
		if value != "" && hasAnyPrefix(name, s3Key, provider, assumeRole, "gcs.credentials.", googleToken, azureSAS,
			azureKey, azureConnection) {
			return true
		}
	}
	return false
}

// expiry returns the earliest of the credentials, or zero.
func (p Properties) expiry() (first time.Time) {
	for name, value := range p {
		isExpiry := hasAnyPrefix(name, s3Token+"-expires-at-ms", googleToken+"-expires-at",
			"adls.sas-token-expires-at-ms.", "expiration-time", "expires-at-ms")
		ms, _ := strconv.ParseInt(value, 10, 64)
		if isExpiry && ms > 0 && (first.IsZero() || ms < first.UnixMilli()) {
			first = time.UnixMilli(ms)
		}
	}
	return first
}

func hasAnyPrefix(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Credential has properties for the locations with a prefix.
type Credential struct {
	Prefix string     `json:"prefix"`
	Config Properties `json:"config"`
}

// Access is how a table's files are reached.
type Access struct {
	Properties  Properties
	Credentials []Credential
	// IsVended is set if the catalog has given credentials, and so can renew them.
	IsVended bool
}

// credentialFor returns the one with the longest prefix, which is empty if none matches.
func (a Access) credentialFor(location string) (best Credential) {
	for _, c := range a.Credentials {
		matches := strings.HasPrefix(location, c.Prefix) ||
			strings.HasPrefix(Canonical(location)+"/", Canonical(c.Prefix)+"/")
		if matches && len(c.Prefix) >= len(best.Prefix) {
			best = c
		}
	}
	return best
}
