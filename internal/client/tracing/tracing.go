// Package tracing carries traces in the headers of records.
package tracing

import (
	"context"
	"encoding/hex"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"
)

// Headers of W3C's Trace Context.
const (
	traceparent = "traceparent"
	tracestate  = "tracestate"
)

// noSpan is the span of a context that has none.
var noSpan = trace.SpanFromContext(context.Background())

// Headers returns the headers for the trace of ctx, or nil if it has none.
func Headers(ctx context.Context) []kgo.RecordHeader {
	current := trace.SpanFromContext(ctx)
	if current == noSpan { // the usual case, without a copy of its SpanContext
		return nil
	}
	span := current.SpanContext()
	if !span.IsValid() {
		return nil
	}
	parent := "00-" + span.TraceID().String() + "-" + span.SpanID().String() + "-" + span.TraceFlags().String()
	headers := []kgo.RecordHeader{{Key: traceparent, Value: []byte(parent)}}
	if state := span.TraceState().String(); state != "" {
		headers = append(headers, kgo.RecordHeader{Key: tracestate, Value: []byte(state)})
	}
	return headers
}

// Extract returns ctx with the trace of a record's headers, so that spans of a handler continue it.
func Extract(ctx context.Context, headers []kgo.RecordHeader) context.Context {
	if len(headers) == 0 {
		return ctx
	}
	parent := header(headers, traceparent)
	if len(parent) < 55 || parent[2] != '-' || parent[35] != '-' || parent[52] != '-' {
		return ctx
	}
	id, idErr := trace.TraceIDFromHex(parent[3:35])
	span, spanErr := trace.SpanIDFromHex(parent[36:52])
	flags, flagsErr := hex.DecodeString(parent[53:55])
	if idErr != nil || spanErr != nil || flagsErr != nil {
		return ctx
	}
	state, _ := trace.ParseTraceState(header(headers, tracestate)) // one that is not valid is empty
	return trace.ContextWithRemoteSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: id, SpanID: span, TraceFlags: trace.TraceFlags(flags[0]), TraceState: state, Remote: true}))
}

// Has reports whether a record's headers name a trace.
func Has(headers []kgo.RecordHeader) bool { return header(headers, traceparent) != "" }

// header returns the value of a header; empty if there is none.
func header(all []kgo.RecordHeader, name string) string {
	for _, h := range all {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}
