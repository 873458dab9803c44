package kafka

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
	"github.com/troupe-broker/troupe/transport/kafka/telemetry"
)

// connection is the actor of one client's connection. It owns the order of responses and whatever
// waits for an answer on behalf of the client.
//
//	*Frame ─▶ queue ─▶ header, schema ─▶ handler ─▶ ... ─▶ completeRequest ─▶ ClientConn, in order
//
// It works on one request at a time, as Kafka does (S5, S6), except for runs of Produce: the next
// one starts as soon as the previous one has sent its appends, so that several become durable at
// once. Appends to one partition keep their order because a mailbox does.
type connection struct {
	clientConn ClientConn
	opts       Options
	versions   *versionTable

	// queue has the requests whose responses are not sent yet, in order of arrival.
	queue []*Request
	// joined has responses that have left the queue, and wait to be written together.
	joined  joinedResponses
	early   earlyBatches
	reading reading
	// lastCounted is the last response that counts in Memory.descriptions.
	lastCounted countedResponse
	// started is how many requests at the front of the queue have started.
	started int
	// producesInFlight counts started Produce requests without a response.
	producesInFlight int
	// producesUnsent counts those of them that still have appends to send. No request starts
	// meanwhile.
	producesUnsent int
	// produceAcks is that of the Produce request that has started last.
	produceAcks int16
	// deposedCheck ends the waits of Produce requests for a disk that hangs.
	deposedCheck deposedCheck
	// othersInFlight counts started requests of other APIs without a response: at most one.
	othersInFlight int
	starting       bool
	// waitingForImage is set while a startNext is on its way, because there is no metadata image
	// yet, or no lease.
	waitingForImage bool
	closed          bool
	// draining is set if the client has left while records without acknowledgement are validated.
	draining bool
	// clientLeft is set if the connection has ended, and not by this node.
	clientLeft bool

	pendingAsks map[stage.RequestID]pendingAsk
	// clientID is the last client id seen. It seldom changes, so requests share the string.
	clientID string
	// principal is whom the client has been authenticated as.
	principal string
	// groups come from the client's last token.
	groups *access.Groups
	// login authenticates the client with SASL; nil on a listener without it.
	login *auth.Authenticator
	// owner is nil until the client has logged in with SASL.
	owner    *loginOwner
	presence presence
	// loginFailed is set once the audit log has the failure of a login.
	loginFailed bool
	// doubtedLogin has the users by which the client logged in without a lease; nil: there was one.
	doubtedLogin *image.LoginVersion
	access       accessCache
	// software is the client's ClientSoftwareName (KIP-511), empty if it has sent none.
	software        string
	softwareVersion string
	// instance is the sender of the last request about client metrics; nil: there was none.
	instance      *telemetry.Client
	heldHeartbeat heldHeartbeat
	settings      brokerSettings
	throttling    throttling
	// noBarrierUntil is the time until which Metadata does not wait for the quorum.
	noBarrierUntil time.Time
	// fetchState is what one fetch leaves to the next.
	fetchState fetchState
	// shareSessions are in the order of their beginning. A client usually has at most one.
	shareSessions []*shareSession
	// lastDeliveries are the jobs in the last response that had records.
	lastDeliveries []shareDelivery
	schemaSyncs    validation.Syncs
	// topicUses are the topics that the client has written or fetched.
	topicUses map[topicUse]notedUse
	referrer  referrer
	// watchesWaiting is set while a waitingCheckDue is on its way.
	watchesWaiting bool
}

// pendingAsk is the handler of an answer that has not arrived, and the index it asked with.
type pendingAsk struct {
	handler answerHandler
	index   int
	// to is the actor that was asked. Only Request.Ask sets it.
	to message.Address
	// needsQuorum ends a wait for the controller when the node becomes isolated.
	needsQuorum bool
}

// answerHandler handles the answer to a request that this actor sent. at is the index given to
// onAnswer.
type answerHandler interface {
	handleAnswer(c stage.Context, at int, answer any)
}

// answerFunc is a function as an answerHandler.
type answerFunc func(c stage.Context, answer any)

func (f answerFunc) handleAnswer(c stage.Context, _ int, answer any) { f(c, answer) }

// brokerSettings are the broker's settings in force at one image.
type brokerSettings struct {
	image  *image.Image
	layers setting.Layers
	parsed parsedSettings
	// batchRules caches the rules for batches of each topic.
	batchRules map[*image.Topic]batchRules
}

