//go:build integration

package objects

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/shared/filetime"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// save writes a file that is a minute old.
func (b *bench) save(name, content string) {
	name = filepath.Join(b.dir, name)
	must(b.t, os.MkdirAll(filepath.Dir(name), 0o777))
	must(b.t, os.WriteFile(name, []byte(content), 0o666))
	must(b.t, os.Chtimes(name, time.Time{}, time.Now().Add(-time.Minute)))
}

// poll returns the values and the faults of one listing. Each batch is read by a new source, at
// the offsets so far.
func (b *bench) poll(settings ...string) (values []string) {
	c := cmp.Or(b.source, Source())
	rarely := pollSetting(b.task(c, settings...).Config) + "=1h"
	for {
		task := &connect.SourceTask{Task: b.task(c, append([]string{rarely}, settings...)...),
			Offsets: slices.Collect(maps.Values(b.offsets))}
		opened, err := c.OpenSource(b.t.Context(), task)
		must(b.t, err)
		s := opened.(*source)
		var batch connect.Batch
		batch.Offsets, err = s.list(b.t.Context())
		if err == nil && len(s.waiting) > 0 && batch.Offsets == nil {
			ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
			batch, err = s.Poll(ctx)
			cancel()
		}
		must(b.t, s.Close())
		if err != nil {
			return append(values, err.Error())
		}
		b.polled = append(b.polled, batch.Records...)
		for _, r := range batch.Records {
			text, _ := convert.AppendReadableJSON(nil, r.Value)
			values = append(values, string(text))
		}
		for _, fault := range batch.Skipped {
			values = append(values, fault.Error())
		}
		for _, o := range batch.Offsets {
			must(b.t, checkOffset(o))
			b.offsets[keyOf(o.Partition)] = o
		}
		maps.DeleteFunc(b.offsets, func(_ string, o connect.Offset) bool { return o.Position == nil })
		if batch.Offsets == nil {
			return values
		}
	}
}

func TestSourceReadsEachObjectOnce(t *testing.T) {
	b := newBench(t)
	b.save("z.csv", "\ufeffa;b\r\n1;2\r\n")
	for _, name := range []string{".hidden.txt", "up.txt.part", "_temporary/0.txt"} {
		b.save(name, "unfinished")
	}
	must(t, os.WriteFile(filepath.Join(b.dir, "young.txt"), []byte("young"), 0o666))
	equal(t, b.poll("topic=t", "file.settle.ms=59s"), `[{"a":"1","b":"2"}]`)
	b.save("young.txt", "old")
	b.run(jsonRecords("1", "[2]"), "s3.compression.type=gzip")
	b.save("a\xff.txt", strings.Repeat("x\n", 5000)+"last")
	values := b.poll("topic=t", "file.settle.ms=0")
	equal(t, values[min(4999, len(values)):], `["x" "last" 1 [2] "old"]`)
	equal(t, b.poll("topic=t"), "[]")
}

func TestArraysOfASinkStayRecords(t *testing.T) {
	b := newBench(t)
	b.run(jsonRecords(`[{"a":1},{"a":2}]`, "[]"))
	equal(t, b.poll("topic=t", "file.settle.ms=0"), `[[{"a":1},{"a":2}] []]`)
}

func TestSourceFollowsChanges(t *testing.T) {
	b := newBench(t)
	for _, step := range [][2]string{{"a\n", `["a"]`}, {"a\n", "[]"}, {"a\nb\n", `["b"]`}, {"c\nb\n", `["c" "b"]`}, {"c\n", `["c"]`}} {
		b.save("f.txt", step[0])
		equal(t, b.poll("topic=t"), step[1])
		equal(t, b.status["reread"] == "1 changed object, so records can repeat; the last is f.txt", step[0][0] == 'c')
	}
}

func TestSourceRepeatsNothingForAnEncoding(t *testing.T) {
	b := newBench(t)
	const western = "file.encoding=windows-1252"
	b.save("f.txt", "a\nZo\xeb\n")
	equal(t, b.poll("topic=t", western), `["a" "Zoë"]`)
	b.offsets["f.txt"].Position["done"] = false
	got := b.poll("topic=t", "errors.tolerance=all")
	equal(t, len(got) == 1 && strings.Contains(got[0], "line 2") && strings.Contains(got[0], "file.encoding"), true)
	b.save("f.txt", "a\nZo\xeb\nb\n")
	equal(t, b.poll("topic=t", western), `["b"]`)

	b.save("f.txt", "a\nZo\xeb\nb\nc\n")
	equal(t, b.poll("topic=t", "errors.tolerance=all"), got)
	equal(t, b.poll("topic=t", western), `["c"]`)
	b.save("f.txt", "other\n\xff\nd\n")
	equal(t, b.poll("topic=t", "errors.tolerance=all"), []string{`"other"`, `"d"`, got[0]})
}

func TestSourceReadsAFileThatIsDroppedAgain(t *testing.T) {
	b := newBench(t)
	name, modified := filepath.Join(b.dir, "f.txt"), time.Now().Add(-time.Hour)
	birth := func() int64 {
		info, err := os.Stat(name)
		must(t, err)
		return filetime.Birth(name, info)
	}
	b.save("f.txt", "")
	if birth() == 0 {
		t.Skip("the file system has no times of birth")
	}
	for _, step := range [][3]string{{"a", "reread", `["a"]`}, {"a", "reread", `["a"]`}, {"a", "continue", "[]"}, {"b", "continue", `["b"]`}} {
		for earlier := birth(); birth() == earlier; {
			must(t, os.Remove(name))
			b.save("f.txt", step[0])
		}
		must(t, os.Chtimes(name, modified, modified))
		equal(t, b.poll("topic=t", "file.replaced="+step[1]), step[2])
	}
}

