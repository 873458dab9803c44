package clientconfig

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/provider"
)

// Bounds are the secrets of a node that its operator offers to the properties of other people, and
// the hosts that may get them. In all but Dirs, * stands for any characters. A nil *Bounds allows
// everything: it is for a program's own properties.
type Bounds struct {
	Dirs, Variables []string
	// Hosts may get a secret from Dirs or Variables.
	Hosts []string
	// AWSIdentities are "default", "profile:NAME" and the ARNs of roles.
	AWSIdentities []string
	// AWSHosts may get a signature of those; empty: the brokers of Amazon MSK, over TLS.
	AWSHosts []string
}

// secretBytesMax limits a file that a node reads.
const secretBytesMax = 1 << 20

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		is, _ := regexp.MatchString("^"+strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*")+"$", name)
		return is
	})
}

func notAllowed(what, setting string, allowed []string) error {
	return fmt.Errorf("%s is not allowed by the node's setting %s=%s", what, setting, strings.Join(allowed, ","))
}

func (b *Bounds) variable(name string) (string, error) {
	if b != nil && !matchesAny(b.Variables, name) {
		return "", notAllowed("the variable", "mirror.secret.variables", b.Variables)
	}
	value, isSet := os.LookupEnv(name)
	if !isSet {
		return "", errors.New("the variable is not set")
	}
	return value, nil
}

// source returns the files and variables within the bounds.
func (b *Bounds) source() provider.Source {
	return provider.Source{ReadFile: b.read, Variable: b.variable}
}

// read follows no link out of a directory. Its error does not show whether a file elsewhere exists.
func (b *Bounds) read(path string) ([]byte, error) {
	if b == nil {
		return os.ReadFile(path)
	}
	if !filepath.IsAbs(path) {
		return nil, fmt.Errorf("the nodes read %s themselves: write its absolute path there", path)
	}
	for _, dir := range b.Dirs {
		absolute, _ := filepath.Abs(dir) // Rel fails without it
		if inside, err := filepath.Rel(absolute, path); dir != "" && err == nil && filepath.IsLocal(inside) {
			return readInside(absolute, inside)
		}
	}
	return nil, notAllowed("the file "+path, "mirror.secret.dirs", b.Dirs)
}

func readInside(dir, name string) ([]byte, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if info, err := root.Stat(name); err == nil && (!info.Mode().IsRegular() || info.Size() > secretBytesMax) {
		return nil, fmt.Errorf("%s is not a regular file of at most %d bytes", name, secretBytesMax)
	}
	return root.ReadFile(name)
}

// hostOf returns the host of an address in lower case.
func hostOf(address string) string { return strings.ToLower((&url.URL{Host: address}).Hostname()) }

// listsHost reports whether a pattern matches an address, with or without its port. The zone of an
// IPv6 address is free text, which could end like an allowed name.
func listsHost(patterns []string, address string) bool {
	if strings.Contains(address, "%") {
		return slices.Contains(patterns, "*")
	}
	patterns = strings.Fields(strings.ToLower(strings.Join(patterns, " ")))
	return matchesAny(patterns, hostOf(address)) || matchesAny(patterns, strings.ToLower(address))
}

// checkHost returns an error unless a broker or an issuer may get a secret.
func (b *Bounds) checkHost(address string) error {
	if b == nil || listsHost(b.Hosts, address) {
		return nil
	}
	return notAllowed("sending a secret to "+address, "mirror.secret.hosts", b.Hosts)
}

// checkAWS returns an error unless a broker may get a signature of an identity.
func (b *Bounds) checkAWS(id AWSIdentity, address string, encrypted bool) error {
	switch {
	case b == nil, id.RoleKeys.ID != "": // the keys are not the node's
		return nil
	case !matchesAny(b.AWSIdentities, id.name()):
		return notAllowed("the AWS identity "+id.name(), "mirror.aws.identities", b.AWSIdentities)
	case listsHost(b.AWSHosts, address):
		return nil
	case len(b.AWSHosts) > 0:
		return notAllowed("an IAM login at "+address, "mirror.aws.hosts", b.AWSHosts)
	case !encrypted || !mskHost.MatchString(hostOf(address)):
		return fmt.Errorf("the node's AWS identity is only for brokers of Amazon MSK over verified TLS: "+
			"add %s to the node's setting mirror.aws.hosts", hostOf(address))
	}
	return nil
}
