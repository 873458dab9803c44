package segment

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/persistence/record"
)

// salvageLog writes two segments. Each word is a record, or the marker of a producer: "1:a" is in a
// transaction of producer 1, and "1:commit" ends it.
func salvageLog(t *testing.T, first, second string) []string {
	dir, offset := t.TempDir(), int64(0)
	var paths []string
	sequences := map[string]int32{}
	for i, words := range []string{first, second} {
		var content []byte
		for _, word := range strings.Fields(words) {
			b := record.NewBuilder(offset)
			offset++
			producer, value, inTransaction := strings.Cut(word, ":")
			if inTransaction {
				b.ProducerID = int64(producer[0])
				b.Flags = record.Transactional
				b.BaseSequence = sequences[producer]
				sequences[producer]++
			}
			switch value {
			case "commit":
				b.AddControl(1, record.Marker{Type: record.Commit})
			case "abort":
				b.AddControl(1, record.Marker{Type: record.Abort})
			default:
				b.Add(1, nil, []byte(word))
			}
			batch, err := b.Build(nil)
			if err != nil {
				t.Fatal(err)
			}
			content = append(content, batch...)
		}
		paths = append(paths, filepath.Join(dir, string(rune('0'+i))+".log"))
		if err := os.WriteFile(paths[i], content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

func salvaged(t *testing.T, paths []string, selection Selection) (*Salvage, string) {
	t.Helper()
	s, err := OpenSalvage(paths, selection)
	if err != nil {
		t.Fatal(err)
	}
	var values [][]byte
	err = s.Each(func(r *record.Record, _ Position) error {
		values = append(values, r.Value, []byte(" "))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s, strings.TrimSpace(string(slices.Concat(values...)))
}

func TestSalvageSelectsCommittedRecords(t *testing.T) {
	paths := salvageLog(t, "plain 1:a 2:b 1:abort 1:c", "2:commit 1:commit 2:d last")
	for selection, want := range map[Selection]string{
		{}:                       "plain 2:b 1:c last",
		{From: 3}:                "1:c last",
		{OpenTransactions: true}: "plain 2:b 1:c 2:d last",
	} {
		if _, got := salvaged(t, paths, selection); got != want {
			t.Errorf("%+v selects %q, want %q", selection, got, want)
		}
	}
	if s, _ := salvaged(t, paths, Selection{}); s.Aborted != 1 || s.Open != 1 {
		t.Errorf("left out: %d aborted and %d open", s.Aborted, s.Open)
	}
}

func TestSalvageCountsTransactionsThatBeganEarlier(t *testing.T) {
	paths := salvageLog(t, "1:a 1:b 2:c", "1:commit 2:commit 1:d 1:commit")
	for from, want := range map[int64]int64{0: 0, 1: 1, 3: 0} {
		if s, _ := salvaged(t, paths, Selection{From: from}); s.Cut != want {
			t.Errorf("from offset %d on, %d transactions are cut, want %d", from, s.Cut, want)
		}
	}
}

func TestSalvageCountsCommitsWithoutTheirRecords(t *testing.T) {
	paths := salvageLog(t, "1:a 2:b 3:c", "1:commit 2:abort 3:d 3:commit 1:e 1:commit")
	if s, got := salvaged(t, paths[1:], Selection{}); s.MarkerOnly != 1 || got != "3:d 1:e" {
		t.Errorf("the tail gives %q, and %d markers without records", got, s.MarkerOnly)
	}
	if s, _ := salvaged(t, paths, Selection{}); s.MarkerOnly != 0 {
		t.Errorf("the whole log has %d markers without records", s.MarkerOnly)
	}
}

func TestSalvageBeginsAtTheFirstOffsetThatWasSetAside(t *testing.T) {
	b := record.NewBuilder(2)
	for _, value := range []string{"deleted", "a", "b"} {
		b.Add(1, nil, []byte(value))
	}
	path := filepath.Join(t.TempDir(), "0-3-5-0-id.log")
	batch, err := b.Build(nil)
	if err == nil {
		err = os.WriteFile(path, batch, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, got := salvaged(t, []string{path}, Selection{}); got != "a b" {
		t.Errorf("offsets 3 to 5 give %q", got)
	}
}

func TestSalvageNamesFilesThatItCannotRead(t *testing.T) {
	paths := salvageLog(t, "a b", "c")
	info, err := os.Stat(paths[0])
	if err == nil {
		err = os.Truncate(paths[0], info.Size()-1)
	}
	if err != nil {
		t.Fatal(err)
	}
	if s, got := salvaged(t, paths, Selection{}); got != "a c" || len(s.Damage) != 1 || !strings.Contains(s.Damage[0], paths[0]) {
		t.Errorf("a torn segment gives %q and %q", got, s.Damage)
	}
	if _, err := OpenSalvage([]string{"salvage.go"}, Selection{}); err == nil || !strings.Contains(err.Error(), "does not begin with a batch") {
		t.Errorf("a text file gives %v", err)
	}
}
