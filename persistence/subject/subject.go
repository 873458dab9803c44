// Package subject has the rules of NATS subjects, and the mapping between subjects and record keys.
//
// A subject is a list of tokens with dots between them. In a filter, the token * stands for any one
// token, and > at the end for one or more.
package subject

import "strings"

// Valid reports whether s is a subject or a filter.
func Valid(s string) bool { return s != "" && valid(s, true) }

// Literal reports whether s is a subject without wildcards.
func Literal(s string) bool { return s != "" && valid(s, false) }

func valid(s string, wildcards bool) bool {
	for more := true; more; {
		var token string
		token, s, more = strings.Cut(s, ".")
		switch {
		case token == "", strings.ContainsAny(token, " \t\r\n\f\x00"):
			return false
		case token == "*" && !wildcards, token == ">" && (!wildcards || more):
			return false
		}
	}
	return true
}

// Matches reports whether a subject matches a filter. Of two filters, it reports whether the first
// matches nothing that the second does not match.
func Matches(s, filter string) bool {
	for {
		token, rest, more := strings.Cut(s, ".")
		want, wanted, wantMore := strings.Cut(filter, ".")
		switch {
		case want == ">":
			return true
		case token == ">", want != "*" && token != want, more != wantMore:
			return false
		case !more:
			return true
		}
		s = rest
		filter = wanted
	}
}

// Overlap reports whether some subject matches both filters.
func Overlap(a, b string) bool {
	for {
		x, restA, moreA := strings.Cut(a, ".")
		y, restB, moreB := strings.Cut(b, ".")
		switch {
		case x == ">" || y == ">":
			return true
		case x != "*" && y != "*" && x != y, moreA != moreB:
			return false
		case !moreA:
			return true
		}
		a = restA
		b = restB
	}
}

// MatchesAny reports whether a subject matches one of the filters. No filters match everything.
func MatchesAny(s string, filters []string) bool {
	for _, f := range filters {
		if Matches(s, f) {
			return true
		}
	}
	return len(filters) == 0
}
