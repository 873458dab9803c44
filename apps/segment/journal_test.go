package segment

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// killed writes a data directory. Each word is a letter and an offset: "f" begins a segment and "s"
// is a record in it. In the journal, "j" is a record, "t" a truncation, "m" a sync marker and "l" a
// log start.
func killed(t *testing.T, words string) (root string, segments []string) {
	root = t.TempDir()
	files, err := vfs.OS(root)
	must(t, err)
	must(t, files.MkdirAll(folder))
	options := journal.Options{FS: files, Dir: "journal", FileBytes: 1 << 16, Files: 2}
	j, _, err := journal.Open(options, journal.Checkpoint{})
	must(t, err)
	defer j.Close()
	topic, _ := ids.ParseTopicID(path.Base(path.Dir(folder)))
	kinds := map[byte]journal.Kind{'j': journal.Batch, 't': journal.Truncate, 'm': journal.SyncMarker,
		'l': journal.MoveLogStart}
	var content []byte
	for _, word := range strings.Fields(words) {
		e := journal.Entry{Kind: kinds[word[0]], Partition: ids.PartitionID{Topic: topic}, Offset: int64(word[1] - '0')}
		b := record.NewBuilder(e.Offset)
		b.Add(1, nil, []byte(word))
		batch, err := b.Build(nil)
		must(t, err)
		switch word[0] {
		case 'f':
			segments = append(segments, fmt.Sprintf("%s/%s/%020d.log", root, folder, e.Offset))
			content = nil
		case 's':
			content = append(content, batch...)
		case 'j':
			e.Batch = batch
			fallthrough
		default:
			_, err = j.Write([]journal.Entry{e})
		}
		must(t, errors.Join(err, os.WriteFile(segments[len(segments)-1], content, 0o600)))
	}
	return root, segments
}

func TestJournalContinuesSegments(t *testing.T) {
	for _, c := range []struct {
		stored, want string
		damage       int
	}{
		{"f0 s0 j0 j1 j2", "s0 j1 j2", 0},
		{"f0 j0", "j0", 0},
		{"f0 s0 s1 j0", "s0 s1", 0},
		{"f0 s0 f2 s2 j1 j2 j3", "s0 j1 s2 j3", 0},
		{"f0 s0 j1 j2 t2", "s0 j1", 0},
		{"f0 s0 s1 f2 s2 t1 j1 j2 j3", "s0 j1 j2 j3", 0},
		{"f0 s0 s1 t1 m2 j2", "s0 s1 j2", 0},
		{"f2 j0 j1 l2 j2", "j2", 0},
		{"f0 s0 m2 j2", "s0 j2", 1},
	} {
		root, paths := killed(t, c.stored)
		s, got := salvaged(t, paths, Selection{})
		if got != c.want || len(s.Damage) != c.damage {
			t.Errorf("%s: salvaged %q, %v", c.stored, got, s.Damage)
		}
		r, err := Verify(s.journals[root].files, Partition{Segments: s.segments[filepath.Join(root, folder)]}, 0, 1<<20)
		if err != nil || int(r.Records) != len(strings.Fields(c.want)) || len(r.Damage) != c.damage {
			t.Errorf("%s: %+v, %v", c.stored, r, err)
		}
		s.Close()
	}
}

func TestSalvageReportsAnUnreadableOrMissingJournal(t *testing.T) {
	root, paths := killed(t, "f0 s0 j1")
	must(t, os.WriteFile(root+"/journal.checkpoint", []byte("garbage"), 0o600))
	if s, got := salvaged(t, paths, Selection{}); got != "s0" || len(s.Damage) != 1 {
		t.Errorf("%q, %v", got, s.Damage)
	}
	must(t, os.RemoveAll(root+"/journal"))
	if s, got := salvaged(t, paths, Selection{}); got != "s0" || len(s.WithoutJournal) != 1 {
		t.Errorf("%q, %v", got, s.WithoutJournal)
	}
}

func TestAPartitionWithoutFilesIsReadFromTheJournal(t *testing.T) {
	for _, lost := range []string{"topics", folder + "/00000000000000000000.log"} {
		root, _ := killed(t, "f0 j0 j1")
		must(t, os.RemoveAll(filepath.Join(root, lost)))
		files, err := vfs.OS(root)
		must(t, err)
		j, err := OpenJournal(files)
		must(t, err)
		t.Cleanup(j.Close)
		all, err := j.ListPartitions(files)
		if err != nil || len(all) != 1 {
			t.Fatalf("without %s: %+v, %v", lost, all, err)
		}
		must(t, j.Attach(all[0].Segments))
		if r, err := Verify(files, all[0], 0, 1<<20); err != nil || r.Records != 2 || len(r.Damage) > 0 {
			t.Errorf("without %s: %+v, %v", lost, r, err)
		}
	}
}
