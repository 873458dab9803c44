package kafka

import (
	"log/slog"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// Options are what a connection needs to know of its broker. The zero value of a field is its
// default.
type Options struct {
	Node message.NodeID
	// Listener names the listener that the client has used. Brokers are advertised to the client
	// with their addresses at that listener (S11). "PLAINTEXT" by default.
	Listener string
	// Index distinguishes the listeners of a node.
	Index uint16
	// Static is the configuration that the broker was started with. Dynamic settings come from the
	// metadata image.
	Static setting.Values
	// Sessions are the fetch sessions of all connections of the node. nil: there are no sessions
	// (S37).
	Sessions *Sessions
	// ShareSessions counts the share sessions of all connections of the node. nil: each listener
	// counts its own.
	ShareSessions *ShareSessions
	// Quotas measures what clients use of their quotas, for all connections of the node. nil: each
	// listener measures on its own.
	Quotas *ClientQuotas
	// Metrics counts requests and connections. nil: nothing is counted.
	Metrics Metrics
	// ClientMetrics accepts the metrics that clients push. nil: their APIs are not served.
	ClientMetrics *ClientMetrics
	// Traffic counts the records of each topic. nil: they are not counted.
	Traffic *Traffic
	// Vitals reports the node's state and history. nil: queries for them are ignored.
	Vitals *Vitals
	// BackupTiers lets restored topics take over the objects of a backup. nil: the node has no store.
	BackupTiers BackupTiers
	// Mirrors runs the mirrors of the node. nil: their queries are refused.
	Mirrors Mirrors
	// Tracer records spans. nil: nothing is traced.
	Tracer Tracer
	// Log is the listener's logger, slog.Default by default. Actors use the logger of their stage.
	Log *slog.Logger
	// Audit records logins, refusals and changes. nil: they are not recorded.
	Audit *audit.Log
	// Memory bounds requests and responses. nil: each listener has a budget of its own
	// (Limits.QueuedBytes).
	Memory *Memory
	// RemotePace spaces out reads from the object store beside producers. nil: they never wait.
	RemotePace *RemotePace
	// Validator checks records against schemas. Only topics that ask for that need it.
	Validator *validation.Validator

	// TLS is how connections are encrypted. nil: they are not.
	TLS *TLS
	// SASL is how clients authenticate. nil: they need not.
	SASL *auth.Settings
	// ConfiguredUsers have a password in the settings of any listener of this node.
	ConfiguredUsers []string
	// PlainUsers are the ConfiguredUsers of PLAIN.
	PlainUsers []string

	// Notify sends the actor a message from any goroutine. It is needed with Memory. The listener
	// sets it for each connection, and SetPermit too.
	Notify func(msg any)
	// SetPermit passes the actor's decision to the connection's Window. nil: there is no Window.
	SetPermit func(ReadPermit)

	principal string         // that of the client's certificate; empty: it has none
	direct    *Direct        // nil: the listener has accepted the client
	nonce     func() string  // nil: the stage's random numbers
	policy    *access.Policy // nil: there is no authorizer
}

// Metrics counts what clients do. Its methods are called from several goroutines and must not
// block.
type Metrics interface {
	// Request counts a request when its response is sent, with its duration and both sizes.
	Request(key int16, took time.Duration, bytesIn, bytesOut int)
	// Refused counts a request whose connection was closed instead of a response.
	Refused(key int16)
	// Denied counts a resource that a client asked for without the right to it.
	Denied()
	// Connections counts an opened (1) or a closed connection (-1).
	Connections(change int)
}

// Tracer records the spans of Produce and Fetch requests.
type Tracer interface {
	// Continue is Begin within the trace of parent, the value of a "traceparent" header. An empty
	// parent begins a new trace.
	Continue(name, parent string, at time.Time) (traced message.Trace, end func(at time.Time))
	// Begin opens a span. It returns the zero Trace if the request is not sampled. end closes the
	// span and may be nil.
	Begin(name string, at time.Time) (trace message.Trace, end func(at time.Time))
}

// noMetrics counts nothing.
type noMetrics struct{}

func (noMetrics) Request(int16, time.Duration, int, int) {}
func (noMetrics) Refused(int16)                          {}
func (noMetrics) Denied()                                {}
func (noMetrics) Connections(int)                        {}

func (o Options) withDefaults() Options {
	if o.Listener == "" {
		o.Listener = "PLAINTEXT"
	}
	if o.Quotas == nil {
		o.Quotas = NewClientQuotas()
	}
	if o.ShareSessions == nil {
		o.ShareSessions = NewShareSessions(setting.Layers{Static: o.Static})
	}
	if o.Metrics == nil {
		o.Metrics = noMetrics{}
	}
	if o.Log == nil {
		o.Log = slog.Default()
	}
	if o.policy == nil {
		o.policy = access.NewPolicy(setting.Layers{Static: o.Static})
	}
	return o
}
