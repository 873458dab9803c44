package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const (
	// peerTrialInterval is the pause while all trials succeed and the files stay the same.
	peerTrialInterval = time.Minute
	peerTrialTimeout  = 3 * time.Second
)

// peerTrials finds out whether this node and the others accept each other's certificates. Open
// links outlast them, so only a new handshake shows what a restart would meet.
type peerTrials struct {
	mu       sync.Mutex
	refusals map[message.NodeID]error
}

// tryPeers tries the nodes at some addresses until done is closed. A handshake checks both
// certificates, so the node whose files have changed finds the problem at once.
func (c *Credentials) tryPeers(done <-chan struct{}, addresses func() peerAddresses, log *slog.Logger) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-done
		cancel()
	}()
	ticker := time.NewTicker(renewInterval)
	defer ticker.Stop()
	var tried *tls.Config
	var next time.Time
	for ctx.Err() == nil {
		if config := c.Config(); config != tried || len(c.trials.problems()) > 0 || time.Now().After(next) {
			c.trials.tryAll(ctx, config, addresses(), log)
			tried = config
			next = time.Now().Add(peerTrialInterval)
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

func (p *peerTrials) tryAll(ctx context.Context, config *tls.Config, addresses peerAddresses, log *slog.Logger) {
	nodes := slices.Collect(maps.Keys(addresses))
	results := make([]error, len(nodes))
	var trials sync.WaitGroup
	for i, node := range nodes {
		trials.Go(func() { results[i] = tryHandshake(ctx, config, node, addresses[node]) })
	}
	trials.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.refusals
	p.refusals = map[message.NodeID]error{}
	for i, err := range results {
		if err == nil {
			continue
		}
		p.refusals[nodes[i]] = err
		if before[nodes[i]] == nil {
			log.Warn("a certificate between nodes is refused, so no new link can open: "+peerCertificateRemedy,
				"peer", nodes[i], "err", err)
		}
	}
}

const peerCertificateRemedy = "put the CA of each node's certificate into " + tlsAuthority + " on all nodes"

// tryHandshake returns an error if either side refuses the other. A node that is down refuses
// nothing.
func tryHandshake(ctx context.Context, config *tls.Config, node message.NodeID, address string) error {
	ctx, cancel := context.WithTimeout(ctx, peerTrialTimeout)
	defer cancel()
	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
	if err == nil {
		context.AfterFunc(ctx, func() { conn.Close() })
		_, err = conn.Read(make([]byte, 1)) // in TLS 1.3, the server's verdict follows the handshake
	}
	if refused, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return fmt.Errorf("this node refuses the certificate of node %d at %s: %w", node, address, refused.Err)
	}
	if ssl.IsAlert(err) {
		return fmt.Errorf("node %d at %s refuses the certificate of this node: %w", node, address, err)
	}
	return nil
}

// problems returns the refusals of the last trial, by node.
func (p *peerTrials) problems() (all []vitals.CertificateProblem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(p.refusals)) {
		all = append(all, vitals.CertificateProblem{Kind: vitals.RefusedByNode, Port: clusterPortName,
			Cause: p.refusals[node].Error()})
	}
	return all
}

// describeRefusal returns why this node's certificate keeps it from its cluster, with the
// remedy; empty if it does not.
func (c *Credentials) describeRefusal() string {
	if c == nil {
		return ""
	}
	if all := c.trials.problems(); len(all) > 0 {
		return all[0].Cause + ": " + peerCertificateRemedy
	}
	return ""
}
