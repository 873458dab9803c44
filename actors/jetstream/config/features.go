package config

import (
	"encoding/json"
	"slices"
)

// Features are the settings of a stream that give headers of stored messages an effect.
type Features struct {
	Rollup    bool `json:"rollup,omitempty"`
	Schedules bool `json:"schedules,omitempty"`
	TTL       bool `json:"ttl,omitempty"`
	// Sources is set if a message may report how far a source was copied.
	Sources bool `json:"sources,omitempty"`
}

// Features returns those with which new messages are stored. Only a shared topic can have records
// from before it was a stream, which may imitate copies.
func (d *Definition) Features() Features {
	c := &d.Stream
	return Features{Rollup: c.AllowRollup, Schedules: c.AllowMsgSchedules, TTL: c.AllowMsgTTL, Sources: !d.Shared || len(c.Sources) > 0}
}

// Period is a part of the log that was written with other features than the present ones.
type Period struct {
	Features
	// Last has the last sequence of the period for each partition that the topic had then.
	Last []uint64 `json:"last"`
}

// FeaturesAt returns the features with which a message of a partition was stored. They alone decide
// what its headers do, so every replica gets the same result each time it reads the log.
func (d *Definition) FeaturesAt(partition int32, sequence uint64) Features {
	for _, p := range d.Earlier {
		if int(partition) < len(p.Last) && sequence <= p.Last[partition] {
			return p.Features
		}
	}
	return d.Features()
}

// PeriodsUntil returns the earlier periods, and the present one if it has messages. last has its
// last sequence for each partition.
func (d *Definition) PeriodsUntil(last []uint64) []Period {
	if n := len(d.Earlier); slices.Max(last) == 0 || n > 0 && slices.Equal(d.Earlier[n-1].Last, last) {
		return d.Earlier
	}
	return append(slices.Clip(d.Earlier), Period{d.Features(), last})
}

// ArmsStoredHeaders reports whether another value of nats.stream can give roll-ups or schedules an
// effect that they did not have when they were stored.
func ArmsStoredHeaders(before, after string) bool {
	var was, next Definition
	_ = json.Unmarshal([]byte(before), &was) // a topic may have none
	_ = json.Unmarshal([]byte(after), &next)
	had, gets := was.Features(), next.Features()
	if gets.Rollup && !had.Rollup || gets.Schedules && !had.Schedules {
		return true
	}
	arms := func(f Features) bool { return f.Rollup || f.Schedules }
	armed := arms(gets) || slices.ContainsFunc(next.Earlier, func(p Period) bool { return arms(p.Features) })
	return armed && !Same(&was.Earlier, &next.Earlier)
}
