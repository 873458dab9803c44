package rights

import (
	"bytes"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/author"
	"github.com/troupe-broker/troupe/persistence/record"
)

// hasName reports whether a line of a header block sets a header.
func hasName(line []byte, name string) bool {
	given, _, _ := bytes.Cut(line, []byte(":"))
	return string(bytes.TrimSpace(given)) == name
}

// isSchedule reports whether a header block makes its message a schedule.
func isSchedule(block []byte) bool {
	if !bytes.Contains(block, []byte(server.JSSchedulePattern)) {
		return false
	}
	for line := range bytes.SplitSeq(block, []byte(lineEnd)) {
		if hasName(line, server.JSSchedulePattern) {
			return true
		}
	}
	return false
}

// withAuthor returns a header block with an author, in place of any that the client has named.
func withAuthor(block []byte, value string) []byte {
	first, rest, _ := bytes.Cut(block, []byte(lineEnd))
	with := append(bytes.Clone(first), lineEnd+author.Header+": "+value+lineEnd...)
	for line := range bytes.SplitAfterSeq(rest, []byte(lineEnd)) {
		if !hasName(line, author.Header) {
			with = append(with, line...)
		}
	}
	return with
}

// MissingAuthor returns the header that a record needs if it is a schedule and does not name its
// producer; otherwise an empty string. The broker cannot add a header to a batch of records.
func (p *Producer) MissingAuthor(headers record.Headers) string {
	isSchedule, named := false, []string(nil)
	for h := (record.Header{}); headers.Next(&h); {
		switch string(bytes.TrimSpace(h.Key)) {
		case server.JSSchedulePattern:
			isSchedule = isSchedule || len(h.Value) > 0
		case author.Header:
			named = append(named, string(h.Key)+": "+string(h.Value))
		}
	}
	if !isSchedule || p.Policy.IsSuperUser(p.Who.Principal) {
		return ""
	}
	if p.fullAuthor == "" {
		p.fullAuthor = author.Header + ": " + author.Encode(p.Image, p.Who)
		p.requiredAuthor = author.Header + ": " + author.Required(p.Policy, p.Image, p.Who)
	}
	if len(named) == 1 && (named[0] == p.requiredAuthor || named[0] == p.fullAuthor) {
		return ""
	}
	return p.requiredAuthor
}
