package kafka

import (
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A small request can have a response that grows with the cluster. Such a request waits until
// Memory.descriptions has an estimate of what building the response takes. The encoded response
// then replaces the estimate, and counts until the client has read it.

// The memory that one item of a response takes while the response is built, in bytes.
const (
	topicBytes     = 512
	partitionBytes = 320
	// settingsBytes is for all settings of a resource, and documentedBytes with their descriptions.
	settingsBytes   = 5 << 10
	documentedBytes = 20 << 10
	// entryBytes is for an ACL, a quota, a user or a name.
	entryBytes = 256
	tokenBytes = 1 << 10
	// askedFactor is for each byte of a request that names all items of its response.
	askedFactor = 32
)

// freeEstimateMax is the largest estimate that needs no reservation. Producers and consumers stay
// below it, unless they ask for thousands of partitions.
const freeEstimateMax = 1<<20 - 1

// countedResponse is closed once a response that counts in Memory.descriptions is written. It is
// nil if there was none.
type countedResponse <-chan struct{}

// freeEstimate returns the largest estimate without a reservation, given a connection's last
// counted response. A client that asks faster than it reads must queue too. Its responses would
// otherwise overtake the waiters, and keep the share full for ever.
func (last countedResponse) freeEstimate() int64 {
	if last == nil {
		return freeEstimateMax
	}
	select {
	case <-last:
		return freeEstimateMax
	default:
		return headBytes
	}
}

// admitResponse calls then once there is memory for the response to q. m may be nil.
func (m *Memory) admitResponse(c stage.Context, r *Request, q kmsg.Request, then func(stage.Context)) {
	if m == nil {
		then(c)
		return
	}
	estimate := m.estimateResponse(r, q)
	if estimate <= r.conn.lastCounted.freeEstimate() {
		then(c)
		return
	}
	// The largest are built one at a time. They do not wait for an empty share, which the responses
	// without an estimate could prevent for ever.
	r.reserve(c, m.descriptions, min(estimate, m.descriptions.BytesMax()/4*3), then)
}

// estimateResponse returns how much memory it takes to build a response; 0 if that does not grow
// with the cluster, or if the request changes something and must not wait.
func (m *Memory) estimateResponse(r *Request, request kmsg.Request) int64 {
	img, asked := r.Image, int64(len(r.Body))*askedFactor
	switch q := request.(type) {
	case *kmsg.MetadataRequest:
		return estimateMetadata(img, q)
	case *kmsg.DescribeConfigsRequest:
		if q.IncludeDocumentation {
			return int64(len(q.Resources)) * documentedBytes
		}
		return int64(len(q.Resources)) * settingsBytes
	case *kmsg.DescribeLogDirsRequest:
		if q.Topics == nil {
			return estimateAllTopics(img)
		}
		return asked
	case *kmsg.ListConfigResourcesRequest:
		return int64(img.TopicCount()) * entryBytes
	case *kmsg.DescribeACLsRequest:
		return int64(img.ACLCount()) * entryBytes
	case *kmsg.DescribeClientQuotasRequest:
		return int64(img.QuotaCount()) * entryBytes
	case *kmsg.DescribeUserSCRAMCredentialsRequest:
		return int64(img.CredentialCount()) * entryBytes
	case *kmsg.DescribeDelegationTokenRequest:
		return int64(img.DelegationTokenCount()) * tokenBytes
	case *kmsg.OffsetFetchRequest:
		if !asksForAllOffsets(q) {
			return asked
		}
	case *kmsg.ListGroupsRequest, *kmsg.DescribeGroupsRequest, *kmsg.ConsumerGroupDescribeRequest,
		*kmsg.ShareGroupDescribeRequest, *kmsg.StreamsGroupDescribeRequest, *kmsg.DescribeShareGroupOffsetsRequest,
		*kmsg.ListTransactionsRequest, *kmsg.DescribeTransactionsRequest, *kmsg.DescribeProducersRequest,
		*kmsg.ListPartitionReassignmentsRequest:
	default:
		return 0
	}
	return max(asked, m.surveys.estimate(r.Key, m.descriptions.BytesMax()))
}

func estimateAllTopics(img *image.Image) int64 {
	return int64(img.TopicCount())*topicBytes + int64(img.PartitionCount())*partitionBytes
}

func estimateMetadata(img *image.Image, q *kmsg.MetadataRequest) (bytes int64) {
	if q.Topics == nil || (q.Version == 0 && len(q.Topics) == 0) {
		return estimateAllTopics(img)
	}
	for i := range q.Topics {
		t := img.Topic(stringOrEmpty(q.Topics[i].Topic))
		if namedByID(q.Topics[i]) {
			t = img.TopicByPublicID(q.Topics[i].TopicID)
		}
		bytes += topicBytes
		if t != nil {
			bytes += int64(len(t.Partitions)) * partitionBytes
		}
	}
	return bytes
}

func asksForAllOffsets(q *kmsg.OffsetFetchRequest) bool {
	if q.Version < 8 {
		return q.Topics == nil
	}
	return slices.ContainsFunc(q.Groups, func(g kmsg.OffsetFetchRequestGroup) bool { return g.Topics == nil })
}

// surveySizes estimates the responses whose size only other actors know. It has the recent size of
// each API's responses, by key; 0: there was none.
type surveySizes [128]atomic.Int64

// estimate lets 4 requests of an API run at once until its first response, and then at most 16.
func (s *surveySizes) estimate(key int16, shareBytes int64) int64 {
	const buildFactor = 8 // the actors' answers, kmsg's structs, and the growing buffer
	recent := s[key].Load()
	if recent == 0 {
		return shareBytes / 4
	}
	return max(recent*buildFactor, shareBytes/16)
}

// note follows a larger size at once, and a smaller one slowly.
func (s *surveySizes) note(key int16, bytes int) { s[key].Store(max(int64(bytes), s[key].Load()/8*7)) }

// countResponse counts an encoded response until it is sent, unless it is small. m may be nil.
func (m *Memory) countResponse(r *Request, a *Response) {
	if m == nil {
		return
	}
	size := a.Size()
	if r.memory != nil {
		m.surveys.note(r.Key, size)
	}
	if size > headBytes {
		a.reservation.budget = m.descriptions
		a.reservation.add(size)
		a.finished = make(chan struct{})
		r.conn.lastCounted = a.finished
	}
}
