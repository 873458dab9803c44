package manifest

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// timeout limits a read or a write.
const timeout = 15 * time.Second

// Client reaches the manifests of a cluster. It opens a client of franz-go with further options.
type Client func(...kgo.Opt) (*kgo.Client, error)

// Read returns an application's manifest, with all that was written before the call.
func (open Client) Read(ctx context.Context, app string) (*Manifest, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	kafka, err := open(kgo.WithContext(ctx), kgo.WithLogger(nil))
	if err != nil {
		return nil, err
	}
	defer kafka.Close()
	defer cancel() // Close need not wait for a fetch
	topic := TopicOf(app)
	start, end, err := bounds(ctx, kafka, topic)
	if err != nil {
		return nil, err
	}
	m := &Manifest{App: app, End: end, entries: map[string]Entry{}}
	q := logscan.Request{Topic: topic, Spans: []logscan.Span{{Start: start, End: end}}, SkipDeleted: true}
	if err := logscan.Read(ctx, kafka, q, m.add); err != nil {
		return nil, err
	}
	return m, nil
}

// bounds returns the offsets of a topic's first partition. It creates no topic.
func bounds(ctx context.Context, kafka *kgo.Client, topic string) (start, end int64, err error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, kafka)
	if err != nil {
		return 0, 0, err
	}
	for _, t := range response.Topics {
		if t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			return 0, 0, ErrMissing
		}
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return 0, 0, err
		}
	}
	b, err := offsets.ListBounds(ctx, kadm.NewClient(kafka), false, topic)
	if err != nil {
		return 0, 0, err
	}
	return b.In(b.Start, 0), b.In(b.End, 0), b.Problem(0)
}

// Write appends entries to an application's manifest.
func (open Client) Write(ctx context.Context, app string, entries ...Entry) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// A repeated entry does no harm, and a producer ID could need a further right.
	kafka, err := open(kgo.WithContext(ctx), kgo.WithLogger(nil), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0))
	if err != nil {
		return err
	}
	defer kafka.Close()
	var records []*kgo.Record
	for _, e := range entries {
		e.App = app
		value, _ := json.Marshal(e) // its types cannot fail
		records = append(records, &kgo.Record{Topic: TopicOf(app), Key: []byte(e.key()), Value: value})
	}
	return kafka.ProduceSync(ctx, records...).FirstErr()
}

// Rivals returns the claims of other applications for the topics of these claims. It leaves out
// those in manifests that the user may not read.
func (open Client) Rivals(ctx context.Context, app string, claims []Entry) (rivals []Entry, err error) {
	var others []string
	for _, e := range claims {
		stem := strings.TrimSuffix(e.Topic, "-"+e.Type)
		for i, letter := range stem {
			if letter == '-' && i > 0 && stem[:i] != app && !slices.Contains(others, stem[:i]) {
				others = append(others, stem[:i])
			}
		}
	}
	for _, other := range others {
		m, err := open.Read(ctx, other)
		if errors.Is(err, ErrMissing) || errors.Is(err, ErrForeign) || errors.Is(err, kerr.TopicAuthorizationFailed) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, theirs := range m.Claims() {
			if slices.ContainsFunc(claims, func(e Entry) bool { return e.Topic == theirs.Topic }) {
				rivals = append(rivals, theirs)
			}
		}
	}
	return rivals, nil
}
