package security

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// Limit is a kind of quota.
type Limit struct {
	// Name is that of its flag, and Key that in Kafka's protocol.
	Name, Key string
	// Unit is "B/s", "%" or "/s".
	Unit           string
	Title, Meaning string
}

// Limits has all kinds of quotas. The last is for addresses, the others for users and client ids.
var Limits = []Limit{
	{"produce", "producer_byte_rate", byteRate, "Produce", "bytes a second that it may write, such as 10MiB"},
	{"consume", "consumer_byte_rate", byteRate, "Consume", "bytes a second that it may read, such as 10MiB"},
	{"cpu", "request_percentage", "%", "Processor", "time for its requests, such as 50%; 100% is one processor"},
	{"mutations", "controller_mutation_rate", "/s", "Partition changes", "partitions a second that it may create or delete"},
	{"connections", connectionsKey, "/s", "Connections", "new connections a second from an address"},
}

const (
	byteRate       = "B/s"
	connectionsKey = "connection_creation_rate"
)

// Parse reads a value with or without its unit. MB are powers of 1000, M and MiB of 1024.
func (l Limit) Parse(typed string) (float64, error) {
	pattern := `^(\d*\.?\d+)\s*()(?:` + l.Unit + `)?$`
	if l.Unit == byteRate {
		pattern = `^(\d*\.?\d+)\s*(B|[kKMGT]i?B?|[kmgt]i?b?)?(?:/s)?$` // Mb could be bits
	}
	parts := regexp.MustCompile(pattern).FindStringSubmatch(strings.TrimSpace(typed))
	if parts == nil {
		return 0, fmt.Errorf("%.40q is no limit for %s: write the %s", typed, l.Name, l.Meaning)
	}
	value, _ := strconv.ParseFloat(parts[1], 64) // one that is too large is infinite
	if unit := strings.ToLower(parts[2]); unit != "" {
		base := 1024.0
		if unit[1:] == "b" {
			base = 1000
		}
		value *= math.Pow(base, float64(strings.IndexByte("bkmgt", unit[0])))
	}
	if l.Unit == byteRate {
		value = math.Round(value)
	}
	switch {
	case value <= 0 || value > 1<<62:
		return 0, fmt.Errorf("the limit for %s must be above 0 and at most 2^62: remove it to lift it", l.Name)
	case l.Key == connectionsKey && value != math.Trunc(value):
		return 0, fmt.Errorf("the limit for %s must be a whole number", l.Name)
	}
	return value, nil
}

// Format returns a value exactly, in the largest unit that needs at most two decimals.
func (l Limit) Format(value float64) string {
	number := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	if l.Unit != byteRate {
		return number(value) + l.Unit
	}
	for power := 4; power > 0; power-- {
		letter := "BKMGT"[power : power+1]
		if n := value / math.Pow(1024, float64(power)); n >= 1 && n*4 == math.Trunc(n*4) {
			return number(n) + letter + "iB/s"
		}
		if size := math.Pow(1000, float64(power)); value >= size && math.Mod(value, size/100) == 0 {
			return number(value/size) + letter + "B/s"
		}
	}
	return number(value) + byteRate
}
