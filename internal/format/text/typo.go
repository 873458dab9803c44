package text

import (
	"slices"
	"strings"
	"unicode"
)

// typoLettersMin is the shortest word in which one other letter is a slip rather than a variant.
const typoLettersMin = 4

// Misspelt returns the known name for which an unknown one is most likely a slip; empty if there is
// none. It is narrow enough to refuse input by: orders-2 and orders-eu are no slips for orders-1
// and orders-us.
func Misspelt(name string, known []string) string {
	if slices.Contains(known, name) {
		return ""
	}
	words := wordsOfName(name)
	for _, other := range slices.Sorted(slices.Values(known)) {
		if isSlip(words, wordsOfName(other)) {
			return other
		}
	}
	return ""
}

func wordsOfName(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune("._- ", r) })
}

// isSlip reports whether two names differ at most in case, in separators, or in one word's typo.
func isSlip(a, b []string) bool {
	if len(a) != len(b) {
		joined := strings.Join(a, "")
		return joined == strings.Join(b, "") && !strings.ContainsFunc(joined, unicode.IsDigit)
	}
	typos := 0
	for i := range a {
		if a[i] == b[i] {
			continue
		}
		if typos++; typos > 1 || !isTypo(a[i], b[i]) {
			return false
		}
	}
	return true
}

// isTypo reports whether words differ in one letter, or in the order of two. Words such as testA
// and testB, which differ only in their last letter, are variants.
func isTypo(a, b string) bool {
	if min(len(a), len(b)) < typoLettersMin {
		return false
	}
	start := 0
	for start < min(len(a), len(b)) && a[start] == b[start] {
		start++
	}
	a, b = a[start:], b[start:]
	isLast := len(a) == 1 && len(b) == 1
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	isSwap := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return (isSwap || max(len(a), len(b)) == 1) && !isLast && !strings.ContainsFunc(a+b, unicode.IsDigit)
}
