package kafka

import (
	"math"
	"net"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/transport/kafka/quota"
)

// refusedConnectionMax is how long a refused connection stays open at most.
const refusedConnectionMax = time.Second

// refuseAddress reports whether an address has opened more connections than its quota allows
// (KIP-612). The connection is then closed after a delay, because most clients connect again at
// once.
func (l *Listener) refuseAddress(conn net.Conn) bool {
	img, ok := l.stage.Published(message.BrokerAt(l.opts.Node)).(*image.Image)
	if !ok || img.QuotaCount() == 0 {
		return false
	}
	ip, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	limit, window, now := quota.ForAddress(img, ip), quotaWindow(l.layers()), time.Now()
	wait := l.opts.Quotas.use(limit, 0, window, now)
	if wait == 0 {
		l.opts.Quotas.use(limit, 1, window, now)
		return false
	}
	if ledger := l.opts.Traffic.ledger(); ledger != nil {
		ledger.Throttles.Add(usage.Throttle{Host: ip, Quota: limit.Source, Delay: wait}, now)
	}
	all := l.limits.Connections
	if all.full() || !all.add(ip, math.MaxInt64) {
		conn.Close()
		return true
	}
	time.AfterFunc(min(wait, refusedConnectionMax), func() {
		conn.Close()
		all.remove(ip)
	})
	return true
}
