package proxy

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/fetch"
)

const (
	// batchBytesMax limits a broker's response, and a batch after decompression.
	batchBytesMax = 32 << 20
	// WaitMax is the longest timeout of a fetch.
	WaitMax         = time.Minute
	defaultMaxBytes = 1 << 20
	// storeWait is how long a broker may hold a fetch for records that are in its object store.
	storeWait = 500 * time.Millisecond
)

// query has the parameters of a fetch.
type query struct {
	place
	// offset can be earliest or latest.
	offset, maxBytes, waitMillis int64
	keys, values                 *embedding
	// topicID names the topic that offset belongs to. If it is empty, the first read sets it.
	topicID string
}

func parseQuery(r *http.Request) (query, error) {
	at, err := placeOf(r)
	if err != nil {
		return query{}, err
	}
	q := query{place: at, offset: earliest, maxBytes: defaultMaxBytes,
		values: cmp.Or(embeddingIn(r.Header.Get("Accept")), embeddings["binary"])}
	parameters, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return q, problemf(codeMalformed, "the query cannot be read: %v", err)
	}
	for name, values := range parameters {
		given := strings.Join(values, ",")
		if remedy := q.set(name, given); remedy != "" {
			return q, problemf(codeMalformed, "%.50s=%.50s: %s", name, given, remedy)
		}
	}
	q.keys = cmp.Or(q.keys, q.values)
	return q, nil
}

// set returns a remedy if the parameter is not valid.
func (q *query) set(name, given string) (remedy string) {
	n, err := strconv.ParseInt(given, 10, 64)
	isValid := err == nil && n >= 0
	switch name {
	case "offset":
		if end, isEnd := map[string]int64{"earliest": earliest, "latest": latest}[given]; isEnd {
			n, isValid = end, true
		}
		q.offset, remedy = n, "write an offset, earliest or latest"
	case "timeout":
		q.waitMillis, remedy = min(n, WaitMax.Milliseconds()), "write a number of milliseconds"
	case "max_bytes":
		q.maxBytes, remedy = min(n, bodyBytesMax), "write a number of bytes"
	case "format":
		q.values, isValid = embeddings[given]
	case "key_format":
		q.keys, isValid = embeddings[given]
	case "topic_id":
		isValid = topicID.MatchString(given)
		q.topicID, remedy = given, "write the topic_id of an earlier response"
	default:
		return "the parameters are offset, topic_id, timeout, max_bytes, format and key_format"
	}
	if isValid {
		return ""
	}
	return cmp.Or(remedy, "write "+embeddingNames)
}

// fetcher serves fetches.
//
// It polls while a partition has no new records. A fetch that waited at the broker would block the
// connection that all fetches of its caller share, and would need memory for its response.
type fetcher struct {
	slots    *callers.Slots
	stopping context.Context
}

func (f fetcher) serve(x *exchange) error {
	q, err := parseQuery(x.r)
	if err != nil {
		return err
	}
	p := &page{query: q, next: q.offset, memory: &x.memory, body: []byte(`{"records":[`)}
	if q.keys.schemaType != "" || q.values.schemaType != "" {
		p.schemas, err = x.caller.registry()
	}
	if err == nil {
		err = f.fill(x, p)
	}
	if err != nil && p.count == 0 { // otherwise the next fetch reports it
		return err
	}
	x.fetched = p.count
	body := appendNumber(appendNumber(p.body, `],"next_offset":`, p.next), `,"end_offset":`, p.end)
	if p.topicID != "" {
		body = appendString(append(body, `,"topic_id":`...), p.topicID)
	}
	respond(x.w, http.StatusOK, "application/vnd.kafka."+q.values.name+".v2+json", append(body, "}\n"...))
	return nil
}

// fill reads until the page has records, or the partition has had none for the query's timeout.
func (f fetcher) fill(x *exchange, p *page) error {
	began, hasAdvanced := time.Now(), false
	for pauses := 1; x.caller.IsValid(); {
		before := p.next
		err := f.read(x, p)
		if p.count > 0 || (err != nil && !kerr.IsRetriable(err)) {
			return err
		}
		patience := time.Duration(p.waitMillis) * time.Millisecond
		if err != nil || p.next < p.end {
			patience = max(patience, brokerTimeout)
		}
		hasAdvanced = hasAdvanced || (before >= 0 && p.next > before)
		isOver := time.Since(began) >= patience
		if isOver && err == nil && p.next < p.end && !hasAdvanced {
			return problemf(codeUnavailable, "the broker has not delivered offset %d, although the partition ends "+
				"at %d: its tiered storage may be unavailable; try again", p.next, p.end)
		}
		if isOver || f.stopping.Err() != nil || x.r.Context().Err() != nil {
			return err
		}
		if p.next == before {
			pollBackoff.Wait(f.stopping, pauses)
			pauses++
		}
	}
	return errRevoked
}

// read sends one fetch to the partition's leader, and adds its records to the page.
func (f fetcher) read(x *exchange, p *page) error {
	ctx, cancel := brokerContext()
	defer cancel()
	t := &x.caller.topics
	found, err := t.withID(ctx, p.place, p.topicID)
	if err != nil {
		return err
	}
	if p.next < 0 {
		offset, err := t.offset(ctx, p.place, p.next)
		if err != nil {
			return err
		}
		p.next = offset
	}
	release, ok := f.slots.Take(x.r.Context(), x.share)
	if !ok {
		return errBusy
	}
	defer release()
	x.memory.goFirst() // it has one of the few slots
	part, err := askLeader(ctx, t.kafka, found, p)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return problemf(codeOutOfRange, "offset %d is out of range: its record was deleted, or never written; "+
			"GET /topics/%s/partitions/%d/offsets shows the range", p.next, p.topic, p.partition)
	}
	if err != nil {
		t.known.Delete(p.topic)
		return fault.Explain("topic "+p.topic, err)
	}
	p.topicID = found.id()
	p.end = part.LastStableOffset
	return p.addBatches(ctx, part)
}

func askLeader(ctx context.Context, kafka *kgo.Client, t *topic, p *page) (*kmsg.FetchResponseTopicPartition, error) {
	partition := &t.Partitions[p.partition]
	if partition.Leader < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	request := fetch.Request{Isolation: readCommitted, Partitions: []fetch.Partition{{Topic: p.topic,
		TopicID: t.TopicID, Number: p.partition, Offset: p.next, MaxBytes: int32(max(p.maxBytes, 1))}}}
	if p.next < p.end {
		request.Wait = storeWait
	}
	response, err := request.Send(ctx, kafka.Broker(int(partition.Leader)))
	if err != nil || len(response.Parts) == 0 {
		return nil, cmp.Or[error](err, kerr.ThrottlingQuotaExceeded) // a throttled response is empty
	}
	part := response.Parts[0].FetchResponseTopicPartition
	return part, kerr.ErrorForCode(part.ErrorCode)
}
