package records

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/cmd/troupe/console/records/read"
	"github.com/troupe-broker/troupe/cmd/troupe/console/web"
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
		described, err := read.Describe(r.Context(), r.User.Kafka, topic)
		if err != nil {
			return err
		}
		l.topics[topic] = described.ID
	}
	return nil
}

// limitToShown returns options that leave out the letters which have arrived since a question. It
// sets a time only if necessary, since a redrive with one does not move the group's place.
func (s *section) limitToShown(r *web.Request, shown shownLetters, options sdk.RedriveOptions) (sdk.RedriveOptions, error) {
	for topic, id := range shown.topics {
		if err := checkSameTopic(r, topic, id); err != nil {
			return options, err
		}
	}
	until := time.UnixMilli(shown.newest.UnixMilli() + 1)
	if !shown.isPartial {
		now, err := s.count(r, shown.group, options)
		if err != nil || !now.isPartial && now.returned <= shown.returned && now.newest.Before(until) {
			return options, err
		}
	} else if shown.asked.After(until) {
		until = shown.asked
	}
	if options.Until.IsZero() || until.Before(options.Until) {
		options.Until = until
	}
	if shown.isPartial {
		return options, nil
	}
	now, err := s.count(r, shown.group, options)
	if err == nil && now.returned > shown.returned {
		err = web.Stale("More letters have arrived.")
	}
	return options, err
}
