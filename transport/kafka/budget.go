package kafka

import (
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// Memory bounds the memory that the clients of all listeners of a node may use.
//
// The shares cannot deadlock, because they are taken in one order: requests, then batches or
// descriptions, then the decoders of package record. The holder of a share waits only for later
// ones, for actors, and for its client to read. It needs no further request to finish.
type Memory struct {
	requests *intake
	// batches has what is rewritten for producers, or converted for old consumers.
	batches *shares.Budget
	// descriptions has the responses that grow with the cluster, until they are sent.
	descriptions *shares.Budget
	surveys      surveySizes
	// responses has the buffers into which records are copied for a write. Nobody waits for it.
	responses *shares.Budget
	// remote has records from the object store, until they are sent. Producers never wait for it.
	remote *shares.Budget
}

// NewMemory returns a Memory with that many bytes for requests, and remoteBytes for records from
// the object store. Its other shares keep their ratio to the share of requests.
func NewMemory(bytes, remoteBytes int64) *Memory {
	m := &Memory{requests: newIntake(bytes, memory.IsExceeded), batches: shares.NewBudget(0),
		descriptions: shares.NewBudget(0), responses: shares.NewBudget(0), remote: shares.NewBudget(0)}
	m.descriptions.Resize(shares.Descriptions.Of(limitFor(bytes)))
	m.resize(bytes, remoteBytes)
	return m
}

// NewScaledMemory is NewMemory for the simulator. Its shares may be smaller than a node's, and do
// not depend on how much memory the process uses.
func NewScaledMemory(requestBytes, descriptionBytes int64) *Memory {
	m := NewMemory(requestBytes, 0)
	m.requests.isTight = func() bool { return false }
	m.descriptions.Resize(descriptionBytes)
	return m
}

// limitFor returns the memory limit of which requests get so many bytes.
func limitFor(requestBytes int64) int64 { return min(requestBytes, 1<<50) * shares.Requests.Divisor }

// SetLimit sizes the shares by a node's settings and memory limit, also while they are in use.
func (m *Memory) SetLimit(l setting.Layers, limit int64) {
	m.descriptions.Resize(shares.Descriptions.Of(min(limit, 1<<50)))
	m.resize(l.Share(shares.Requests, limit), l.Share(shares.RemoteResponses, limit))
}

func (m *Memory) resize(bytes, remoteBytes int64) {
	m.requests.setMax(bytes)
	m.batches.Resize(shares.Rewrites.Of(limitFor(bytes)))
	m.responses.Resize(shares.Responses.Of(limitFor(bytes)))
	// A reader's next fetch can arrive before its last response has returned the memory.
	m.remote.Resize(max(remoteBytes, remoteReadsMax*remoteAnswerBytes))
}

// Uses returns how full its shares are.
func (m *Memory) Uses() []shares.Use {
	return []shares.Use{m.requests.use(), m.batches.Use(shares.Rewrites), m.responses.Use(shares.Responses),
		m.descriptions.Use(shares.Descriptions), m.remote.Use(shares.RemoteResponses)}
}

func isHalfUsed(b *shares.Budget) bool { return b.Bytes() > b.BytesMax()/2 }
