package tablediff

import (
	"bytes"
	"cmp"
	"slices"
)

// version is what one side has under a key.
type version struct {
	// hashes has the number of rows, and then a hash for each column outside the key.
	hashes []uint64
	// record is one of the rows.
	record []byte
}

// merge judges the rows of one reading in the order of their keys.
type merge struct {
	*tableDiff
	reading  reading
	sorted   [2]sorter
	versions [2]version
	// remaining gets the suspects for the next reading, and suspect is the buffer for each.
	remaining spool
	suspect   []byte
}

// judgeAll makes a suspect of each row that differs.
func (m *merge) judgeAll() error {
	var key []byte
	var mismatches []mismatch
	for {
		least, other := m.sorted[source].first(), m.sorted[target].first()
		if least == nil || (other != nil && bytes.Compare(other, least) < 0) {
			least = other
		}
		if least == nil {
			return nil
		}
		least, _ = cutFields(least, m.layout.keys)
		key = append(key[:0], least...)
		if err := cmp.Or(m.seek(source, key), m.seek(target, key)); err != nil {
			return err
		}
		mismatches = mismatches[:0]
		for place := range m.versions[source].hashes {
			mismatches = append(mismatches, mismatch{place: place, hashes: m.hashesAt(place), since: m.reading.ended})
		}
		if err := m.judgeRow(key, mismatches); err != nil {
			return err
		}
	}
}

// judgeSuspects ignores all other rows, which have been equal once.
func (m *merge) judgeSuspects() error {
	var mismatches []mismatch
	c, err := m.suspects.open(0, m.suspects.size())
	for ; err == nil && c.record != nil; err = c.advance() {
		key, rest := cutFields(c.record, m.layout.keys)
		mismatches = mismatches[:0]
		for encoded := range slices.Chunk(rest, mismatchBytes) {
			mismatches = append(mismatches, readMismatch(encoded))
		}
		if err := cmp.Or(m.seek(source, key), m.seek(target, key), m.judgeRow(key, mismatches)); err != nil {
			return err
		}
	}
	return err
}

// seek sets a side's version for a key, and skips the rows before it.
func (m *merge) seek(side int, key []byte) error {
	v, rows := &m.versions[side], &m.sorted[side]
	v.hashes = append(v.hashes[:0], make([]uint64, 1+len(m.layout.names)-m.layout.keys)...)
	for record := rows.first(); record != nil; record = rows.first() {
		if rest, hasKey := bytes.CutPrefix(record, key); hasKey {
			v.record = append(v.record[:0], record...)
			v.hashes[0]++
			for place := 1; len(rest) > 0; place++ {
				var field []byte
				field, rest = cutFields(rest, 1)
				v.hashes[place] += m.hash(field)
			}
		} else if bytes.Compare(record, key) > 0 {
			break
		}
		if err := rows.advance(); err != nil {
			return err
		}
	}
	return nil
}

func (m *merge) hashesAt(place int) [2]uint64 {
	return [2]uint64{m.versions[source].hashes[place], m.versions[target].hashes[place]}
}

func (m *merge) judgeRow(key []byte, mismatches []mismatch) error {
	worst := agreed
	var columns []int
	m.suspect = append(m.suspect[:0], key...)
	for _, d := range mismatches {
		v := d.judge(m.hashesAt(d.place), m.reading, m.Wait)
		worst = max(worst, v)
		if v != agreed {
			m.suspect = d.appendTo(m.suspect)
		}
		if v == different && d.place > 0 {
			columns = append(columns, m.layout.keys+d.place-1)
		}
	}
	switch worst {
	case changing:
		m.report.ChangingRows++
	case undecided:
		return m.remaining.add(m.suspect)
	case different:
		m.reportRow(key, columns)
	}
	return nil
}

func (m *merge) reportRow(key []byte, columns []int) {
	counts, names := m.hashesAt(0), m.layout.names
	rows, count := &m.report.Different, int64(1)
	if surplus := int64(counts[target] - counts[source]); surplus > 0 {
		rows, count, columns = &m.report.Extra, surplus, nil
	} else if surplus < 0 {
		rows, count, columns = &m.report.Missing, -surplus, nil
	}
	rows.Count += count
	for _, i := range columns {
		m.report.DifferentColumns[names[i]]++
	}
	if len(rows.Samples) >= m.Samples {
		return
	}
	sample := Sample{Key: map[string]*string{}, Count: count}
	for i, name := range names[:m.layout.keys] {
		sample.Key[name] = valueAt(key, i)
	}
	for _, i := range columns {
		sample.Columns = append(sample.Columns, Values{Name: names[i],
			Source: valueAt(m.versions[source].record, i), Target: valueAt(m.versions[target].record, i)})
	}
	rows.Samples = append(rows.Samples, sample)
}