// Messages that the actor sends to itself.
type (
	startNext   struct{}                           // tries again to start the next request
	delayedCall struct{ then func(stage.Context) } // continues a request after a delay
)

// imageBackoff is the delay before the actor looks again for a missing metadata image.
const imageBackoff = 20 * time.Millisecond

// NewConnection returns the constructor of a client connection's actor, for stage.Spawn at
// message.ConnectionAt. The actor receives a *Frame for each request, and *Closed when the client
// connection has ended, upon which it stops.
func NewConnection(conn ClientConn, opts Options) func() stage.Actor {
	return newConnection(conn, opts.withDefaults(), servedVersions())
}

// servedVersions is the version table of the served APIs.
var servedVersions = sync.OnceValue(func() *versionTable { return newVersions(servedAPIs()) })

func newConnection(conn ClientConn, opts Options, v *versionTable) func() stage.Actor {
	return func() stage.Actor {
		k := &connection{clientConn: conn, opts: opts, versions: v, principal: cmp.Or(opts.principal, anonymous), pendingAsks: map[stage.RequestID]pendingAsk{}}
		if opts.SASL != nil {
			k.login = auth.New(opts.SASL)
		}
		if opts.direct != nil {
			k.groups = opts.direct.Groups
		}
		if opts.direct != nil && opts.direct.Password != nil {
			k.login = auth.Resume(*opts.direct.Password)
		}
		return k
	}
}

// Receive dispatches a message to its handler.
func (k *connection) Receive(c stage.Context) {
	defer k.recoverPanic(c)
	defer k.updatePermit()
	k.throttling.beginWork(c)
	defer k.throttling.endWork(c)
	if id := c.Answers(); id != 0 {
		k.dispatchAnswer(c, id)
		if k.draining {
			k.drain(c)
		}
		return
	}
	switch m := c.Message().(type) {
	case stage.Started, *stage.Started:
		if k.opts.direct != nil {
			k.beginDirect(c)
		}
		// The client is direct, or has a certificate. A block refuses its first request.
		if k.principal != anonymous {
			_ = k.presence.logIn(k, k.latestImage(c, nil), nil)
		}
	case *Frame:
		k.enqueue(c, m)
	case *sendJoined:
		k.joined.send(k.clientConn)
	case *startNext:
		k.waitingForImage = false
		k.startRequests(c)
	case *unmute:
		k.throttling.mutes--
		k.startRequests(c)
	case *delayedCall:
		if !k.closed {
			m.then(c)
		}
	case *fetchTimeout:
		k.fetchState.fetchTimedOut(c, m)
	case *rereadFetch:
		k.rereadFetch(c, m)
	case *waitingCheckDue:
		k.checkWaiting(c)
	case *SessionEvicted:
		k.fetchState.evicted(m)
	case *message.ShareOffer:
		for _, s := range k.shareSessions {
			if s.offers.isFor(m) {
				s.offers.receive(c, m)
				break
			}
		}
	case *Closed:
		k.handleClosed(c, m)
	case stage.Stopping, *stage.Stopping:
		k.releaseAll(c)
	default:
		c.Unhandled()
	}
}

