package keyindex

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

func keyOf(n int) []byte { return binary.BigEndian.AppendUint64(make([]byte, 0, 8), uint64(n)) }

func loaded(t testing.TB, o Options, keys int) *Index {
	x := New(o)
	t.Cleanup(func() { must(t, x.Close()) })
	file := x.NewFile()
	for n := range keys {
		must(t, x.Add(keyOf(n), Place{file, uint32(n)}))
	}
	return x
}

func TestIndexAgreesWithAMap(t *testing.T) {
	for _, keys := range []int{5, 300, 20000} {
		random := rand.New(rand.NewPCG(1, uint64(keys)))
		x, model := loaded(t, Options{MemoryBytes: 128 * memoryPerEntry}, 0), map[int][]Place{}
		files := []uint32{x.NewFile(), x.NewFile(), x.NewFile(), x.NewFile(), x.NewFile()}
		runsMax := 0
		for step := range 30000 {
			n, p := random.IntN(keys), Place{files[random.IntN(len(files))], uint32(step)}
			model[n] = slices.DeleteFunc(model[n], func(p Place) bool { return !slices.Contains(files, p.File) })
			got := []Place{{}} // results are appended
			want := slices.Concat(got, model[n])
			var err error
			switch choice := random.IntN(1000); {
			case choice < 3:
				x.DropFile(files[choice])
				files[choice] = x.NewFile()
				continue
			case choice < 300:
				must(t, x.Add(keyOf(n), p))
				model[n] = slices.Insert(model[n], 0, p)
				continue
			case choice < 600:
				got, err = x.Swap(keyOf(n), p, got)
				model[n] = []Place{p}
			case choice < 750:
				got, err = x.Delete(keyOf(n), got)
				delete(model, n)
			default:
				got, err = x.Get(keyOf(n), got)
			}
			if err != nil || !slices.Equal(got, want) {
				t.Fatalf("%d keys, step %d: got %v, %v, want %v", keys, step, got, err, want)
			}
			runsMax = max(runsMax, len(x.runs))
		}
		if keys > 1000 && (runsMax < 3 || runsMax > 5) {
			t.Errorf("there were up to %d runs", runsMax)
		}
	}
}

func TestKeyWithThousandsOfRowsHidesNoOther(t *testing.T) {
	const keys, copies = 2000, 5000
	x := loaded(t, Options{MemoryBytes: 1024 * memoryPerEntry}, keys)
	for row := range uint32(copies) {
		must(t, x.Add(nil, Place{1, row}))
	}
	if found, err := x.Get(nil, nil); len(found) != copies {
		t.Fatal(len(found), err)
	}
	for n := range keys {
		if found, err := x.Get(keyOf(n), nil); !slices.Equal(found, []Place{{1, uint32(n)}}) {
			t.Fatal(n, found, err)
		}
	}
}

func TestRewritesDoNotGrowTheFiles(t *testing.T) {
	const keys = 3000
	x := loaded(t, Options{MemoryBytes: 512 * memoryPerEntry}, keys)
	for range 20 {
		x.DropFile(x.files)
		file := x.NewFile()
		for n := range keys {
			must(t, x.Add(keyOf(n), Place{file, 0}))
		}
	}
	if count := x.runs[len(x.runs)-1].count(); count > keys {
		t.Fatalf("the largest run has %d entries", count)
	}
}

func TestScratchFilesHaveNoNameAndSkipUnusableDirectories(t *testing.T) {
	dir := t.TempDir()
	missing := filepath.Join(dir, "missing")
	t.Setenv("TMPDIR", missing)
	x := loaded(t, Options{Directories: []string{missing, dir}, MemoryBytes: 1}, 100)
	file, err := openAndUnlink(dir)
	must(t, err)
	defer file.Close()
	if names, err := os.ReadDir(dir); len(names) != 0 || len(x.runs) == 0 || err != nil {
		t.Fatal(names, len(x.runs), err)
	}
	err = loaded(t, Options{MemoryBytes: 1}, bucketsMin).Add(nil, Place{})
	if err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Fatal(err)
	}
}

func liveBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

func TestTenTimesTheKeysTakeAboutTheSameMemory(t *testing.T) {
	measure := func(keys int) float64 {
		before := liveBytes()
		loaded(t, Options{MemoryBytes: defaultMemoryBytes / 4}, keys)
		return liveBytes() - before
	}
	if small, large := measure(200_000), measure(2_000_000); large > 1.1*small {
		t.Fatalf("%.0f and %.0f bytes", small, large)
	}
}

func BenchmarkLoad(b *testing.B) { loaded(b, Options{}, b.N) }

func BenchmarkRandomUpserts(b *testing.B) {
	for _, keys := range []int{100_000, 1_000_000, 10_000_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			x, room := loaded(b, Options{}, keys), make([]Place, 0, 1)
			key := keyOf(0)
			for b.Loop() {
				binary.BigEndian.PutUint64(key, rand.Uint64N(uint64(keys)))
				if old, err := x.Swap(key, Place{1, 0}, room); len(old) != 1 {
					b.Fatal(old, err)
				}
			}
			b.ReportMetric(liveBytes()/(1<<20), "MiB")
		})
	}
}
