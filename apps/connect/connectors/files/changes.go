package files

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// missingMin is the number of tracks that are always kept for files that are gone. Further ones
// give way only to new files, two to each, so a directory can be away for any time.
const missingMin = 1000

// apply changes the tracks. Their offsets are committed together, since names pass between them.
func (m *matching) apply() {
	next := map[string]*track{}
	var gone, changed []*track
	for _, t := range m.tracks {
		e, isFound := m.found[t]
		if !isFound {
			gone = append(gone, t)
			continue
		}
		if e.name != t.name || !e.isSameFile(t.entry) || t.isMissing || t.isUnbound {
			m.move(t, e)
			changed = append(changed, t)
		}
		t.see(e)
		next[t.name] = t
	}
	for _, t := range m.added {
		next[t.name] = t
		changed = append(changed, t)
	}
	slices.SortFunc(gone, func(a, b *track) int { return compareAge(b.entry, a.entry) })
	kept := max(missingMin, len(gone)-2*len(m.added))
	for i, t := range gone {
		wasMissing, name := t.isMissing, t.name
		if t.position.Byte == 0 && slices.ContainsFunc(m.added, func(a *track) bool { return a.origin == t.origin && isPacked(a.name) }) {
			t.close() // its packed copy is read instead
			t.isMissing = true
			t.isComplete = true
		}
		m.lose(t, next[t.name] != nil)
		if next[t.name] == nil && (t.isDetached || i < kept && !t.isSpent()) {
			next[t.name] = t
			if t.isMissing != wasMissing && !t.isUnbound || t.name != name {
				changed = append(changed, t)
			}
		}
	}
	for name := range m.tracks {
		if next[name] == nil {
			m.changes = append(m.changes, connect.Offset{Partition: partitionOf(name)})
		}
	}
	m.noteSince(next)
	for _, t := range changed {
		m.changes = append(m.changes, m.offsetOf(t))
	}
	m.tracks = next
	m.reportFiles()
}

func (m *matching) move(t *track, e entry) {
	if isShortCopy(e, t) {
		t.position.Byte = e.size
		t.print = fingerprint{e.size, t.print.head, 0}
		t.digest = digest{}
	}
	if !e.isSameFile(t.entry) && !t.isUnbound && t.position.Byte > 0 {
		m.reportCopy(e.name, t.position.Byte)
	}
	if !e.isSameFile(t.entry) && isPacked(e.name) {
		m.keepOpen(t)
	} else if !e.isSameFile(t.entry) || t.isDetached {
		t.close()
	}
	t.reader = nil
	t.isMissing = false
	t.isDetached = false
	t.isUnbound = false
}

// detachedMark is in the name under which a file is read that has lost its own.
const detachedMark = " (deleted "

// isSpent reports whether a missing file cannot return.
func (t *track) isSpent() bool { return strings.Contains(t.name, detachedMark) }

// lose handles a track without a file. One that is still open is read to its end.
func (m *matching) lose(t *track, isReplaced bool) {
	isOpen := false
	if t.file != nil {
		info, err := t.file.Stat()
		isOpen, _ = t.print.matches(t.file, isPacked(t.name))
		isOpen = isOpen && err == nil
		if isOpen {
			t.see(entry{t.name, t.inode, info.Size(), info.ModTime().UnixNano(), t.born})
		}
	}
	if isOpen && !isPacked(t.name) && (!t.isComplete || isReplaced || t.isDetached && t.idle() < rotationGrace) {
		if !t.isDetached {
			t.name = fmt.Sprint(t.name, detachedMark, t.inode, ")")
		}
		t.isDetached = true
		return
	}
	// A file that was empty or read to its end can have grown while it was closed.
	mayHaveGrown := !isOpen && !t.isRotated() && (!t.isMissing || !t.isComplete)
	if !t.isUnbound && (!t.isMissing && t.size > 0 && !t.isComplete || mayHaveGrown && isReplaced) {
		m.Log.Warn("a file is gone or overwritten; anything after the position was not read", "file", t.name, "position", t.position.Byte)
		m.Report(tablestatus.Lost, fmt.Sprintf("%s is gone or overwritten: anything after its byte %d was not read", t.name, t.position.Byte))
	}
	if mayHaveGrown && t.name == m.pattern && !m.isScanned { // it is reported unless it returns
		t.isDrained = false
		t.isComplete = false
	}
	if isOpen {
		m.keepOpen(t)
	}
	t.close()
	t.isDetached = false
	t.isMissing = true
}
