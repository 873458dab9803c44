//go:build integration

package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

// results has the lines "KEY: VALUE" of each output topic, in any order.
type results map[string][]string

func (r results) add(topic string, key, value any) { r[topic] = append(r[topic], line(key, value)) }

func line(key, value any) string { return fmt.Sprintf("%v: %+v", key, value) }

func rowsOf(table map[string]int64) (all []string) {
	for key, n := range table {
		all = append(all, line(key, n))
	}
	return all
}

// output is a topic with results. lines decodes all of its records.
type output struct {
	topic string
	lines func([]*kgo.Record) ([]string, error)
}

// asStream returns an output with a line for each record, so that a repeated one is noticed.
func asStream[K, V any](topic string, keys sdk.Codec[K], values sdk.Codec[V]) output {
	return output{topic, func(records []*kgo.Record) (all []string, _ error) {
		for _, r := range records {
			key, keyErr := keys.Decode(r.Key)
			value, valueErr := values.Decode(r.Value)
			if err := errors.Join(keyErr, valueErr); err != nil {
				return nil, fmt.Errorf("offset %d of %s: %w", r.Offset, topic, err)
			}
			all = append(all, line(key, value))
		}
		return all, nil
	}}
}

// asTable returns an output with a line for each row that its records leave.
func asTable[K, V any](topic string, keys sdk.Codec[K], values sdk.Codec[V]) output {
	return output{topic, func(records []*kgo.Record) ([]string, error) {
		last := map[string]*kgo.Record{}
		for _, r := range records {
			last[string(r.Key)] = r
		}
		maps.DeleteFunc(last, func(_ string, r *kgo.Record) bool { return r.Value == nil })
		return asStream(topic, keys, values).lines(slices.Collect(maps.Values(last)))
	}}
}

// asJava decodes a number as Java's deserializers do, without the library's codecs.
func asJava[N any]() sdk.Codec[N] {
	return sdk.Codec[N]{Decode: func(b []byte) (n N, err error) {
		if len(b) != binary.Size(n) {
			return n, fmt.Errorf("%x is no %T", b, n)
		}
		_, err = binary.Decode(b, binary.BigEndian, &n)
		return n, err
	}}
}
