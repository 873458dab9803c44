package node

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/transport/mesh"
)

// renewInterval is the time between two checks of the files with certificates.
const renewInterval = 5 * time.Second

// renewable is a certificate whose files are read again.
type renewable struct {
	credentials interface {
		renew(now time.Time) (changed bool, err error)
		Config() *tls.Config
	}
	// name is its use, for log lines.
	name string
	// problem is the last one; empty if there is none.
	problem string
	// expired is set while the certificate between nodes is known to have expired.
	expired bool
	// authorities are the last ones between nodes.
	authorities []*x509.Certificate
}

// renewables returns the certificates of the node.
func (n *Node) renewables() (all []*renewable) {
	if c := n.config.Cluster.TLS; c != nil {
		all = append(all, &renewable{credentials: c, name: "between nodes", authorities: c.authorities()})
	}
	for _, l := range n.config.openListeners() {
		if l.tls != nil && l.tls.listener == l.Name { // the registry can share those of a listener
			all = append(all, &renewable{credentials: l.tls, name: "of the listener " + l.Name})
		}
	}
	return all
}

// renewCredentials makes new connections use the current content of the certificates' files, until
// the node closes.
func (n *Node) renewCredentials(all []*renewable) {
	tick := time.NewTicker(renewInterval)
	defer tick.Stop()
	for {
		select {
		case <-n.closed:
			return
		case now := <-tick.C:
			for _, r := range all {
				n.renewOnce(r, now)
			}
		}
	}
}

// renewOnce logs a problem with the files once.
func (n *Node) renewOnce(r *renewable, now time.Time) {
	changed, err := r.credentials.renew(now)
	if c, betweenNodes := r.credentials.(*Credentials); betweenNodes {
		n.warnOfOpenLinks(r, c.authorities(), now)
	}
	if changed && err == nil {
		n.log.Info("renewed certificate "+r.name, "expires", mesh.CertificateExpiry(r.credentials.Config()).UTC().Format(time.RFC3339))
	}
	if changed && err != nil {
		n.log.Info("renewed certificate " + r.name + " in part: the valid files are in use")
	}
	before := r.problem
	r.problem = ""
	if err != nil {
		r.problem = strings.ReplaceAll(err.Error(), now.Format(time.RFC3339), "") // x509 names the time
	}
	if err != nil && r.problem != before {
		n.log.Warn("certificate "+r.name+" not renewed, the one in use stays", "err", err)
	}
}

// warnOfOpenLinks logs that links between nodes outlast their certificates. Ending them would stop
// a running cluster whose certificates have expired, or whose files are replaced node by node.
func (n *Node) warnOfOpenLinks(r *renewable, authorities []*x509.Certificate, now time.Time) {
	if lacksAuthority(r.authorities, authorities) {
		n.log.Warn("authority between nodes removed, open links stay: restart this node to end them")
	}
	r.authorities = authorities
	expired := now.After(mesh.CertificateExpiry(r.credentials.Config()))
	if expired && !r.expired {
		n.log.Warn("certificate between nodes has expired, open links stay and new ones fail: renew it")
	}
	r.expired = expired
}