// recoverPanic turns a panic over a client's bytes into a closed connection. The node and other
// connections continue.
func (k *connection) recoverPanic(c stage.Context) {
	if p := recover(); p != nil {
		c.Log().Error("connection closed: the request could not be handled", "remote", k.clientConn.Remote(), "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		k.disconnect(c)
	}
}

func (k *connection) dispatchAnswer(c stage.Context, id stage.RequestID) {
	if e, ok := k.pendingAsks[id]; ok {
		delete(k.pendingAsks, id)
		e.handler.handleAnswer(c, e.index, c.Message())
	}
}

// onAnswer registers the handler for the answer to a request that this actor has sent.
func (k *connection) onAnswer(id stage.RequestID, handler answerHandler, at int) {
	k.pendingAsks[id] = pendingAsk{handler: handler, index: at}
}

func (k *connection) enqueue(c stage.Context, f *Frame) {
	if k.closed {
		f.done(true)
		return
	}
	k.reading.received.add(f.Bytes)
	k.queue = append(k.queue, &Request{conn: k, frame: f, arrived: c.Now()})
	k.releaseHeldHeartbeat(c)
	k.startRequests(c)
}

// startRequests starts queued requests as far as mayStart allows.
func (k *connection) startRequests(c stage.Context) {
	if k.starting {
		return
	}
	k.starting = true
	for !k.closed && k.started < len(k.queue) && k.startRequest(c, k.queue[k.started]) {
		k.flushResponses(c)
	}
	k.starting = false
}

// startRequest starts a request if its turn has come, and reports whether it did.
func (k *connection) startRequest(c stage.Context, r *Request) bool {
	h, err := readHeader(r.frame.Bytes)
	raw := k.login != nil && k.login.ExpectsRawToken()
	if raw {
		h.key = saslAuthenticateKey
	}
	if !k.mayStart(h.key) {
		return false
	}
	img := k.latestImage(c, nil)
	if img == nil {
		k.waitForImage(c)
		return false
	}
	r.lease = k.versions.leasePolicy(h.key)
	verdict, refused := k.checkLease(r, img, c.Now())
	if verdict == awaitLease {
		k.waitForImage(c)
		return false
	}
	r.isDoubted = verdict == referClient
	k.started++
	k.countInFlight(h.key, 1)
	if raw && refused == nil {
		k.startRawToken(c, r, img)
		return true
	}
	r.Key = h.key
	r.Version = h.version
	r.Body = h.body
	r.correlation = h.correlation
	r.Image = img
	r.clientID = k.clientID
	if string(h.client) != k.clientID {
		r.clientID = string(h.client)
		k.clientID = r.clientID
	}
	probePeers(r)
	err = cmp.Or(refused, err, k.checkOwner(img), k.presence.check(k, img))
	if err == nil && k.login != nil {
		err = k.login.Admit(h.key, c.Now())
	}
	if err == nil {
		err = k.dispatch(c, r, &h)
	}
	if err != nil {
		r.Refuse(c, err)
	}
	k.watchWaiting(c, img)
	return true
}

// waitForImage looks for a metadata image again after imageBackoff.
func (k *connection) waitForImage(c stage.Context) {
	if !k.waitingForImage {
		k.waitingForImage = true
		c.After(imageBackoff, &startNext{})
	}
}

// latestImage returns the current metadata image, or otherwise if there is none.
func (k *connection) latestImage(c stage.Context, otherwise *image.Image) *image.Image {
	if img, _ := c.Published(message.BrokerAt(k.opts.Node)).(*image.Image); img != nil {
		return img
	}
	return otherwise
}

// mayStart reports whether a request may start beside those in flight.
func (k *connection) mayStart(key int16) bool {
	return !k.throttling.muted() && k.othersInFlight == 0 && (k.producesInFlight == 0 || key == produceKey && k.producesUnsent == 0)
}

func (k *connection) countInFlight(key int16, n int) {
	if key == produceKey {
		k.producesInFlight += n
	} else {
		k.othersInFlight += n
	}
}

// dispatch passes a request to its handler. An error closes the connection (S4).
func (k *connection) dispatch(c stage.Context, r *Request, h *header) error {
	r.api = k.versions.row(h.key)
	if r.api == nil || !k.opts.serves(h.key) {
		return fmt.Errorf("API key %d is not served", h.key)
	}
	if r.Version < r.api.min || r.Version > r.api.max {
		if h.key == apiVersionsKey {
			respondUnsupportedVersion(c, r)
			return nil
		}
		return fmt.Errorf("version %d of API key %d is not served, versions %d to %d are", h.version, h.key, r.api.min, r.api.max)
	}
	if r.flexible() {
		if err := h.skipTags(); err != nil {
			return err
		}
		r.Body = h.body
	}
	if r.api.body != nil && !r.api.body.matches(r.Body, r.Version, r.flexible()) {
		return fmt.Errorf("the body of API key %d version %d is malformed", h.key, h.version)
	}
	if h.key == produceKey {
		k.chargeProduce(c, r)
	}
	r.api.handle(c, r)
	return nil
}

// completeRequest records a request's response, nil for none, and sends the responses whose turn
// has come.
func (k *connection) completeRequest(c stage.Context, r *Request, a *Response) {
	if r.completed || k.closed {
		if a != nil {
			a.Finish()
		}
		return
	}
	r.completed = true
	r.memory.release()
	r.logChanges(true)
	r.response = a
	k.countInFlight(r.Key, -1)
	if !k.starting {
		k.flushResponses(c)
		k.startRequests(c)
	}
}

// flushResponses sends responses in the order of the requests.
func (k *connection) flushResponses(c stage.Context) {
	n := 0
	for ; n < len(k.queue) && k.queue[n].completed && !k.closed; n++ {
		k.sendResponse(c, k.queue[n])
	}
	if k.closed || n == 0 {
		return
	}
	left := copy(k.queue, k.queue[n:])
	clear(k.queue[left:])
	k.queue = k.queue[:left]
	k.started -= n
}

// sendResponse sends one response, or closes the connection if the request was refused.
func (k *connection) sendResponse(c stage.Context, r *Request) {
	k.withholdFromDeleted(c, r)
	k.withholdFromExpired(c, r)
	k.presence.withhold(c, r)
	if r.closeReason != nil {
		k.opts.Metrics.Refused(r.Key)
		if r.closeReason == auth.ErrExpired { // usual with clients that cannot authenticate again
			c.Log().Debug("connection closed", "remote", k.clientConn.Remote(), "client", r.clientID, "err", r.closeReason)
		} else if k.login == nil || k.login.Authenticated() {
			c.Log().Warn("connection closed: the request was refused", "remote", k.clientConn.Remote(), "client", r.clientID, "key", r.Key, "version", r.Version, "err", r.closeReason)
		} else {
			k.logLoginFailure(r.closeReason.Error())
		}
		k.disconnect(c)
		return
	}
	out := 0
	if r.response != nil {
		out = r.response.Size()
	}
	k.chargeQuotas(c, r, out)
	k.opts.Metrics.Request(r.Key, c.Now().Sub(r.arrived), len(r.frame.Bytes), out)
	r.frame.done(!r.frameInUse)
	if a := r.response; a != nil {
		r.response = nil
		if len(a.Slices) > 0 {
			k.lastDeliveries = r.deliveries
		}
		k.joined.respond(c, k.clientConn, a, r.Key == produceKey && r != k.queue[len(k.queue)-1])
	}
	if r.thenClose {
		k.disconnect(c)
	}
}

// handleClosed stops the actor after its client connection has ended.
func (k *connection) handleClosed(c stage.Context, m *Closed) {
	k.clientLeft = !m.ByNode
	if m.ReadFailed { // of this response or an earlier one, so the client lacks these jobs
		for _, d := range k.lastDeliveries {
			c.Send(d.actor, &d.back)
		}
	}
	if m.Err != nil && !k.closed && k.login != nil && !k.login.Authenticated() {
		k.logLoginFailure(m.Err.Error())
	} else if m.Err != nil && !k.closed {
		c.Log().Info("connection ended", "remote", k.clientConn.Remote(), "client", k.clientID, "err", m.Err)
	}
	k.drain(c)
}

// drain disconnects unless a request with acks=0 is being validated. Its producer may close the
// connection as soon as it has sent the records.
func (k *connection) drain(c stage.Context) {
	k.draining = k.producesUnsent > 0 && k.produceAcks == 0
	if !k.draining {
		k.disconnect(c)
	}
}

// disconnect closes the connection and stops the actor.
func (k *connection) disconnect(c stage.Context) {
	if !k.closed {
		k.releaseAll(c)
		c.Stop(c.Self())
	}
}

// releaseAll closes the connection and returns all it holds: frames, responses, watches on
// partitions, the fetch session.
func (k *connection) releaseAll(c stage.Context) {
	if k.closed {
		return
	}
	k.closed = true
	k.presence.close()
	k.joined.send(k.clientConn)
	k.clientConn.Close()
	for _, r := range k.queue {
		r.logChanges(false)
		r.memory.release()
		if r.response != nil {
			r.response.Finish()
		}
		r.frame.done(false)
	}
	k.dropHeldHeartbeat(c)
	k.fetchState.close(c, k.opts.Sessions)
	for len(k.shareSessions) > 0 {
		k.shareSessions[0].end(c, true)
	}
	if k.instance != nil {
		k.opts.ClientMetrics.disconnect(k.instance)
	}
	k.queue = nil
	k.pendingAsks = nil
}

func (f *Frame) done(reusable bool) {
	if done := f.Done; done != nil {
		f.Done = nil
		done(reusable)
	}
}

// resolveSettings returns the broker's settings at an image. It keeps them until the image changes.
func (k *connection) resolveSettings(img *image.Image) *brokerSettings {
	s := &k.settings
	if s.image == img {
		return s
	}
	s.image = img
	s.layers = img.Layers(k.opts.Node, k.opts.Static)
	s.parsed = parseSettings(s.layers)
	s.batchRules = map[*image.Topic]batchRules{}
	return s
}
