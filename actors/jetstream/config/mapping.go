package config

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/subject"
)

func checkMirror(c *server.StreamConfig) *server.ApiError {
	switch {
	case c.Mirror == nil:
		return nil
	case c.FirstSeq > 0:
		return server.NewJSMirrorWithFirstSeqError()
	case len(c.Subjects) > 0:
		return server.NewJSMirrorWithSubjectsError()
	case len(c.Sources) > 0:
		return server.NewJSMirrorWithSourcesError()
	case c.AllowMsgCounter:
		return server.NewJSMirrorWithCountersError()
	case c.AllowAtomicPublish:
		return server.NewJSMirrorWithAtomicPublishError()
	case c.AllowBatchPublish:
		return server.NewJSMirrorWithBatchPublishError()
	case c.AllowMsgSchedules:
		return server.NewJSMirrorWithMsgSchedulesError()
	case c.SubjectDeleteMarkerTTL > 0:
		return Invalid("subject delete markers forbidden on mirrors")
	case !validCopier(c.Mirror):
		return server.NewJSMirrorDurableConsumerCfgInvalidError()
	case c.Mirror.FilterSubject != "" && len(c.Mirror.SubjectTransforms) > 0:
		return server.NewJSMirrorMultipleFiltersNotAllowedError()
	case c.Mirror.External == nil && !ValidName(c.Mirror.Name):
		return server.NewJSMirrorInvalidStreamNameError()
	}
	source, destination, overlap := checkCopied(c.Mirror)
	switch {
	case source != nil:
		return server.NewJSMirrorInvalidSubjectFilterError(source)
	case destination != nil:
		return server.NewJSMirrorInvalidTransformDestinationError(destination)
	case overlap:
		return server.NewJSMirrorOverlappingSubjectFiltersError()
	}
	return nil
}

func checkSources(c *server.StreamConfig) *server.ApiError {
	if len(c.Sources) > 0 && c.AllowMsgSchedules {
		return server.NewJSSourceWithMsgSchedulesError()
	}
	seen := map[string]bool{}
	for _, one := range c.Sources {
		if one == nil || !ValidName(one.Name) {
			return server.NewJSSourceInvalidStreamNameError()
		}
		what := fmt.Sprint(one.Name, " ", one.FilterSubject, " ", one.SubjectTransforms, one.External)
		if seen[what] {
			return server.NewJSSourceDuplicateDetectedError()
		}
		seen[what] = true
		if !validCopier(one) {
			return server.NewJSSourceDurableConsumerCfgInvalidError()
		}
		source, destination, overlap := checkCopied(one)
		switch {
		case one.FilterSubject != "" && len(one.SubjectTransforms) > 0:
			return server.NewJSSourceMultipleFiltersNotAllowedError()
		case source != nil:
			return server.NewJSSourceInvalidSubjectFilterError(source)
		case destination != nil:
			return server.NewJSSourceInvalidTransformDestinationError(destination)
		case overlap:
			return server.NewJSSourceOverlappingSubjectFiltersError()
		}
	}
	return nil
}

// validCopier reports whether the consumer can exist by which a stream is copied, if one is named.
// Troupe copies without it.
func validCopier(from *server.StreamSource) bool {
	k := from.Consumer
	return k == nil || ValidName(k.Name) && subject.Literal(k.DeliverSubject) && from.OptStartSeq == 0 && from.OptStartTime == nil && from.FilterSubject == ""
}

// checkCopied returns what is wrong with the mappings of copied messages: a source or a
// destination, or that sources overlap.
func checkCopied(from *server.StreamSource) (source, destination error, overlap bool) {
	if f := from.FilterSubject; f != "" && !subject.Valid(f) {
		return fmt.Errorf("%w %s", server.ErrBadSubject, f), nil, false
	}
	var sources []string
	for _, t := range from.SubjectTransforms {
		if t.Source != "" && !subject.Valid(t.Source) {
			return fmt.Errorf("%w %s", server.ErrBadSubject, t.Source), nil, false
		}
		if err := server.ValidateMapping(t.Source, t.Destination); err != nil {
			return nil, err, false
		}
		sources = append(sources, t.Source)
	}
	_, _, overlap = subject.FindPair(sources, nil)
	return nil, nil, overlap
}

// checkMappings checks how the stream maps the subjects of published messages, and where it
// publishes them again.
func checkMappings(c *server.StreamConfig) *server.ApiError {
	if t := c.SubjectTransform; t != nil {
		if t.Source != "" && !subject.Valid(t.Source) {
			return server.NewJSStreamTransformInvalidSourceError(fmt.Errorf("%w %s", server.ErrBadSubject, t.Source))
		}
		if err := server.ValidateMapping(t.Source, t.Destination); err != nil {
			return server.NewJSStreamTransformInvalidDestinationError(err)
		}
	}
	r := c.RePublish
	if r == nil {
		return nil
	}
	if r.Source == "" {
		r.Source = ">"
	}
	// From > to > means the subjects that the transform gives, as long as it is for all messages.
	if t := c.SubjectTransform; r.Source == ">" && r.Destination == ">" && t != nil && len(c.Subjects) == 1 && t.Source == c.Subjects[0] {
		r.Source = t.Destination
		r.Destination = t.Destination
	}
	for _, s := range c.Subjects {
		if subject.Overlap(cmp.Or(r.Destination, r.Source), s) {
			return server.NewJSStreamInvalidConfigError(errors.New("stream configuration for republish destination forms a cycle"))
		}
	}
	if _, err := server.NewSubjectTransform(r.Source, r.Destination); err != nil {
		return Invalid("stream configuration for republish with transform from '%s' to '%s' not valid", r.Source, r.Destination)
	}
	return nil
}
