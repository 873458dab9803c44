//go:build integration

package main

import (
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// countWords counts the words of lines, as Java's Long. Version 2 also reports each tenth use of a
// word, and version 3 sums up the counts by the first letter.
func countWords(t *streams.Topology, _ *schema.Registry, version int) {
	words := streams.FlatMapValues(streams.From(t, "lines", sdk.String(), sdk.String()), func(_, line string) []string {
		return strings.FieldsFunc(strings.ToLower(line), func(r rune) bool { return !unicode.IsLetter(r) })
	}, sdk.String())
	counts := streams.Count(streams.GroupBy(words, "by-word", func(_, word string) string { return word }, sdk.String()), "counts")
	updates := counts.Stream().Encoded(sdk.String(), sdk.Long())
	updates.To("word-counts")
	if version >= 2 {
		updates.Filter(func(_ string, n int64) bool { return n%10 == 0 }).To("word-milestones")
	}
	if version < 3 {
		return
	}
	byLetter := streams.GroupRows(counts, "by-letter",
		func(word string, n int64) (string, int64) { return word[:1], n }, sdk.String(), sdk.Long())
	streams.AggregateRows(byLetter, "letters", add[string], subtract[string], sdk.Long()).Stream().To("letter-counts")
}

func add[K any](_ K, n, sum int64) int64 { return sum + n }

func subtract[K any](_ K, n, sum int64) int64 { return sum - n }
