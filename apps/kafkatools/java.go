package kafkatools

import (
	"cmp"
	"encoding/base64"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
)

// defaultCapacity is the capacity of a HashMap whose constructor gets none.
const defaultCapacity = 16

// hashOrder returns items in the order in which Java iterates over a HashMap with an initial
// capacity, into which they were put one after the other. Kafka's tools print many lists in that
// order, and scripts that compare whole lines rely on it.
func hashOrder[T any](items []T, capacity int, hash func(T) uint32) []T {
	buckets := 1
	for buckets < capacity || len(items) > buckets*3/4 {
		buckets *= 2
	}
	bucket := func(item T) uint32 {
		h := hash(item)
		return (h ^ h>>16) & uint32(buckets-1)
	}
	return slices.SortedStableFunc(slices.Values(items), func(a, b T) int { return cmp.Compare(bucket(a), bucket(b)) })
}

// stringHash is Java's String.hashCode.
func stringHash(s string) (h uint32) {
	for _, unit := range utf16.Encode([]rune(s)) {
		h = 31*h + uint32(unit)
	}
	return h
}

// formatFloat is Java's Double.toString for 64 bits, and Float.toString for 32.
func formatFloat(f float64, bits int) string {
	withPoint := func(digits string) string {
		if strings.Contains(digits, ".") {
			return digits
		}
		return digits + ".0"
	}
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	case size == 0 || (size >= 1e-3 && size < 1e7):
		return withPoint(strconv.FormatFloat(f, 'f', -1, bits))
	}
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, bits), "e")
	power, _ := strconv.Atoi(exponent)
	return withPoint(digits) + "E" + strconv.Itoa(power)
}

// withoutTrailingEmpty drops the empty strings at the end, as Java's split does after a match.
func withoutTrailingEmpty(parts []string) []string {
	if len(parts) == 1 {
		return parts
	}
	for len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts
}

// split is Java's String.split for a separator without special characters.
func split(s, separator string) []string {
	return withoutTrailingEmpty(strings.Split(s, separator))
}

func isTrue(value string) bool {
	return strings.EqualFold(strings.TrimSpace(value), "true")
}

// orNull returns a string as Java prints one that can be null.
func orNull(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}

func formatUUID(id [16]byte) string {
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// joinNumbers returns numbers with commas between them.
func joinNumbers(numbers []int32) string {
	texts := make([]string, len(numbers))
	for i, n := range numbers {
		texts[i] = strconv.Itoa(int(n))
	}
	return strings.Join(texts, ",")
}
