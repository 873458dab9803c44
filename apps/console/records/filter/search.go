package filter

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Search is a filter for the records of a Kafka client, for "troupe consume".
type Search struct {
	filter  *Filter
	wanted  []Header
	record  read.Record
	headers []read.Header
}

// Header is a header that a record must have.
type Header struct {
	Name, Value string
	IsAnyValue  bool
}

func (h Header) matches(other kgo.RecordHeader) bool {
	return other.Key == h.Name && (h.IsAnyValue || (other.Value != nil && string(other.Value) == h.Value))
}

// NewSearch returns the search in a topic, or the fault of the expression.
func NewSearch(ctx context.Context, c Conditions, headers []Header, topic string,
	registry func() (*rest.Client, error)) (*Search, error) {
	f, err := New(ctx, c, decode.New(ctx, topic, registry, decode.Auto, decode.Auto))
	return &Search{filter: f, wanted: headers}, err
}

// Match reports whether a record meets the conditions.
func (s *Search) Match(from *kgo.Record) (bool, error) {
	for _, h := range s.wanted {
		if !slices.ContainsFunc(from.Headers, h.matches) {
			return false, nil
		}
	}
	r := &s.record
	r.Partition = from.Partition
	r.Offset = from.Offset
	r.Timestamp = from.Timestamp.UnixMilli()
	r.Key = from.Key
	r.Value = from.Value
	if len(from.Headers) > 0 {
		s.headers = s.headers[:0]
		for _, h := range from.Headers {
			s.headers = append(s.headers, read.Header{Key: []byte(h.Key), Value: h.Value})
		}
		r = r.WithHeaders(s.headers)
	}
	return s.filter.Match(r)
}

// Omissions returns the reasons why records that match may have been left out.
func (s *Search) Omissions() (reasons []error) {
	f := s.filter
	if f.Failure != nil && !IsMissingField(f.Failure) {
		reasons = append(reasons, fmt.Errorf("the filter has no result for some records: %w", f.Failure))
	}
	if f.TooLarge != nil {
		reasons = append(reasons, fmt.Errorf("some records are %w", f.TooLarge))
	}
	for _, err := range []error{f.decoder.Outage(), f.decoder.Refusal()} {
		if err != nil {
			reasons = append(reasons, fmt.Errorf("some records were searched without their schemas: %w", err))
		}
	}
	return reasons
}
