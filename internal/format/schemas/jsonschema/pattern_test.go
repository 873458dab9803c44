package jsonschema

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestPatterns(t *testing.T) {
	for _, c := range []struct{ pattern, fits, fails string }{
		{`^(?!x).*$`, "ax", "xa"},
		{`^(?=.*\d)(?=.*[A-Z]).{4,}$`, "ab1C", "ab1c"},
		{`(?<=é|ab)c`, "xéc", "bc"},
		{`(?<!a+)b$`, "b", "aab"},
		{`^(a|b)\1$`, "bb", "ab"},
		{`^(?<q>['"]).*?\k<q>$`, `'a'`, `'a"`},
		{`^.{1,2048}$`, strings.Repeat("é", 2048), strings.Repeat("a", 2049)},
		{`^([a-z]{1,63}\.){1,127}$`, "a.bc.", "a..b"},
		{`^[\u00e0-\u00ff]\ud83d\ude00\u{41}\x42\cJ$`, "é😀AB\n", "e😀AB\n"},
		{`^[\w-.\/[]+$`, "a-./[", ","},
		{`^\s[^\S]\S$`, "\u00a0\u2003a", "   "},
		{`^\p{Lu}\p{Script=Greek}\p{Alnum}\P{L}$`, "Éπ11", "Ép11"},
		{`^[^]a{,1}}]$`, "\na{,1}}]", "\na"},
		{`(?<=^\1(a|bé))c`, "bébéc", "abéc"},
		{`^(?=(a+))\1b`, "aab", "aa"},
		{`^(?:(?!(a))|a)\1b$`, "ab", "aab"},
		{`^(?:(?=(a))ax|a)\1b$`, "ab", "aab"},
		{`^(?=.)(?:aa|b)*aaab$`, "aabaaaaaaab", "aabaaaaaab"},
		{`^(?=.)[\0\x7f]*\0$`, "\x7f\x00\x00", "é\x00"},
		{`(?i)^(?!no)\Qa.\E++$`, "A..", "ab"},
	} {
		var patterns patternCompiler
		p, err := patterns.compile(c.pattern)
		steps := 1 << 20
		if err != nil || !p.matches([]byte(c.fits), &steps) || p.matches([]byte(c.fails), &steps) || steps < 0 {
			t.Errorf("%s: error %v, or a wrong result with %d steps left", c.pattern, err, steps)
		}
	}
}

const base64Pattern = `^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$`

func TestPatternsOnLongStrings(t *testing.T) {
	for _, c := range []struct{ pattern, unit, badEnd string }{
		{`^((?!foo).)*$`, "of é", "foo"},
		{`^(?!\s*$)(.|\n)*$`, "a\n", ""},
		{`^(?!\s*$)(.|\r?\n)*?$`, "a\r\n", ""},
		{`^(?!-)(?:[a-z]{4})*$`, "abcd", "e"},
		{`^(?=.*\d)(?=.*[A-Z])(?!.*\s).{8,}$`, "aB1", " "},
		{`^(?:\w+(?<!_),)*\w*$`, "a,b_c,", "_,"},
		{`^(?:(?<!\d+)[a-z]|\d| ){1,2000000}$`, "ab12 ", "1a"},
		{`^(?:(.)(?!\1))*$`, "ab", "b"},
		{base64Pattern, "abcd", "="},
	} {
		s := mustParse(t, fmt.Sprintf(`{"pattern":%q}`, c.pattern))
		text := strings.Repeat(c.unit, 1<<20/len(c.unit)+1)
		expectError(t, c.pattern, s.Validate(fmt.Appendf(nil, "%q", text)), "")
		if c.badEnd != "" {
			expectError(t, c.pattern, s.Validate(fmt.Appendf(nil, "%q", text+c.badEnd)), "expected a match")
		}
	}
}

func TestStackOfAMatchIsBounded(t *testing.T) {
	p, err := new(patternCompiler).compile(`(?:()\1){2000000000}`)
	steps := recordStepsMax
	if err != nil || p.matches(nil, &steps) || steps >= 0 {
		t.Errorf("error %v, or a result with %d steps left", err, steps)
	}
}

func randomPattern(r *rand.Rand, depth int) (text string) {
	for range 1 + r.IntN(3) {
		atom := pick(r, "a", "b", "é", ".", "[ab]", "[^a]", `\w`, `(?:\b)`, "(?:^)", "(?:$)", "(?i:A)", "()")
		if depth > 0 && r.IntN(3) == 0 {
			atom = "(" + randomPattern(r, depth-1) + pick(r, "", "|", "|"+randomPattern(r, depth-1)) + ")"
		}
		text += atom + pick(r, "", "", "", "*", "+", "?", "*?", "{2}", "{1,2}?")
	}
	return text
}

func TestBothEnginesAgreeWithGo(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		source := pick(r, "", "^") + randomPattern(r, 2) + pick(r, "", "$")
		oracle := regexp.MustCompile(source)
		for _, source := range []string{source, source + "(?=)", "(?<=" + source + ")"} {
			p, err := new(patternCompiler).compile(source)
			if err != nil {
				t.Fatalf("%s: %v", source, err)
			}
			for range 10 {
				text, steps := "", 100_000
				for range r.IntN(9) {
					text += pick(r, "a", "b", "é", " ")
				}
				if got := p.matches([]byte(text), &steps); steps >= 0 && got != oracle.MatchString(text) {
					t.Fatalf("%s on %q: got %v", source, text, got)
				}
			}
		}
	}
}

func FuzzPattern(f *testing.F) {
	f.Add(`^(?<a>[^\s\u0041-z]{2,2000}?)(?!\p{L})\k<a>|(?i:\x{e9})(?<=\b.)\1$`, "!!!!")
	f.Fuzz(func(t *testing.T, source, text string) {
		if p, err := new(patternCompiler).compile(source); err == nil {
			p.matches([]byte(strings.ToValidUTF8(text, "")), new(10_000))
		}
	})
}
