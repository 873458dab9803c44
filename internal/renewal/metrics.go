package renewal

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
	"weak"
)

// The metrics of certificates, which are the same in all programs.
const (
	ExpiryMetric = "troupe_certificate_expiry_timestamp_seconds"
	ExpiryHelp   = "Expiry of each certificate in use. The label role is presented or trusted, " +
		"and sha256 is the start of the fingerprint."
	LifetimeMetric = "troupe_certificate_lifetime_seconds"
	LifetimeHelp   = "Time from the start of each certificate's validity to its expiry."
	ProblemsMetric = "troupe_certificate_problems"
	ProblemsHelp   = "Problems with certificates. The label kind is files (the next start would fail), " +
		"node (a new link to another node would fail) or clients (handshakes fail since a change)."
)

// The values of the label role.
const (
	Presented = "presented"
	Trusted   = "trusted"
)

// authoritiesMax is how many authorities of a truststore are reported. It may have all public ones.
const authoritiesMax = 20

// TLS is the content of some files of certificates.
type TLS struct {
	Config *tls.Config
	// Authorities are the certificates in the pools of Config, which cannot be listed.
	Authorities []*x509.Certificate
}

// Chains returns the certificates that are presented with some keys.
func Chains(keys []tls.Certificate) (all []*x509.Certificate) {
	for _, key := range keys {
		for _, der := range key.Certificate {
			if c, err := x509.ParseCertificate(der); err == nil {
				all = append(all, c)
			}
		}
	}
	return all
}

// FirstToExpire returns the authorities that are reported.
func FirstToExpire(trusted []*x509.Certificate) []*x509.Certificate {
	byExpiry := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	return slices.SortedStableFunc(slices.Values(trusted), byExpiry)[:min(len(trusted), authoritiesMax)]
}

// Fingerprint returns the first bytes of a certificate's SHA-256. Unlike its subject, they name no
// user.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:6])
}

// monitored maps the files that this process uses to their paths. Clients are not closed in one
// place, so an entry ends when its files are collected.
var monitored sync.Map // weak.Pointer[Files[TLS]] to []string

// Monitor reads files for the first time. If they are good, WriteMetrics reports them for as long
// as they are in use.
func Monitor(f *Files[TLS], paths []string) (*TLS, error) {
	first, err := f.Refresh(time.Now())
	if err == nil {
		key := weak.Make(f)
		monitored.Store(key, paths)
		runtime.AddCleanup(f, monitored.Delete, any(key))
	}
	return first, err
}

// WriteMetrics reads the monitored files, and writes their metrics in Prometheus' text format. It
// writes nothing if there are none.
func WriteMetrics(out io.Writer) {
	series, problems, seen := map[string]*x509.Certificate{}, 0, map[string]bool{}
	for key, value := range monitored.Range {
		f, paths := key.(weak.Pointer[Files[TLS]]).Value(), value.([]string)
		id := strings.Join(paths, "\x00")
		if f == nil || seen[id] { // many clients can have the same files
			continue
		}
		seen[id] = true
		t, err := f.Refresh(time.Now())
		if err != nil {
			problems++
		}
		t.addSeries(series, paths)
	}
	if len(seen) == 0 {
		return
	}
	write := func(name, help string, value func(*x509.Certificate) int64) {
		fmt.Fprintf(out, "# HELP %[1]s %s\n# TYPE %[1]s gauge\n", name, help)
		for _, labels := range slices.Sorted(maps.Keys(series)) {
			fmt.Fprintf(out, "%s{%s} %d\n", name, labels, value(series[labels]))
		}
	}
	write(ExpiryMetric, ExpiryHelp, func(c *x509.Certificate) int64 { return c.NotAfter.Unix() })
	write(LifetimeMetric, LifetimeHelp,
		func(c *x509.Certificate) int64 { return c.NotAfter.Unix() - c.NotBefore.Unix() })
	fmt.Fprintf(out, "# HELP %[1]s %s\n# TYPE %[1]s gauge\n%[1]s{kind=\"files\"} %[3]d\n", ProblemsMetric, ProblemsHelp,
		problems)
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// addSeries adds each certificate under its labels. These leave out the directories, since some
// programs serve their metrics without a login.
func (t *TLS) addSeries(series map[string]*x509.Certificate, paths []string) {
	var names []string
	for _, path := range paths {
		names = append(names, filepath.Base(path))
	}
	source := labelEscaper.Replace(strings.ToValidUTF8(strings.Join(names, ","), "?"))
	roles := map[string][]*x509.Certificate{Presented: Chains(t.Config.Certificates),
		Trusted: FirstToExpire(t.Authorities)}
	for role, all := range roles {
		for _, c := range all {
			series[fmt.Sprintf(`role="%s",sha256="%s",source="%s"`, role, Fingerprint(c), source)] = c
		}
	}
}
