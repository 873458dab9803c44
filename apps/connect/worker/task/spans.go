package task

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/internal/client/tracing"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sinkSpans has the spans of the traced records since a sink's last flush.
type sinkSpans map[recordPlace]trace.Span

type recordPlace struct {
	from   connect.Partition
	offset int64
}

func placeOf(r *kgo.Record) recordPlace {
	return recordPlace{connect.Partition{Topic: r.Topic, Number: r.Partition}, r.Offset}
}

func (s sinkSpans) begin(tracer *tracing.Tracer, r *kgo.Record) {
	if span := tracer.Process(r); span != nil {
		s[placeOf(r)] = span
	}
}

// fail ends the span of a bad record.
func (s sinkSpans) fail(r *kgo.Record, reason error) {
	if span := s[placeOf(r)]; span != nil {
		tracing.End(reason, span)
		delete(s, placeOf(r))
	}
}

func (s sinkSpans) endAll(err error) {
	for _, span := range s {
		tracing.End(err, span)
	}
	clear(s)
}
