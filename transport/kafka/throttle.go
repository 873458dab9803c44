package kafka

import (
	"encoding/binary"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/quota"
)

// ClientQuotas measures what clients use of their quotas. All connections of a node share it.
type ClientQuotas struct {
	mu       sync.Mutex
	accounts quota.Accounts
}

// NewClientQuotas returns an empty measurement.
func NewClientQuotas() *ClientQuotas { return &ClientQuotas{} }

// use is quota.Accounts.Use.
func (q *ClientQuotas) use(l quota.Limit, amount float64, window time.Duration, now time.Time) time.Duration {
	if l.Rate == 0 {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.accounts.Use(l, amount, window, now)
}

// Charge counts bytes or seconds of a client of another port. It returns how long the client must
// wait.
func (q *ClientQuotas) Charge(l quota.Limit, amount float64, settings setting.Layers, now time.Time) time.Duration {
	return q.use(l, amount, quotaWindow(settings), now)
}

// throttling is what a connection knows of its client's quotas.
type throttling struct {
	// image, principal and clientID are what limits was resolved for.
	image     *image.Image
	principal string
	clientID  string
	limits    quota.Limits
	none      bool // limits has no quota
	// window is the time over which a rate is measured.
	window time.Duration
	// processing is how long the actor has worked and the quota does not have yet. It is measured
	// only if there is a quota for it.
	processing time.Duration
	// workingSince is the start of the work that processing does not have; zero between messages.
	workingSince time.Time
	// exceededBy is the Produce request in flight that has exceeded a quota; nil if there is none.
	exceededBy *Request
	// mutes counts the delays that have to pass before the next request starts.
	mutes int
	// sender is the client for the limits of producers, groups and transactional ids.
	sender cachedSender
	// moved has the bytes by topic that the client has written or fetched since it was last charged.
	// If there are none, it keeps the earlier ones, and isCharged is set.
	moved     map[string]int64
	isCharged bool
}

// delay is how long a client must wait, and for which quota.
type delay struct {
	wait time.Duration
	kind quota.Kind
}

// longer returns the longer of two delays.
func (d delay) longer(other delay) delay {
	if other.wait > d.wait {
		return other
	}
	return d
}

// noteMoved records bytes of a topic, which then shares the next delay.
func (t *throttling) noteMoved(topic string, bytes int) {
	if t.moved == nil {
		t.moved = map[string]int64{}
	}
	if t.isCharged {
		clear(t.moved)
		t.isCharged = false
	}
	t.moved[topic] += int64(bytes)
}

// countThrottle passes a delay of the request's client to the ledger.
func (r *Request) countThrottle(t usage.Throttle, now time.Time) {
	k := r.conn
	if ledger := k.opts.Traffic.ledger(); ledger != nil {
		t.Principal = k.principal
		t.ClientID = r.clientID
		t.Host = access.RemoteAddress(k.clientConn.Remote()).String()
		ledger.Throttles.Add(t, now)
	}
}

// unmute ends a delay.
type unmute struct{}

// limits returns the quotas of the client, nil if it has none.
func (k *connection) limits(r *Request) *quota.Limits {
	if r.Image == nil || r.Image.QuotaCount() == 0 {
		return nil
	}
	t := &k.throttling
	if !r.Image.SameQuotas(t.image) || r.clientID != t.clientID || k.principal != t.principal {
		_, user, _ := strings.Cut(k.principal, ":")
		t.clientID = r.clientID
		t.principal = k.principal
		t.limits = quota.ForClient(r.Image, user, r.clientID)
		t.none = t.limits.None()
		t.window = quotaWindow(k.resolveSettings(r.Image).layers)
	}
	t.image = r.Image
	if t.none {
		return nil
	}
	return &t.limits
}

// quotaWindow returns the time over which Kafka measures a rate: that of all windows but the
// current one.
func quotaWindow(l setting.Layers) time.Duration {
	return time.Duration(max(l.Number("quota.window.num")-1, 1)*l.Number("quota.window.size.seconds")) * time.Second
}

// chargeProduce counts a Produce request when it starts, because the next ones do not wait for its
// response. If a quota is exceeded, they do.
func (k *connection) chargeProduce(c stage.Context, r *Request) {
	limits := k.limits(r)
	if limits == nil {
		return
	}
	t := &k.throttling
	wait := k.opts.Quotas.use(limits[quota.Produced], float64(len(r.frame.Bytes)), t.window, c.Now())
	r.throttle = delay{wait, quota.Produced}.longer(k.chargeWork(c, limits))
	if r.throttle.wait > 0 {
		t.exceededBy = r
	}
}

// chargeQuotas counts a request towards the client's quotas before its response is sent. If one is
// exceeded, the response reports for how long, and no further request starts meanwhile (KIP-219).
func (k *connection) chargeQuotas(c stage.Context, r *Request, bytesOut int) {
	t := &k.throttling
	if t.exceededBy == r {
		t.exceededBy = nil
	}
	limits := k.limits(r)
	if limits == nil {
		return
	}
	throttle := r.throttle
	if r.Key == fetchKey || r.Key == shareFetchKey {
		wait := k.opts.Quotas.use(limits[quota.Fetched], float64(bytesOut), t.window, c.Now())
		throttle = throttle.longer(delay{wait, quota.Fetched})
	}
	throttle = throttle.longer(k.chargeWork(c, limits))
	t.isCharged = true
	wait := throttle.wait.Round(time.Millisecond)
	if wait <= 0 {
		return
	}
	r.reportThrottle(wait)
	t.mutes++
	c.After(wait, &unmute{})
	counted := usage.Throttle{Quota: limits[throttle.kind].Source, Delay: wait}
	if throttle.kind != quota.Mutations {
		counted.Topics = t.moved
	}
	if counted.Quota.Setting != "" { // the quota can be gone since the request has started
		r.countThrottle(counted, c.Now())
	}
}

// chargeWork counts the actor's work so far, also that on the current message, which may start many
// requests. It returns the throttle time.
func (k *connection) chargeWork(c stage.Context, limits *quota.Limits) delay {
	t := &k.throttling
	t.endWork(c)
	t.beginWork(c)
	work := t.processing
	t.processing = 0
	wait := k.opts.Quotas.use(limits[quota.Processing], work.Seconds(), t.window, c.Now())
	return delay{min(wait, processingThrottleMax), quota.Processing}
}

// processingThrottleMax bounds the throttle time for request_percentage, as in Kafka (KIP-124).
const processingThrottleMax = time.Second

// reportThrottle sets throttle_time_ms in an encoded response, if its version has the field.
func (r *Request) reportThrottle(d time.Duration) {
	if r.response == nil || r.api == nil {
		return
	}
	at := r.throttleAt
	if at == 0 && r.Version >= r.api.throttled {
		at = r.headerBytes()
	}
	if at > 0 {
		binary.BigEndian.PutUint32(r.response.Bytes[at:], uint32(d.Milliseconds()))
	}
}

// beginWork starts to measure the actor's work, if there is a quota for it.
func (t *throttling) beginWork(c stage.Context) {
	if t.limits[quota.Processing].Rate > 0 {
		t.workingSince = c.Now()
	}
}

// endWork counts the time since beginWork.
func (t *throttling) endWork(c stage.Context) {
	if !t.workingSince.IsZero() {
		t.processing += c.Now().Sub(t.workingSince)
		t.workingSince = time.Time{}
	}
}

// muted reports whether the next request has to wait.
func (t *throttling) muted() bool { return t.mutes > 0 || t.exceededBy != nil }

// fetchQuotaBytes limits a response to what the quota allows in one window. The client would have
// to wait for too long after a larger one.
func (k *connection) fetchQuotaBytes(r *Request) int {
	limits := k.limits(r)
	if limits == nil || limits[quota.Fetched].Rate == 0 {
		return math.MaxInt
	}
	return int(min(limits[quota.Fetched].Rate*k.throttling.window.Seconds(), math.MaxInt32))
}
