package kafka

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/stage"
)

// api is a row of the version table: the versions that are advertised, and their handler.
type api struct {
	key      int16
	min, max int16
	schema   string // of a request's body, as text
	handle   handler
	// lease is what happens at a node without a lease. By default a request waits for it.
	lease leasePolicy

	body     schema
	flexible int16 // the first flexible version
	// throttled is the first version whose response begins with throttle_time_ms.
	throttled int16
}

// handler starts to work on a request and completes it, now or later. The body matches the schema.
type handler func(c stage.Context, r *Request)

// servedAPIs returns the APIs that are served and advertised, in the order of their keys
// (docs/design/protocol.md, section 1).
func servedAPIs() []api {
	return append([]api{
		produceAPI, fetchAPI, listOffsetsAPI, metadataAPI, offsetCommitAPI, offsetFetchAPI, findCoordinatorAPI,
		joinGroupAPI, heartbeatAPI, leaveGroupAPI, syncGroupAPI, describeGroupsAPI, listGroupsAPI, saslHandshake,
		apiVersions, initProducerIDAPI, offsetForLeaderEpochAPI, writeTxnMarkers, createTopics, deleteTopics,
		deleteRecords, addPartitionsToTxnAPI, addOffsetsToTxnAPI, endTxnAPI, txnOffsetCommitAPI, describeACLs,
		createACLs, deleteACLs, describeConfigs, alterConfigs, alterReplicaLogDirs, describeLogDirs,
		saslAuthenticate, createPartitions, createDelegationToken, renewDelegationToken, expireDelegationToken,
		describeDelegationToken, deleteGroupsAPI, electLeaders, incrementalAlterConfigs,
		alterPartitionReassignments, listPartitionReassignments, offsetDeleteAPI, describeClientQuotas,
		alterClientQuotas, describeUserSCRAM, alterUserSCRAM, describeQuorum, updateFeatures, describeCluster,
		describeProducers, unregisterBroker, describeTransactionsAPI, listTransactionsAPI,
		consumerGroupHeartbeatAPI, consumerGroupDescribeAPI, listConfigResources, describeTopicPartitions,
		shareGroupHeartbeatAPI, shareGroupDescribeAPI, shareFetchAPI, shareAcknowledgeAPI, streamsGroupHeartbeatAPI,
		streamsGroupDescribeAPI, topologyDescriptionAPI, describeShareGroupOffsetsAPI, alterShareGroupOffsetsAPI,
		deleteShareGroupOffsetsAPI,
	}, clientMetricsAPIs...)
}

// versionTable finds a served API by its key.
type versionTable struct{ rows []*api }

func newVersions(rows []api) *versionTable {
	v := &versionTable{}
	for i := range rows {
		row := rows[i]
		row.body = parseSchema(row.schema)
		row.flexible = firstFlexible(row.key)
		row.throttled = firstThrottled(row.key, row.max)
		for int(row.key) >= len(v.rows) {
			v.rows = append(v.rows, nil)
		}
		if v.rows[row.key] != nil {
			panic(fmt.Sprintf("kafka: API key %d is in the table twice", row.key))
		}
		v.rows[row.key] = &row
	}
	return v
}

// all yields the rows in ascending order of their keys.
func (v *versionTable) all(yield func(*api) bool) {
	for _, row := range v.rows {
		if row != nil && !yield(row) {
			return
		}
	}
}

func (v *versionTable) row(key int16) *api {
	if key < 0 || int(key) >= len(v.rows) {
		return nil
	}
	return v.rows[key]
}

// leasePolicy returns the policy in an API's row, and the default for an unknown key.
func (v *versionTable) leasePolicy(key int16) leasePolicy {
	if row := v.row(key); row != nil {
		return row.lease
	}
	return waitsForLease
}

func firstFlexible(key int16) int16 {
	q := kmsg.RequestForKey(key)
	if q == nil {
		panic(fmt.Sprintf("kafka: API key %d is unknown", key))
	}
	for v := int16(0); v <= q.MaxVersion(); v++ {
		if q.SetVersion(v); q.IsFlexible() {
			return v
		}
	}
	return 1<<15 - 1
}

// firstThrottled returns the first version whose response begins with throttle_time_ms, or one that
// is not served.
func firstThrottled(key, most int16) int16 {
	resp := kmsg.ResponseForKey(key)
	field, ok := resp.(kmsg.SetThrottleResponse)
	if !ok {
		return most + 1
	}
	const sample = 1 << 30
	field.SetThrottle(sample)
	for v := int16(0); v <= most; v++ {
		resp.SetVersion(v)
		if b := resp.AppendTo(nil); len(b) >= 4 && binary.BigEndian.Uint32(b) == sample {
			return v
		}
	}
	return most + 1
}

// decoded makes a handler from a function that takes kmsg's request. Its strings are copies; its
// byte slices are part of the frame.
func decoded[Q any, P interface {
	*Q
	kmsg.Request
}](handle func(c stage.Context, r *Request, q P)) handler {
	return func(c stage.Context, r *Request) {
		q := P(new(Q))
		q.SetVersion(r.Version)
		if err := q.ReadFrom(r.Body); err != nil {
			r.Refuse(c, fmt.Errorf("the body cannot be decoded: %w", err))
			return
		}
		r.conn.opts.Memory.admitResponse(c, r, q, func(c stage.Context) { handle(c, r, q) })
	}
}
