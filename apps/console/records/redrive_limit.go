package records

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/apps/console/provenance"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk"
)

// shownLetters are the letters that a question has counted.
type shownLetters struct {
	letters
	group string
	asked time.Time
}

// count counts the letters that a redrive would return, for a limited time.
func (s *section) count(r *web.Request, group string, options sdk.RedriveOptions) (letters, error) {
	options.DryRun = true
	ctx, cancel := context.WithTimeout(r.Context(), previewPatience)
	defer cancel()
	counted, err := s.redrive(ctx, r.User, group, options)
	counted.isPartial = ctx.Err() != nil && counted.returned > 0
	if counted.isPartial {
		err = nil
	}
	return counted, err
}

// loadTopics adds the IDs to the topics of the letters.
func (l shownLetters) loadTopics(r *web.Request) error {
	for topic := range l.topics {
		if err := web.ProtectOwnTopic(topic); err != nil {
			return err
		}
		if err := provenance.CheckReserved(r, topic); err != nil {
			return err
		}
		described, err := read.Describe(r.Context(), r.User.Kafka, topic)
		if err != nil {
			return err
		}
		l.topics[topic] = described.ID
	}
	return nil
}

// until returns the time before which the letters are, at most the user's own limit.
func (l shownLetters) until(typed time.Time) time.Time {
	until := time.UnixMilli(l.newest.UnixMilli() + 1)
	if l.isPartial && l.asked.After(until) {
		until = l.asked
	}
	if !typed.IsZero() && typed.Before(until) {
		return typed
	}
	return until
}

// limitToShown returns options that leave out the letters which have arrived since a question. It
// sets a time only if necessary, since a redrive with one does not move the group's place.
func (s *section) limitToShown(r *web.Request, shown shownLetters, options sdk.RedriveOptions) (sdk.RedriveOptions, error) {
	for topic, id := range shown.topics {
		if err := checkSameTopic(r, topic, id); err != nil {
			return options, err
		}
	}
	until := shown.until(options.Until)
	if !shown.isPartial {
		now, err := s.count(r, shown.group, options)
		if err != nil || !now.isPartial && now.returned <= shown.returned && now.newest.Before(until) {
			return options, err
		}
	}
	options.Until = until
	if shown.isPartial {
		return options, nil
	}
	now, err := s.count(r, shown.group, options)
	if err == nil && now.returned > shown.returned {
		err = web.Stale("More letters have arrived.")
	}
	return options, err
}
