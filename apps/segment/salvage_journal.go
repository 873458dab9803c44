package segment

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// attachJournal applies the journal of its data directory to a segment.
func (s *Salvage) attachJournal(f *salvageFile) {
	segments, known := s.segments[f.log]
	if !known {
		var err error
		segments, err = s.listWithJournal(f.log)
		s.segments[f.log] = segments
		if errors.Is(err, ErrNoJournal) {
			s.WithoutJournal = append(s.WithoutJournal, f.log)
		} else if err != nil {
			s.Damage = append(s.Damage, fmt.Sprintf("%s: %v", f.log, err))
		}
	}
	for _, listed := range segments {
		if path.Base(listed.Path) == f.Path && listed.journal != nil {
			f.Base = listed.Base
			f.journal = listed.journal
		}
	}
}

// listWithJournal returns the segments in ROOT/topics/TOPIC/PARTITION with the journal of ROOT.
func (s *Salvage) listWithJournal(folder string) ([]Segment, error) {
	topic := filepath.Dir(folder)
	topics := filepath.Dir(topic)
	if filepath.Base(topics) != "topics" {
		return nil, ErrNoJournal
	}
	root := filepath.Dir(topics)
	j, known := s.journals[root]
	if !known {
		files, err := vfs.OS(root)
		if err == nil {
			j, err = OpenJournal(files)
		}
		if err != nil {
			return nil, err
		}
		s.journals[root] = j
	}
	segments, err := ListSegments(j.files, path.Join("topics", filepath.Base(topic), filepath.Base(folder)))
	if err != nil {
		return nil, err
	}
	return segments, j.Attach(segments)
}

// Close closes the journals.
func (s *Salvage) Close() {
	for _, j := range s.journals {
		j.Close()
	}
}
