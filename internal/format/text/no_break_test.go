package text

import "testing"

func TestNoBreakLine(t *testing.T) {
	for content, want := range map[string]int{
		"": 0, "a: 1\n": 0, "a:\u00a01": 1, "a: 1\n\u00a0 b: 2\n": 2,
		"# a\u00a0note\na: '1\u00a0kg'\nb:\u00a0\"2\"\n": 3,
	} {
		if got := NoBreakLine(content); got != want {
			t.Errorf("%q: line %d, want %d", content, got, want)
		}
	}
}
