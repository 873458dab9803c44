package promotion

// Moves returns the groups that the step Finish moves.
func (j Job) Moves(groups []Group) []string {
	return namesOf(groups, func(g Group) bool {
		// A share group gets no state after its topics are promoted, so it moves with them.
		movesWithTopics := j.IsWhole() && g.IsShare
		return j.Chooses(g.IsNamed) && (!g.HasMembers || movesWithTopics)
	})
}

// Opens returns the topics that the step Finish makes writable. It leaves out a copy that is newer
// than the last check.
func (s *State) Opens(topics []Topic) []string {
	return namesOf(topics, func(t Topic) bool {
		_, isChecked := s.ends[partitionID{t.Name, 0}]
		return s.Chooses(t.IsNamed) && !t.IsPromoted && (isChecked || t.IsDeleted)
	})
}

// Notes returns what the operator has to know after a promotion. lower and higher are the job's
// groups whose offsets here differ from those at the source.
func (j Job) Notes(m Mirror, lower, higher []string) []Reason {
	deleted := namesOf(m.Topics, func(t Topic) bool { return j.Chooses(t.IsNamed) && t.IsDeleted })
	notes := []Reason{about(DeletedAtSource, deleted...)}
	for _, g := range m.Groups {
		if g.StateErr != nil {
			notes = append(notes, Reason{Kind: GroupIncomplete, Names: []string{g.Name}, Err: g.StateErr})
		}
	}
	if j.IsWhole() {
		working := namesOf(m.Groups, func(g Group) bool { return g.HasMembers && g.IsShare })
		running := namesOf(m.Groups, func(g Group) bool { return g.HasMembers && !g.HasMoved })
		notes = append(notes, about(WorkersRemain, working...), about(MembersRemain, running...))
	}
	return withNames(append(notes, about(OffsetsLower, lower...), about(OffsetsHigher, higher...))...)
}
