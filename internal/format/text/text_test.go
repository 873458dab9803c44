package text

import (
	"math"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestNumbersAndLists(t *testing.T) {
	for _, pair := range [][2]string{
		{Count(int64(math.MinInt64)), "-9,223,372,036,854,775,808"},
		{Count(999), "999"},
		{Plural(1, "topic"), "1 topic"},
		{Plural(1000, "topic"), "1,000 topics"},
		{Bytes(0), "0 B"},
		{Bytes(1536), "1.5 KiB"},
		{Bytes(1023 << 20), "1 GiB"},
		{Duration(1500 * time.Microsecond), "1.5 ms"},
		{Duration(125 * time.Second), "2 min 5 s"},
		{Duration(7 * 24 * time.Hour), "7 d"},
		{Duration(math.MinInt64), "-106751 d 23 h"},
		{Clip("größe", 3), "gr…"},
		{Escape("a\n\u202eb\xff é"), `a\n\u202eb\xff é`},
		{List([]string{"a", "b", "c"}), "a, b and c"},
		{List(strings.Split("abcdefg", "")), "a, b, c, d and 3 more"},
	} {
		if pair[0] != pair[1] {
			t.Errorf("got %q, want %q", pair[0], pair[1])
		}
	}
}

func TestAShellReadsTheWordsOfACommand(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("install bash")
	}
	words := []string{"plain", "", "a b", "it's", `$(echo no) ` + "`echo no`", "~", "#x", "{a,b}", "a\nb'\\!", "\x1b[2J\xff\u202e1", "é*"}
	line := Command{Name: `printf '%s\0'`, Args: words}.String()
	out, err := exec.Command("bash", "-c", line).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(out) != want || Escape(line) != line {
		t.Errorf("%s printed %q (%v), want %q", line, out, err, want)
	}
}

func TestANameIsNeverAFlag(t *testing.T) {
	got := Command{Name: "troupe group delete", Args: []string{"--all"}}.With("-b", "host:1").String()
	if want := "troupe group delete -b host:1 -- --all"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
