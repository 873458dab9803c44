package files

import (
	"cmp"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/shared/filetime"
	"github.com/troupe-broker/troupe/apps/connect/shared/tabular"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// entry is a file in a directory.
type entry struct {
	name  string
	inode uint64
	size  int64
	// modified and born are in nanoseconds since 1970. born is 0 if it is unknown.
	modified, born int64
}

func entryOf(name string, info fs.FileInfo) entry {
	return entry{name, inode(info), info.Size(), info.ModTime().UnixNano(), filetime.Birth(name, info)}
}

// isSameFile reports whether nothing sets two files apart. Without times of birth, one can still
// have got the inode of the other after a deletion.
func (e entry) isSameFile(other entry) bool {
	return e.inode == other.inode && !filetime.Differ(e.born, other.born)
}

// isSurely reports whether two entries are proven to be of one file.
func (e entry) isSurely(other entry) bool {
	return e.inode == other.inode && e.born == other.born && e.born != 0
}

// withoutWord returns a name without an extension that has no digit.
func withoutWord(name string) string {
	if extension := filepath.Ext(name); !strings.ContainsAny(extension, "0123456789") {
		return strings.TrimSuffix(name, extension)
	}
	return name
}

// isRotationOf reports whether a name is such as a.log.1, a.log.1.log or a.log-20240131.gz for
// a.log. With allowsInfix it can also be such as a-2024-01-31.log.
func isRotationOf(name, origin string, allowsInfix bool) bool {
	isStamp := func(stamp string) bool {
		return len(stamp) > 1 && strings.Contains(".-_", stamp[:1]) && strings.Trim(stamp, "0123456789.-_:TZ") == ""
	}
	name = unpackedName(name)
	extension := filepath.Ext(origin)
	if stamp, ok := strings.CutPrefix(name, origin); ok {
		return isStamp(strings.TrimSuffix(stamp, extension))
	}
	rest, hasStem := strings.CutPrefix(name, strings.TrimSuffix(origin, extension))
	stamp, hasExtension := strings.CutSuffix(rest, extension)
	return allowsInfix && hasStem && hasExtension && isStamp(stamp)
}

// track is the progress in one content, which keeps it when it is renamed, copied or packed. Its
// offset is stored under its present name.
type track struct {
	// entry is the file as it was last seen.
	entry
	// origin is the name under which it was written.
	origin string
	// rank orders rotated files, whose times a late line or a packer can change. It is the last
	// time of modification that was seen before the rotation, and is above the ranks of the
	// origin's earlier files.
	rank     int64
	position tabular.Position
	// print is of the bytes before the position, unless isUnbound marks an operator's position,
	// which applies to whatever file has the name.
	print     fingerprint
	isUnbound bool
	// digest can end before the position, as it does in a packed file.
	digest digest
	// isDrained is set if the file was read to its end since it last changed. isComplete is set if
	// no unfinished record was there.
	isDrained, isComplete bool
	// isMissing is set if the file is gone. The track stays for the case that it returns.
	isMissing bool
	// isDetached is set if the file is gone, but still open.
	isDetached bool

	file   *os.File
	reader *tabular.Reader
}

func loadTrack(o connect.Offset) *track {
	name, f := nameIn(o.Partition, "filename"), o.Position
	t := &track{entry: entry{name: name}, origin: cmp.Or(nameIn(f, "rotated_from"), name), position: tabular.PositionOf(f)}
	stored, ok := parseFingerprint(f.Text("fingerprint"))
	if !ok || stored.position != t.position.Byte {
		t.position = tabular.Position{Byte: t.position.Byte}
		t.isUnbound = true
		return t
	}
	t.print = stored
	t.digest = parseDigest(f.Text("checksum"))
	t.inode, _ = strconv.ParseUint(f.Text("inode"), 10, 64)
	t.born, _ = strconv.ParseInt(f.Text("born"), 10, 64)
	t.rank, _ = strconv.ParseInt(f.Text("rank"), 10, 64)
	t.size = f.Int("size")
	modified, _ := time.Parse(time.RFC3339Nano, f.Text("modified"))
	t.modified = modified.UnixNano()
	t.rank = cmp.Or(t.rank, t.modified)
	t.isComplete = f["complete"] == true
	t.isDrained = t.isComplete
	t.isMissing = f["missing"] == true
	return t
}

func (t *track) offset() connect.Offset {
	f := t.position.Fields()
	f["fingerprint"] = t.print.String()
	f["checksum"] = t.digest.String()
	f["inode"] = strconv.FormatUint(t.inode, 10)
	f["born"] = strconv.FormatInt(t.born, 10)
	f["rank"] = strconv.FormatInt(t.rank, 10)
	f["size"] = t.size
	f["modified"] = time.Unix(0, t.modified).UTC().Format(time.RFC3339Nano)
	f["complete"] = t.isComplete
	if t.isMissing {
		f["missing"] = true
	}
	if t.isRotated() {
		setName(f, "rotated_from", t.origin)
	}
	return connect.Offset{Partition: partitionOf(t.name), Position: f}
}

func partitionOf(name string) connect.Fields {
	f := connect.Fields{}
	setName(f, "filename", name)
	return f
}

// setName escapes a name that is no UTF-8, since JSON would change it.
func setName(f connect.Fields, field, name string) {
	if !utf8.ValidString(name) {
		field, name = "escaped_"+field, url.PathEscape(name)
	}
	f[field] = name
}

func nameIn(f connect.Fields, field string) string {
	name, _ := url.PathUnescape(f.Text("escaped_" + field)) // a wrong one is no file's
	return name + f.Text(field)
}

func (t *track) isRotated() bool { return t.name != t.origin }

// see notes the present state of the track's file.
func (t *track) see(e entry) {
	if e.size != t.size || e.modified != t.modified {
		t.isDrained = false
		t.isComplete = false
	}
	t.entry = e
	if !t.isRotated() {
		t.rank = max(t.rank, e.modified)
	}
}

func (t *track) close() {
	if t.file != nil {
		t.file.Close()
	}
	t.file = nil
	t.reader = nil
}
