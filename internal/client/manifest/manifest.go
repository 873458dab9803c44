// Package manifest reads and writes the topic APP-topology, in which a stream application lists its
// internal topics before it creates them. Their names prove nothing: the applications shop and
// shop-eu could both have shop-eu-sales-changelog.
//
// The topic is compacted. In its first partition each value is an Entry in JSON. There are no
// tombstones, so the last offset always has a record. The second partition belongs to the runner,
// which keeps a copy of the group's offsets there.
package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TopicOf returns the name of the topic with an application's manifest.
func TopicOf(app string) string { return app + "-topology" }

// BookmarkPrefix begins the metadata of a stream application's committed offsets.
const BookmarkPrefix = "streams1:"

// The types of entries. A reader passes over those that it does not know.
const (
	// Changelog and Repartition claim a topic.
	Changelog   = "changelog"
	Repartition = "repartition"
	// Version has a checksum of the stores and repartitions of a topology that has started.
	Version = "version"
	// Reset keeps the application from starting, because a part of its state may be deleted.
	Reset = "reset"
	// Flows has the application's Flow for each topic that a part writes, as JSON in Kind.
	Flows = "flows"
)

// fenceSuffix can end the stored Kind of a claim, since releases up to 0.7.0 add it. It is a stored
// format, so it must not be reworded.
const fenceSuffix = " [written by a newer Troupe. To roll back, run the newer build until its lag is 0, " +
	"and stop all its copies with SIGTERM. Do not rename or reset anything]"

// Entry is a record of a manifest. A later one with the same type and name replaces it.
type Entry struct {
	App  string `json:"application"`
	Type string `json:"type"`
	Name string `json:"name,omitempty"`
	// Topic is the claimed topic. TopicID is empty until that exists.
	Topic   string `json:"topic,omitempty"`
	TopicID string `json:"topic_id,omitempty"`
	// Kind is the format of a store's rows.
	Kind string `json:"kind,omitempty"`
	// Step names the step that writes a store's rows, and Keys is a fingerprint of the codec of their
	// keys. Each is empty if it is not known, as in the entries of release 0.3.0.
	Step string `json:"step,omitempty"`
	Keys string `json:"keys,omitempty"`
	// Path names the tables that the step aggregates or joins, each with the steps in between. It is
	// empty for other steps, and if it is not known.
	Path string `json:"path,omitempty"`
	// Unused is true if a topology without the topic has started last.
	Unused bool `json:"unused,omitempty"`
	// Withdrawn removes the entry.
	Withdrawn bool `json:"withdrawn,omitempty"`
}

func (e Entry) key() string { return e.Type + " " + e.Name }

// ID formats a topic's ID for an entry.
func ID(id [16]byte) string { return fmt.Sprintf("%x", id) }

// Covers reports whether an entry is about the topic with an ID, and not an earlier one of its
// name.
func (e Entry) Covers(id [16]byte) bool { return e.TopicID == "" || e.TopicID == ID(id) }

// Manifest has the entries of an application.
type Manifest struct {
	App string
	// End is the offset below which the topic was read.
	End     int64
	entries map[string]Entry
}

// Find returns the entry with a type and a name.
func (m *Manifest) Find(kind, name string) (Entry, bool) {
	e, found := m.entries[Entry{Type: kind, Name: name}.key()]
	return e, found
}

// Claims returns the entries that claim a topic, in the order of their types and names.
func (m *Manifest) Claims() (all []Entry) {
	for _, key := range slices.Sorted(maps.Keys(m.entries)) {
		if e := m.entries[key]; e.Type == Changelog || e.Type == Repartition {
			all = append(all, e)
		}
	}
	return all
}

// Errors of reading.
var (
	ErrMissing = errors.New("the topic does not exist")
	ErrForeign = errors.New("the topic has records that the application has not written")
)

func (m *Manifest) add(r *kgo.Record) error {
	var e Entry
	if json.Unmarshal(r.Value, &e) != nil || e.App != m.App || string(r.Key) != e.key() || !e.isValid() {
		return ErrForeign
	}
	e.Kind = strings.TrimSuffix(e.Kind, fenceSuffix)
	m.entries[e.key()] = e
	if e.Withdrawn {
		delete(m.entries, e.key())
	}
	return nil
}

// isValid reports whether a claim is for a name that an internal topic of its application can have.
func (e Entry) isValid() bool {
	return e.Type != Changelog && e.Type != Repartition || e.Topic == e.App+"-"+e.Name+"-"+e.Type
}
