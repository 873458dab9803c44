package image

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// OverlappingSubjects finds one of a topic's subjects that overlaps with another topic's. owner is
// that topic; empty: there is none.
func (i *Image) OverlappingSubjects(topic string, subjects []string) (own, theirs, owner string) {
	if len(subjects) == 0 {
		return "", "", ""
	}
	var all, owners []string
	for other, configs := range i.Configured(message.ResourceTopic) {
		if other == topic {
			continue
		}
		for _, s := range setting.Subjects(configs["nats.subjects"]) {
			all = append(all, s)
			owners = append(owners, other)
		}
	}
	if mine, other, found := subject.FindOverlap(subjects, all); found {
		return subjects[mine], all[other], owners[other]
	}
	return "", "", ""
}
