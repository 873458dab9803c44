//go:build integration

package files

import (
	"os"
	"strings"
	"testing"
)

func TestRotationsWithOddNamesAreReported(t *testing.T) {
	for _, names := range [][3]string{{"a.log.Sun", "a.log.Mon", "a.log.Tue"}, {"0130-a.log", "0131-a.log", "0201-a.log"}} {
		f := follow(t, "a.log")
		f.append(names[0], "old\n")
		f.append("a.log", "1\n")
		if f.birth("a.log") == 0 {
			t.Skip("the file system has no times of birth")
		}
		f.expect("1")
		f.stop()
		f.append("a.log", "2\n")
		f.rename("a.log", names[1])
		f.append(names[2], "3\n")
		f.append("data.log", "other\n")
		f.append("a.log", "4\n")
		f.expect("2 4")
		if lost := f.details["lost"]; !strings.HasSuffix(lost, ": "+f.path(names[2])) {
			t.Errorf("%s gives %q", names[2], lost)
		}
	}
}

func TestAFileThatLeavesDuringAStopIsReported(t *testing.T) {
	for _, before := range []string{"", "1\n"} {
		for _, isLate := range []bool{false, true} {
			f := follow(t, "a.log")
			f.append("a.log", before)
			f.expect(strings.TrimSpace(before))
			f.stop()
			f.append("a.log", "2\n")
			f.must(os.Mkdir(f.path("old"), 0o700))
			f.rename("a.log", "old/a.log.1")
			if isLate {
				f.expect("")
				f.stop()
			}
			f.append("a.log", "3\n")
			f.expect("3")
			if lost := f.details["lost"]; !strings.Contains(lost, "a.log is gone") {
				t.Errorf("%q, with a late successor %v, gives %q", before, isLate, lost)
			}
		}
	}
}

func TestATruncationWithTheSameLinesIsReported(t *testing.T) {
	f := follow(t, "a.log")
	f.append("a.log", "ok\n")
	f.expect("ok")
	f.stop()
	f.append("a.log", "failed\n")
	f.rotate("copytruncate")
	f.append("a.log", "ok\n")
	f.expect("")
	if lost := f.details["lost"]; !strings.HasSuffix(lost, ": "+f.path("a.log.1")) {
		t.Errorf("the status has %q", lost)
	}
}
