package manifest

import (
	"maps"
	"slices"
)

// The values of a Predecessor entry, which is empty for an application that no such release ran.
const (
	Release030 = "0.3.0"
	Release040 = "0.4.0"
)

// fenceSuffix ends the stored Kind of a fenced claim. Releases up to 0.4.0 refuse a kind that they
// do not expect, and quote it in their error. It is a stored format, so it must not be reworded.
const fenceSuffix = " [written by a newer Troupe. To roll back, run the newer build until its lag is 0, " +
	"and stop all its copies with SIGTERM. Do not rename or reset anything]"

// IsFenced reports whether releases up to 0.4.0 refuse to start the application.
func (m *Manifest) IsFenced() bool {
	return slices.ContainsFunc(m.Claims(), func(e Entry) bool { return e.Fenced })
}

// Predecessor returns the newest release up to 0.4.0 that ran the application before a later one.
func (m *Manifest) Predecessor() string {
	if e, found := m.Find(Predecessor, ""); found {
		return e.Kind
	}
	if _, found := m.Find(Flows, ""); found {
		return Release040
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(m.entries)), func(e Entry) bool { return e.Type == Version }) {
		return Release030
	}
	return ""
}
