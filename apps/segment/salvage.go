package segment

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// DecompressedBytesMax bounds the decompressed size of a batch.
const DecompressedBytesMax = 1 << 30

// Selection chooses the records of a Salvage.
type Selection struct {
	// From is the first offset.
	From int64
	// OpenTransactions includes transactions whose marker is not in the files.
	OpenTransactions bool
}

// Salvage reads the committed records of files with batches: segments, or files that a replica has
// set aside. The segments of one directory are one log. Any other file is a log of its own.
type Salvage struct {
	// Aborted and Open count the records of such transactions that Each has left out.
	Aborted, Open int64
	// Cut counts the selected transactions that may have begun before the first selected record.
	Cut int64
	// MarkerOnly counts the committed transactions of which only the marker is selected.
	MarkerOnly int64
	// Damage describes the files that cannot be read to their end.
	Damage []string
	// WithoutJournal are the folders of segments for which no journal was found.
	WithoutJournal []string

	selection Selection
	files     []salvageFile
	// markers are those of each producer in each log, by ascending offset.
	markers map[producerInLog][]marker
	// begun has the producers of which Each has met a batch or a marker.
	begun map[producerInLog]bool
	// journals are by data directory, and segments by log.
	journals map[string]Journal
	segments map[string][]Segment
}

// Position is where a record is stored.
type Position struct {
	// Path is the file as OpenSalvage got it.
	Path   string
	Offset int64
}

type salvageFile struct {
	Segment
	dir vfs.FS
	// name is the path that OpenSalvage got.
	name string
	// log identifies the log of which the file is a part.
	log string
	// from is the first selected offset. The first batch of a file that was set aside may begin
	// with records that were deleted.
	from int64
}

type producerInLog struct {
	log      string
	producer int64
}

type marker struct {
	offset int64
	commit bool
}

// OpenSalvage reads the files once, to find the ends of their transactions. It refuses a file that
// does not begin with a batch.
func OpenSalvage(paths []string, selection Selection) (*Salvage, error) {
	s := &Salvage{selection: selection, markers: map[producerInLog][]marker{}, begun: map[producerInLog]bool{}}
	s.journals = map[string]Journal{}
	s.segments = map[string][]Segment{}
	for _, path := range paths {
		f, err := s.openFile(path)
		if err == nil {
			err = s.readMarkers(f, path)
		}
		if err != nil {
			s.Close()
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		f.name = path
		f.from = selection.From
		if named, ok := aside.Parse("", f.Path); ok {
			f.from = max(f.from, named.First)
		}
		s.files = append(s.files, f)
	}
	for _, markers := range s.markers {
		slices.SortFunc(markers, func(a, b marker) int { return cmp.Compare(a.offset, b.offset) })
	}
	return s, nil
}

func (s *Salvage) openFile(path string) (f salvageFile, err error) {
	f.log, err = filepath.Abs(path)
	if err != nil {
		return f, err
	}
	f.Path = filepath.Base(f.log)
	f.dir, err = vfs.OS(filepath.Dir(f.log))
	if err != nil {
		return f, err
	}
	if !strings.Contains(f.Path, "-") {
		f.log = filepath.Dir(f.log)
		s.attachJournal(&f)
	}
	info, err := f.dir.Stat(f.Path)
	if err != nil {
		return f, err
	}
	if info.IsDir() {
		return f, errors.New("it is a directory: name the .log files in it")
	}
	f.Size = info.Size()
	return f, nil
}

func (s *Salvage) readMarkers(f salvageFile, path string) error {
	batches := 0
	err := f.Walk(f.dir, func(_ int64, b record.Batch) error {
		batches++
		if !b.Attributes().Has(record.Control) || b.Count() == 0 {
			return nil
		}
		m, err := record.ParseControl(b)
		key := producerInLog{f.log, b.ProducerID()}
		s.markers[key] = append(s.markers[key], marker{b.BaseOffset(), m.Type == record.Commit})
		return err
	})
	if _, damaged := errors.AsType[*Corruption](err); !damaged {
		return err
	}
	if batches == 0 {
		return fmt.Errorf("it does not begin with a batch of records: %w", err)
	}
	s.Damage = append(s.Damage, fmt.Sprintf("%s: %v", path, err))
	return nil
}

// Each passes the selected records to do, in order. do may keep their bytes. Each call counts anew.
func (s *Salvage) Each(do func(*record.Record, Position) error) error {
	s.Aborted = 0
	s.Open = 0
	s.Cut = 0
	s.MarkerOnly = 0
	clear(s.begun)
	for _, f := range s.files {
		err := f.Walk(f.dir, func(_ int64, b record.Batch) error {
			if b.NextOffset() <= f.from {
				return nil
			}
			producer := producerInLog{f.log, b.ProducerID()}
			first := !s.begun[producer]
			s.begun[producer] = true
			if first && slices.Contains(s.markers[producer], marker{b.BaseOffset(), true}) {
				s.MarkerOnly++
			}
			if b.Attributes().Has(record.Control) || !s.selectTransaction(f.log, b) {
				return nil
			}
			if first && b.Attributes().Has(record.Transactional) && b.BaseSequence() > 0 {
				s.Cut++
			}
			return s.eachRecord(slices.Clone(b), f, do)
		})
		if _, reported := errors.AsType[*Corruption](err); err != nil && !reported {
			return err
		}
	}
	return nil
}

func (s *Salvage) eachRecord(b record.Batch, f salvageFile, do func(*record.Record, Position) error) error {
	plain, err := b.DecompressRecords(nil, DecompressedBytesMax)
	if err != nil {
		return fmt.Errorf("the batch at offset %d: %w", b.BaseOffset(), err)
	}
	var r record.Record
	reader := record.NewReader(b, plain)
	for reader.Next(&r) {
		offset := b.BaseOffset() + int64(r.OffsetDelta)
		if offset < f.from {
			continue
		}
		if err := do(&r, Position{f.name, offset}); err != nil {
			return err
		}
	}
	return reader.Err()
}

// selectTransaction reports whether a batch is selected as far as its transaction is concerned, and
// counts it if not.
func (s *Salvage) selectTransaction(log string, b record.Batch) bool {
	if !b.Attributes().Has(record.Transactional) {
		return true
	}
	markers := s.markers[producerInLog{log, b.ProducerID()}]
	next, _ := slices.BinarySearchFunc(markers, b.BaseOffset(), func(m marker, offset int64) int { return cmp.Compare(m.offset, offset) })
	switch open := next == len(markers); {
	case open && s.selection.OpenTransactions, !open && markers[next].commit:
		return true
	case open:
		s.Open += int64(b.Count())
	default:
		s.Aborted += int64(b.Count())
	}
	return false
}
