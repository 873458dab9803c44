package sdk

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/metric"
	"github.com/troupe-broker/troupe/internal/format/properties"
)

func init() { link.SDK = rules{} }

// rules implements link.SDK.
type rules struct{}

func (rules) Client(client any) link.Client         { return innerClient{client.(*Client)} }
func (rules) Incurable(err error) bool              { return incurable(err) }
func (rules) Refused(err error) bool                { return (&outputError{err}).ofRecord() }
func (rules) Explain(place string, err error) error { return explain(place, err) }

func (rules) ExplainWrite(topic string, err error) error { return explainWrite(topic, err) }

func (rules) Verdict(err error) link.Verdict {
	v := verdictOf(err)
	return link.Verdict{Final: v.final, Stop: v.stop, Pause: v.pause}
}

func (rules) Letter(r *kgo.Record, topic, group string, reason error, limit int) *kgo.Record {
	letter := newLetter(r, topic, group, reason)
	for sizeOf(letter) > limit {
		if !shorten(letter, r) {
			break
		}
	}
	return letter
}

func (rules) Trace(ctx context.Context, headers []kgo.RecordHeader) context.Context {
	return extract(ctx, &kgo.Record{Headers: headers})
}

func (rules) Properties(address string, overrides map[string]string) (map[string]string, error) {
	s, _, err := loadSettings(address, overrides, func(s settings, p properties.Property) error { return s.refuse(p.Name, p.Value) })
	return s, err
}

func (rules) Login(properties map[string]string) (link.Login, error) {
	s := settings(properties)
	mechanism, err := s.sasl()
	if err != nil {
		return link.Login{}, err
	}
	if b, ok := mechanism.(bearer); ok {
		return link.Login{Token: b.token}, nil
	}
	login, err := s.login(mechanism.Name())
	if err != nil || strings.EqualFold(login["tokenauth"], "true") {
		return link.Login{}, err
	}
	return link.Login{User: login["username"], Password: login["password"]}, nil
}

// innerClient implements link.Client.
type innerClient struct{ *Client }

func (c innerClient) Closed() context.Context { return c.closed }

func (c innerClient) NewKafka(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{kgo.RetryBackoffFn(requestPause)}, c.options, c.observed, options)...)
}

func (c innerClient) WithReason(r *kgo.Record, err error) error { return c.refusals.Explain(r, err) }

func (c innerClient) Log(level kgo.LogLevel, message string, keyValues ...any) {
	if c.log == (logger{}) || c.log != nil && c.log.Level() >= level {
		c.log.Log(level, message, keyValues...)
	}
}

func (c innerClient) AddMetrics(collect func(metric.Samples)) (remove func()) {
	return c.metrics.others.Register(collect)
}

func (c innerClient) Describe(ctx context.Context, topic string) (link.Topic, error) {
	layout, err := inspector{c.producer, topic}.describe(ctx, nil)
	if err != nil {
		return link.Topic{}, err
	}
	return link.Topic{Name: topic, ID: layout.id, Partitions: int32(len(layout.leaders))}, nil
}

func (c innerClient) End(ctx context.Context, topic string, partition int32) (int64, error) {
	ends, err := inspector{c.producer, topic}.awaitOffsets(ctx, logEndQuery, map[int32]bool{partition: true})
	end, listed := ends.offsets[partition]
	if err == nil && !listed {
		err = kerr.UnknownTopicOrPartition
	}
	return end, err
}

func (c innerClient) DeleteRetention(ctx context.Context, topic string) time.Duration {
	return inspector{c.producer, topic}.deleteRetention(ctx)
}
