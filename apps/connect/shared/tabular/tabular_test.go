package tabular

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func options(t testing.TB, format Format, settings string) Options {
	values := map[string]string{}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		values[name] = value
	}
	config, err := connect.NewConfig(Settings(), values)
	o, optionsErr := NewOptions(format, &connect.Task{Config: config})
	if err := errors.Join(err, optionsErr); err != nil {
		t.Fatal(err)
	}
	return o
}

// readAll returns the records as text, with the position after each. "!" marks a bad row, and "!!"
// an error that ends the reading.
func readAll(r *Reader) (records []string, positions []Position) {
	for {
		d, err := r.Next()
		_, isRow := errors.AsType[*RowError](err)
		switch row, isStruct := d.Value.(*connect.Struct); {
		case err == io.EOF:
			return records, positions
		case isRow:
			records = append(records, "!"+err.Error())
		case err != nil:
			return append(records, "!!"+err.Error()), positions
		case isStruct:
			var cells []string
			for i, f := range row.Schema.Fields {
				cells = append(cells, fmt.Sprint(f.Name, "=", row.Values[i]))
			}
			records = append(records, strings.Join(cells, " "))
		default:
			records = append(records, fmt.Sprint(d.Value))
		}
		positions = append(positions, r.Position())
	}
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return string(raw)
}

type sampleFile struct {
	format         Format
	settings, text string
	// want has the records between bars. An error needs only its start.
	want string
}

