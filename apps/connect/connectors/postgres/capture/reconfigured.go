package capture

import "strings"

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
