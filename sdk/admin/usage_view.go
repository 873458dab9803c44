package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Usage is what topics and users use, as the sum of all nodes.
type Usage struct {
	// Topics are sorted by size and Users by traffic, the largest first. Empty topics without traffic
	// are left out.
	Topics, Users []UsageRow
	// Throttles are the clients that nodes have delayed in the last hour, the latest first.
	Throttles []Throttle
	// Missing are the nodes whose part is not included, or not all of it.
	Missing []int32
}

// UsageRow is what a topic, a prefix of topics or a user uses.
type UsageRow struct {
	Name string `json:"name"`
	// ReadableName is set for a user that is the ID of a known person.
	ReadableName string `json:"readable_name,omitempty"`
	// StoredBytes is the size of one copy, on disk and in the object store. It is 0 for a user.
	StoredBytes int64 `json:"stored_bytes"`
	// The totals begin at each node's start.
	BytesIn          int64   `json:"bytes_in"`
	BytesOut         int64   `json:"bytes_out"`
	ThrottledSeconds float64 `json:"throttled_seconds"`
	// PerSecond has the means of the last ten seconds.
	PerSecond vitals.Rates `json:"per_second"`
}

// Throttled returns ThrottledSeconds as a duration.
func (r *UsageRow) Throttled() time.Duration {
	return time.Duration(r.ThrottledSeconds * float64(time.Second))
}

func (r *UsageRow) add(part UsageRow) {
	r.ReadableName = cmp.Or(r.ReadableName, part.ReadableName)
	r.StoredBytes += part.StoredBytes
	r.BytesIn += part.BytesIn
	r.BytesOut += part.BytesOut
	r.ThrottledSeconds += part.ThrottledSeconds
	r.PerSecond.BytesIn += part.PerSecond.BytesIn
	r.PerSecond.BytesOut += part.PerSecond.BytesOut
	r.PerSecond.RecordsIn += part.PerSecond.RecordsIn
	r.PerSecond.RecordsOut += part.PerSecond.RecordsOut
}

// usageSums adds up rows by name.
type usageSums map[string]UsageRow

func (s usageSums) add(name string, part UsageRow) {
	sum := s[name]
	sum.Name = name
	sum.add(part)
	s[name] = sum
}

// sorted never returns nil, so that JSON has no null.
func (s usageSums) sorted() []UsageRow {
	rows := slices.AppendSeq([]UsageRow{}, maps.Values(s))
	slices.SortFunc(rows, func(a, b UsageRow) int {
		return cmp.Or(cmp.Compare(b.StoredBytes, a.StoredBytes),
			cmp.Compare(b.BytesIn+b.BytesOut, a.BytesIn+a.BytesOut), cmp.Compare(a.Name, b.Name))
	})
	return rows
}

// Usage returns the usage of the named topics, or of all that the user may describe. Without
// DESCRIBE on the cluster, it has no other users. Kafka gives [ErrNotReported].
func (c *Client) Usage(ctx context.Context, topics ...string) (*Usage, error) {
	replies, missing, err := c.askAnswering(ctx, vitals.Query{Usage: true, Throttles: true, Only: topics})
	if err != nil {
		return nil, err
	}
	return sumUsage(replies, missing)
}

func sumUsage(replies []nodeReply, missing []int32) (*Usage, error) {
	if !slices.ContainsFunc(replies, func(r nodeReply) bool { return r.Usage != nil }) {
		return nil, ErrNotReported
	}
	topics, users := usageSums{}, usageSums{}
	for _, r := range replies {
		if r.Usage == nil || r.Usage.LacksSizes {
			missing = append(missing, r.node.NodeID)
		}
		if r.Usage == nil {
			continue
		}
		for name, t := range r.Usage.Topics {
			topics.add(name, UsageRow{StoredBytes: t.Stored, BytesIn: t.TotalIn, BytesOut: t.TotalOut,
				ThrottledSeconds: t.Throttled.Seconds(), PerSecond: t.Rates})
		}
		for name, u := range r.Usage.Users {
			users.add(name, UsageRow{ReadableName: u.Name, BytesIn: u.TotalIn, BytesOut: u.TotalOut,
				ThrottledSeconds: u.Throttled.Seconds(), PerSecond: u.Rates})
		}
	}
	slices.Sort(missing)
	return &Usage{Topics: topics.sorted(), Users: users.sorted(), Throttles: throttlesIn(replies),
		Missing: missing}, nil
}

// MissingText returns a sentence on the missing nodes; empty if there are none.
func (u *Usage) MissingText() string {
	if len(u.Missing) == 0 {
		return ""
	}
	return "The part of " + nodesInWords(u.Missing) + " is missing, so the true values may be higher."
}

// ByPrefix returns the sums of topics. As with budgets, a topic counts for every prefix that its
// name begins with. Without prefixes, a topic's prefix ends with its first dot, or with the first
// one after "dlq.".
func (u *Usage) ByPrefix(prefixes ...string) []UsageRow {
	sums := usageSums{}
	for _, p := range prefixes {
		sums.add(p, UsageRow{})
	}
	for _, t := range u.Topics {
		for _, p := range prefixesOf(t.Name, prefixes) {
			sums.add(p, t)
		}
	}
	return sums.sorted()
}

// TopicsOf returns the topics that [Usage.ByPrefix] counts.
func (u *Usage) TopicsOf(prefixes ...string) []UsageRow {
	return slices.DeleteFunc(slices.Clone(u.Topics), func(t UsageRow) bool {
		return len(prefixesOf(t.Name, prefixes)) == 0
	})
}

// prefixesOf returns the prefixes for which a topic counts, each once.
func prefixesOf(topic string, prefixes []string) (matching []string) {
	if len(prefixes) == 0 {
		_, rest, _ := strings.Cut(strings.TrimPrefix(topic, "dlq."), ".")
		return []string{strings.TrimSuffix(topic, rest)}
	}
	for _, p := range prefixes {
		if strings.HasPrefix(topic, p) && !slices.Contains(matching, p) {
			matching = append(matching, p)
		}
	}
	return matching
}