func TestSourceToleratesNoDoubtfulHeader(t *testing.T) {
	b := newBench(t)
	b.save("f.csv", "2020,2021\n1,2\n")
	b.poll("topic=t", "errors.tolerance=all")
	equal(t, len(b.offsets), "0")
	equal(t, b.poll("topic=t", "errors.tolerance=all", "csv.header.line=1"), `[{"2020":"1","2021":"2"}]`)
}

func TestParquetKeepsColumnsBesideAStrayValue(t *testing.T) {
	b := newBench(t)
	b.run(jsonRecords(`{"id":1}`, `"oops"`), "format.class=parquet")
	equal(t, b.poll("topic=t", "file.settle.ms=0"), `[{"id":1,"value":null} {"id":null,"value":"oops"}]`)
}

func TestParquetWithTwoColumnsOfOneName(t *testing.T) {
	b := newBench(t)
	for _, content := range b.run(jsonRecords(`{"left":1,"lift":2}`), "format.class=parquet", "topics.dir=.out") {
		b.save("a.parquet", strings.ReplaceAll(content, "lift", "left"))
	}
	b.poll("topic=t", "errors.tolerance=all")
	equal(t, b.status["unreadable"], `1 object: a.parquet: it has two columns named "left": rename one`)
}

func TestMillisecondsAsText(t *testing.T) {
	p := partitioner{extractor: "RecordField", timeField: "at", zone: time.UTC}
	at, err := p.timeOf(&connect.Record{Value: structOf("at", connect.String("1700000000000"))}, time.Time{})
	must(t, err)
	equal(t, at.Unix(), "1700000000")
}

func TestAnOutageDoesNotLengthenThePause(t *testing.T) {
	s := &source{}
	var pauses []time.Duration
	for _, seconds := range []time.Duration{0, 45, 2, 3, 60, 60} {
		pauses = append(pauses, s.pauseAfter(seconds*time.Second, time.Second))
	}
	equal(t, pauses, "[1s 1s 8s 8s 12s 30s]")
}

func TestSourceNamesUnreadableObjects(t *testing.T) {
	b := newBench(t)
	var zipped string
	for name, content := range b.run(jsonRecords("1"), "s3.compression.type=gzip", "topics.dir=.out") {
		zipped = content
		equal(t, filepath.Base(name), "orders+0+0000000000.json.gz")
	}
	b.save("a.json.gz", zipped[:len(zipped)-3])
	b.save("b.parquet", "PAR1 and nothing else")
	b.save("c.xlsx", "PK")
	// This footer claims a schema of 2^31-1 elements.
	b.save("claims.parquet", "PAR1\x29\xfc\xff\xff\xff\xff\x07\x07\x00\x00\x00PAR1")
	b.save("d.txt", "fine")
	all := strings.Join(b.poll("topic=t", "errors.tolerance=all"), "\n")
	for _, want := range []string{"a.json.gz: unexpected EOF", "b.parquet: it is no whole Parquet", "c.xlsx: its name shows no format",
		"claims.parquet: its metadata is damaged", `"fine"`} {
		if strings.Count(all, want) != 1 {
			t.Errorf("%q is not once in:\n%s", want, all)
		}
	}
	equal(t, b.status["unreadable"], "4 objects: a.json.gz: unexpected EOF")
}

func TestSourceBoundsItsOffsets(t *testing.T) {
	b := newBench(t)
	b.save("a.txt", "a")
	b.save("b.txt", "b")
	equal(t, b.poll("topic=t", "objects.max=2"), `["a" "b"]`)
	b.save("c.txt", "c")
	equal(t, b.poll("topic=t", "objects.max=2"),
		"[objects.max: a task has more than 2 objects: raise it or tasks.max, or delete objects that were read]")
	must(t, os.Remove(filepath.Join(b.dir, "a.txt")))
	equal(t, b.poll("topic=t", "objects.max=2"), `["c"]`)
	equal(t, slices.Sorted(maps.Keys(b.offsets)), "[b.txt c.txt]")
}

func TestOtherPrefixesKeepTheirOffsets(t *testing.T) {
	b := newBench(t)
	b.save("a/1.txt", "a")
	b.save("b/1.txt", "b")
	equal(t, b.poll("topic=t", "objects.max=1", "topics.dir=a"), `["a"]`)
	equal(t, b.poll("topic=t", "objects.max=1", "topics.dir=b"), `["b"]`)
	equal(t, b.poll("topic.regex.list=t:none", "objects.max=1", "topics.dir=b"), "[]")
	equal(t, b.poll("topic=t"), "[]")
}

func TestOtherSettingsRetryASkippedObject(t *testing.T) {
	b := newBench(t)
	b.save("a.dat", "a")
	equal(t, len(b.poll("topic=t", "errors.tolerance=all")), 1)
	equal(t, b.poll("topic=t", "errors.tolerance=all", "format.class=lines"), `["a"]`)
	equal(t, b.status["unreadable"], "")
}