func sampleFiles() []sampleFile {
	const rows, values = "id=007 name=Zoë|id=2 name=a,\"b\"\nc", "[{a 1}]|[{a [x }]}]"
	const clean = "id,name\n007,Zoë\n2,\"a,\"\"b\"\"\nc\"\n"
	long, invalid := strings.Repeat("x", 40), ": "+ErrEncoding.Error()
	return []sampleFile{
		{Lines, "", "\ufeffone\r\n\ntwo\rZoë\nlast", "one||two|Zoë|last"},
		{Lines, "", inUTF16("\ufeffa😀\r\nb", binary.BigEndian), "a😀|b"},
		{Lines, "", "\xfe\xff\x00a\xd8\x00\x00\n\x00b\x00\n", "!f, line 1" + invalid + "|b"},
		{Lines, "", "\xfe\xff\xdc\x00\xdc\x00\x00\n\xff\xfd\x00\n\x00b\x00",
			"!f, line 1" + invalid + "|\ufffd|!f, line 3"},
		{Lines, "", "a\n\xa3\xf3d\x9f\nb\n", "a|!f, line 2" + invalid + "|b"},
		{Lines, "file.encoding=windows-1250", "a\n\xa3\xf3d\x9f\nb\n", "a|Łódź|b"},
		{Lines, "file.encoding=windows-1252", "\x81\n\x80\n", "!f, line 1" + invalid + "|€"},
		{Lines, "file.encoding=windows-1252", "\ufeffë\n", "ë"},
		{JSON, "", "{\"a\":\"\xeb\"}\n", "!f, line 1" + invalid},
		{JSON, "file.encoding=shift_jis", "{\"a\":\"\x95\x5c\"}\n{\"a\":1}\n", "[{a 表}]|[{a 1}]"},
		{CSV, "", "a,\xeb\n1,2\n", "!!f, line 1" + invalid},
		{Lines, "file.encoding=windows-1251", "\xc4\xe0\n", "Да"},
		{Lines, "file.encoding=utf-8", "\xc4\xe0\nb\n", "!f, line 1" + invalid + "|b"},
		{Lines, "record.max.bytes=20", "a\n" + long + "\r\nb\n" + long, "a|!f, line 2: it is longer than 20 bytes|b|!f, line 4"},
		{CSV, "", clean, rows},
		{CSV, "", strings.ReplaceAll(clean, "\n", "\r\n"), rows},
		{CSV, "", strings.ReplaceAll(clean, "\n", "\r"), rows},
		{CSV, "file.encoding=windows-1252", strings.ReplaceAll(clean, "ë", "\xeb"), rows},
		{CSV, "", "a,b\n1,\xeb\n", "!f, line 2" + invalid},
		{CSV, "", inUTF16("\ufeff"+clean, binary.LittleEndian), rows},
		{CSV, "file.encoding=utf-16le", inUTF16(clean, binary.LittleEndian), rows},
		{CSV, "", inUTF16(clean, binary.LittleEndian), "!!f, line 1" + invalid},
		{Lines, "", inUTF16("a\n", binary.BigEndian), "!!f, line 1" + invalid},
		{CSV, "", "\ufeffsep=;\n id ;name ;;\n;;;\n007;Zoë;;\n\n2;\"a,\"\"b\"\"\nc\";;", rows},
		{CSV, "", "Report,\n,\n" + clean, rows},
		{CSV, "", "Report\n# by hand\n\n" + clean, rows},
		{CSV, "", "a;b\nx;1,5\ny;2,5\n", "a=x b=1,5|a=y b=2,5"},
		{CSV, "", "a\tb\n1\t\n", "a=1 b="},
		{CSV, "", "a, b\n1, \"x,y\"\n2, z\n", "a=1 b=x,y|a=2 b=z"},
		{CSV, "", "a\n1\n5\" disk\n", "a=1|a=5\" disk"},
		{CSV, "", "a,b\n", ""},
		{CSV, "", "#TYPE System.Object\r\n\"a\",\"b\"\r\n\"x\",\"y\"\r\n", "a=x b=y"},
		{CSV, "", "#TYPE System.Object\n\"a\"\n\"x\"\n", "a=x"},
		{CSV, "", "```csv\na\nx\ny\n```\n", "a=x|a=y"},
		{CSV, "", "```\na,b\nx,y\n```", "a=x b=y"},
		{CSV, "", "a\nx\n```\n", "a=x|a=```"},
		{CSV, "", "\xff\xfe\x00\x00a\x00\x00\x00", "!!f, line 1" + invalid},
		{Lines, "", "\x00\x00\xfe\xff\x00\x00\x00a", "!!f, line 1" + invalid},
		{CSV, "", "a,b\n1,2\n1\n1,2,3\n\"x\"y,1\na,b\n\"open,1\n3,4\n", "a=1 b=2|!f, line 3: the row has 1 of 2|!f, line 4: the row has 3|" +
			"!f, line 5: text follows|!f, line 6: the row repeats|!f, line 7: a quote is not closed|a=3 b=4"},
		{CSV, "csv.empty.as.null=true", "a,b,c\n1,2,3\n,\"\",4\n", "a=1 b=2 c=3|a=<nil> b=<nil> c=4"},
		{CSV, "csv.short.rows=pad", "a,b\n1\n", "a=1 b=<nil>"},
		{CSV, "csv.quotes=false", "a,b\n\"1,2\n", "a=\"1 b=2"},
		{CSV, "csv.columns=a,b", "1;2\n3;4\n", "a=1 b=2|a=3 b=4"},
		{CSV, "csv.header.line=2 csv.separator=:", "x:\"y\n2024:2025\n1:2\n", "2024=1 2025=2"},
		{CSV, "record.max.bytes=20", "a,b\n1,2\n1," + long + "\n3,4\n", "a=1 b=2|!f, line 3: it is longer|a=3 b=4"},
		{CSV, "", "1,2\n3,4\n", `!!f, line 1: "1" looks like a value`},
		{CSV, "", "a,a\n3,4\n", `!!f, line 1: the header has "a" twice`},
		{CSV, "", "a,b;c\n1,2;3\n", `!!f, line 1: both ',' and ';'`},
		{CSV, "", "a,b\nx,y,z\nx,y,z\n", "!!f, line 1: this line (2 columns) or line 2"},
		{CSV, "", "name\nSmith, John\nDoe, Jane\nMiller, Bob\n", "!!f, line 1: this line (1 columns) or line 2"},
		{CSV, "csv.header.line=1 csv.separator=tab", "name\nSmith, John\n", "name=Smith, John"},
		{CSV, "", "name,,\nal,be,ce\nde,ef,gh\n", "!!f, line 1: this line (1 columns) or line 2"},
		{CSV, "", "Report,Q1\n\nid,name\nx,y\n", "!!f, line 1: this line (2 columns) or line 3"},
		{CSV, "", "Report\n\nname\nx\n", "!!f, line 1: this line (1 columns) or line 3"},
		{CSV, "", "Account,DE12\nOwner,Al\n\nday,sum\n2024-01-31,5\n", "!!f, line 1: this line (2 columns) or line 4"},
		{CSV, "", "Account,DE12,\n\nday,to,sum\n2024-01-31,Al,5\n", "day=2024-01-31 to=Al sum=5"},
		{CSV, "", "Q1 report\n\"\"\nname\nx\n", "!!f, line 1: this line (1 columns) or line 3"},
		{CSV, "", "a,b\n\"\",\nx,y\n", "a= b=|a=x b=y"},
		{CSV, "", "\"Report\",\"\"\n\"\",\"\"\na,b\nx,y\n", "a=x b=y"},
		{CSV, "", "Report\n" + clean, rows},
		{CSV, "", "Report\n\na,b\nx,y\n\nz,w\n", "a=x b=y|a=z b=w"},
		{CSV, "", "a,b\r\r\nx,y\r\r\nz,w\r\r\n", "a=x b=y|a=z b=w"},
		{CSV, "", "a\n\"\"\nx\n\n\"\"\n", "a=|a=x|a="},
		{CSV, "", "a,b\n1,2\n\"\",\"\"\n,\n", "a=1 b=2|a= b="},
		{CSV, "", "name,city,\nal,be,note\n", "!f, line 2: column 3 has a value, but no name"},
		{Lines, "record.max.bytes=20", strings.Repeat("\x00", 41) + "a\nb\n", "a|b"},
		{JSON, "", "{\"a\":1}\r\n\r\n{\"a\":[\"x\",\"}\"]}", values},
		{JSON, "", "\ufeff[\n  {\"a\": 1},\n  {\n    \"a\": [\"x\", \"}\"]\n  }\n]\n", values},
		{JSON, "", "{\n  \"a\": 1\n}\n{\n  \"a\": [\n\"x\", \"}\"]\n}\n", values},
		{JSON, "", "[1,2]\n{\"a\":1\n{\"a\":\"x\nwords\n{\"a\":2}\n", "[1 2]|!f, line 2|!f, line 3|!f, line 4|[{a 2}]"},
		{JSON, "", "[{\"a\":1},\n", "[{a 1}]|!!f, line 2: the file ends before its array"},
	}
}

