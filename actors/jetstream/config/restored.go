package config

import (
	"cmp"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// RestoredSubjects finds what the messages of a backup have beyond the subjects of its
// configuration. They can be older than that, or copies of streams that this cluster lacks.
type RestoredSubjects struct {
	configured subject.Routes[bool]
	// others is a filter for the other subjects; empty: there are none.
	others string
	// renamed are filters for the subjects that copies had before a transform.
	renamed []string
}

// NewRestoredSubjects begins with a backup of a stream with this configuration.
func NewRestoredSubjects(c *server.StreamConfig) *RestoredSubjects {
	r := &RestoredSubjects{}
	for _, filter := range c.Subjects {
		r.configured.Add(filter, true)
	}
	for _, from := range Origins(c) {
		for _, t := range from.SubjectTransforms {
			r.addTransform(&t)
		}
		r.addTransform(c.SubjectTransform)
	}
	return r
}

func (r *RestoredSubjects) addTransform(t *server.SubjectTransformConfig) {
	if t != nil && t.Destination != "" {
		r.renamed = append(r.renamed, cmp.Or(t.Source, ">"))
	}
}

// Add takes the subject of a message.
func (r *RestoredSubjects) Add(s string) {
	known := false
	r.configured.Visit(s, func(bool) { known = true })
	if !known {
		r.others = Covering(s, cmp.Or(r.others, s))
	}
}

// History returns the value of nats.history for the messages so far. saved is the value in the
// backup, which alone shows the subjects that messages had before they were renamed.
func (r *RestoredSubjects) History(saved string) string {
	c := ParseHistory(saved)
	c.Subjects = append(c.Subjects, r.renamed...)
	if r.others != "" {
		c.Subjects = append(c.Subjects, r.others)
	}
	return c.History()
}
