// Package fetch builds single Fetch requests and reads their responses, for clients that choose the
// broker and the offsets themselves. The requests have no fetch session.
package fetch

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Request is a fetch from one broker.
type Request struct {
	// Partitions must name each partition once. The broker reads them in this order.
	Partitions []Partition
	// Wait is how long the broker may hold the request while it has no records.
	Wait time.Duration
	// MaxBytes limits the response, except for its first batch; 0: no limit.
	MaxBytes int32
	// Isolation is 1 for read_committed.
	Isolation int8
	Rack      string
}

// Partition is the place from which a request reads one partition.
type Partition struct {
	// Topic and TopicID are both needed: the version of the request decides which one is sent.
	Topic    string
	TopicID  [16]byte
	Number   int32
	Offset   int64
	MaxBytes int32
	// The broker checks LeaderEpoch, and LastFetchedEpoch for truncation, unless they are nil.
	LeaderEpoch, LastFetchedEpoch *int32
}

// Response is a broker's response to a Request.
type Response struct {
	// Parts are in the broker's order. Partitions of the request can be missing.
	Parts    []Part
	Throttle time.Duration
}

// Part is the response for one partition. Its error code has not been checked.
type Part struct {
	*kmsg.FetchResponseTopicPartition
	// Index is the partition's index in Request.Partitions.
	Index int
}

// Send sends the request to a broker, and reads its response.
func (r Request) Send(ctx context.Context, broker kmsg.Requestor) (Response, error) {
	built := r.Build()
	var q kmsg.Request = built
	if slices.ContainsFunc(built.Topics, func(t kmsg.FetchRequestTopic) bool { return t.TopicID == [16]byte{} }) {
		q = byName{built}
	}
	answer, err := broker.Request(ctx, q)
	if err != nil {
		return Response{}, err
	}
	response := answer.(*kmsg.FetchResponse)
	return r.Read(response), kerr.ErrorForCode(response.ErrorCode)
}

// byName is a request for topics whose IDs the cluster has not reported.
type byName struct{ *kmsg.FetchRequest }

func (byName) MaxVersion() int16 { return 12 }

// Build returns the request in Kafka's protocol.
func (r Request) Build() *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.MinBytes = 1
	q.MaxWaitMillis = int32(r.Wait.Milliseconds())
	q.IsolationLevel = r.Isolation
	q.Rack = r.Rack
	if r.MaxBytes != 0 {
		q.MaxBytes = r.MaxBytes
	}
	for i, from := range r.Partitions {
		if i == 0 || from.Topic != r.Partitions[i-1].Topic {
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: from.Topic, TopicID: from.TopicID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = from.Number
		p.FetchOffset = from.Offset
		p.PartitionMaxBytes = from.MaxBytes
		if from.LeaderEpoch != nil {
			p.CurrentLeaderEpoch = *from.LeaderEpoch
		}
		if from.LastFetchedEpoch != nil {
			p.LastFetchedEpoch = *from.LastFetchedEpoch
		}
		topic := &q.Topics[len(q.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	return q
}

// Read matches the partitions of a response with those of the request, and drops any others.
func (r Request) Read(response *kmsg.FetchResponse) Response {
	// A response has either the name of a topic or, from version 13 on, its ID.
	type key struct {
		topic  string
		id     [16]byte
		number int32
	}
	indexes := make(map[key]int, 2*len(r.Partitions))
	for i, p := range r.Partitions {
		indexes[key{topic: p.Topic, number: p.Number}] = i
		indexes[key{id: p.TopicID, number: p.Number}] = i
	}
	read := Response{Throttle: time.Duration(response.ThrottleMillis) * time.Millisecond}
	for _, t := range response.Topics {
		for i, p := range t.Partitions {
			if index, asked := indexes[key{t.Topic, t.TopicID, p.Partition}]; asked {
				read.Parts = append(read.Parts, Part{&t.Partitions[i], index})
			}
		}
	}
	return read
}