// TestSamples reads each file at once, from each position, and while it grows byte by byte.
func TestSamples(t *testing.T) {
	for _, f := range sampleFiles() {
		o := options(t, f.format, f.settings)
		whole, positions := readAll(NewReader(strings.NewReader(f.text), "f", o, Position{}))
		matches := func(got, want string) bool {
			return got == want || strings.HasPrefix(want, "!") && strings.HasPrefix(got, want)
		}
		if f.want == "" && whole != nil || f.want != "" && !slices.EqualFunc(whole, strings.Split(f.want, "|"), matches) {
			t.Errorf("%q gives %q, want %q", f.text, whole, f.want)
			continue
		}
		for i, p := range positions {
			rest, _ := readAll(NewReader(bytes.NewBufferString(f.text), "f", o, PositionOf(p.Fields())))
			if !slices.Equal(rest, whole[i+1:]) {
				t.Errorf("%q from %+v gives %q", f.text, p, rest)
			}
		}
		if strings.Contains(f.want, "!!") {
			continue
		}
		var file bytes.Buffer
		var grown []string
		r := NewReader(&file, "f", o, Position{})
		for i := range len(f.text) + 1 {
			r.IsGrowing = i < len(f.text)
			file.WriteString(f.text[i:min(i+1, len(f.text))])
			records, _ := readAll(r)
			grown = append(grown, records...)
		}
		if !slices.Equal(grown, whole) {
			t.Errorf("%q gives %q while it grows", f.text, grown)
		}
	}
}

func TestPositionsBeyondOneChunk(t *testing.T) {
	text := "n,v\n" + strings.Repeat("1,\"é😀\n\"\n", 40000) + "2,last\n"
	for _, file := range []string{text, inUTF16("\ufeff"+text, binary.LittleEndian)} {
		o := options(t, CSV, "")
		_, positions := readAll(NewReader(strings.NewReader(file), "f", o, Position{}))
		for _, in := range []io.Reader{strings.NewReader(file), bytes.NewBufferString(file)} {
			rest, after := readAll(NewReader(in, "f", o, positions[39999]))
			if !slices.Equal(rest, []string{"n=2 v=last"}) || after[0].Byte != int64(len(file)) || after[0].Line != 80003 {
				t.Errorf("got %q, then %+v", rest, after)
			}
		}
	}
}

func TestTitleIsReported(t *testing.T) {
	o, got := options(t, CSV, ""), ""
	o.report = func(name, value string) { got = name + " " + value }
	for _, from := range []Position{{}, {Byte: 19, Line: 6, Separator: ',', HeaderLine: 5}} {
		got = ""
		readAll(NewReader(strings.NewReader("\nReport\nby Al\n\na,b\n1,2\n"), "f", o, from))
		if got != "title f: left out lines 2 to 3, above the header in line 5" {
			t.Errorf("from %v the status has %q", from, got)
		}
	}
}

func TestOpenQuoteIsBounded(t *testing.T) {
	r := NewReader(strings.NewReader("a,b\n1,2\n3,\""+strings.Repeat("x\n", 4<<20)), "f", options(t, CSV, ""), Position{})
	records, _ := readAll(r)
	if len(records) != 2 || !strings.HasPrefix(records[1], "!!f, line 3: a quote is not closed within") || r.read > 4<<20 {
		t.Errorf("got %q after %d bytes", records, r.read)
	}
}

func FuzzReader(f *testing.F) {
	for _, file := range sampleFiles() {
		f.Add(file.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, format := range []Format{Lines, CSV, JSON} {
			_, positions := readAll(NewReader(strings.NewReader(text), "f", options(t, format, "record.max.bytes=64"), Position{}))
			if n := len(positions); n > 0 && positions[n-1].Byte > int64(len(text)) {
				t.Errorf("%s ends at %+v", format, positions[n-1])
			}
		}
	})
}
