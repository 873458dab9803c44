package capture

import (
	"slices"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/pattern"
)

// usedSettings has those that a position's events were made with, as far as no layout shows them.
type usedSettings struct {
	// Transforms and KeyConverter are hashes, and 0 only in an offset that has none.
	Transforms   uint32 `json:"transforms"`
	KeyConverter uint32 `json:"key_converter"`
	// Skipped has the letters of skipped.operations.
	Skipped string `json:"skipped"`
}

// compareSettings reports new settings under which events do not continue the earlier ones.
func (s *tableState) compareSettings() {
	const all = "all tables"
	old, now := s.at.Settings, usedSettings{Skipped: s.options.Skipped,
		Transforms:   max(checksum(s.options.Below("transforms"), s.options.Below("predicates")), 1),
		KeyConverter: max(checksum(s.options.Text("key.converter"), s.options.Text("key.converter.schemas.enable")), 1)}
	s.at.Settings = now
	if old.Transforms == 0 {
		return
	}
	if old.Transforms != now.Transforms {
		s.warnStale(all, "only if the new transforms change keys, topics or filters: rows stay as they were written, and keys can move")
	}
	if old.KeyConverter != now.KeyConverter {
		s.warnStale(all, "key.converter has changed, so tombstones miss older records, and a key that is no struct moves")
	}
	if strings.ContainsFunc("cud", func(op rune) bool {
		return strings.ContainsRune(old.Skipped, op) && !s.options.Skips(string(op))
	}) {
		s.warnStale(all, "skipped.operations was "+old.Skipped)
	}
}

// lists has the settings that choose the tables, each as its include list and its exclude list.
type lists struct {
	Schemas [2]string `json:"schemas"`
	Tables  [2]string `json:"tables"`
}

// storedFilter compiles lists that an earlier task has accepted.
func storedFilter(stored [2]string) (f core.Filter) {
	f.Include, _ = pattern.Compile(stored[0])
	f.Exclude, _ = pattern.Compile(stored[1])
	return f
}

// compareLists notes the unread tables that earlier lists have left out.
func (p *position) compareLists(o *options, l *listing, hasRows func(uint32) bool) {
	old, earlier := p.Lists, p.Added
	p.Added = nil
	p.Lists = &lists{[2]string{o.Text("schema.include.list"), o.Text("schema.exclude.list")},
		[2]string{o.Text("table.include.list"), o.Text("table.exclude.list")}}
	if old == nil {
		return
	}
	schemas, tables := storedFilter(old.Schemas), storedFilter(old.Tables)
	for _, t := range sorted(l.all) {
		wasListed := schemas.Allows(t.Schema) && tables.Allows(t.String()) && !slices.Contains(earlier, t.OID)
		if !wasListed && !hasRows(t.OID) && o.schemas.Allows(t.Schema) && o.Tables.Allows(t.String()) {
			p.Added = append(p.Added, t.OID)
		}
	}
}
