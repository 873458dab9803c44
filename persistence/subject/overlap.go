package subject

import "strings"

// FindOverlap returns the positions of a filter in each list such that the two overlap.
func FindOverlap(a, b []string) (i, j int, found bool) {
	return findPair(tailsOf(a), tailsOf(b), func(int, int) bool { return true })
}

// FindPair returns the positions of two filters of a list that overlap and that accept takes, the
// later one first. accept may be nil.
func FindPair(filters []string, accept func(a, b string) bool) (later, earlier int, found bool) {
	all := tailsOf(filters)
	return findPair(all, all, func(i, j int) bool { return i > j && (accept == nil || accept(filters[i], filters[j])) })
}

// tail is what is left of a filter after the tokens that were compared.
type tail struct {
	rest     string
	position int
}

func tailsOf(filters []string) []tail {
	all := make([]tail, len(filters))
	for i, f := range filters {
		all[i] = tail{f, i}
	}
	return all
}

// fewTails is the length of a list up to which all pairs are compared.
const fewTails = 8

// findPair finds two overlapping tails that accept takes. It compares only those whose first tokens
// can be the same, so that long lists do not cost the product of their lengths.
func findPair(a, b []tail, accept func(i, j int) bool) (i, j int, found bool) {
	if min(len(a), len(b)) <= fewTails {
		return compareAll(a, b, accept)
	}
	x, y := splitTails(a), splitTails(b)
	for _, p := range [][2][]tail{{x.ended, y.ended}, {x.open, b}, {a, y.open}} {
		if i, j, found := compareAll(p[0], p[1], accept); found {
			return i, j, true
		}
	}
	pairs := [][2][]tail{{x.star, y.star}, {x.star, y.literal}, {x.literal, y.star}}
	for _, token := range x.tokens {
		pairs = append(pairs, [2][]tail{x.byToken[token], y.byToken[token]})
	}
	for _, p := range pairs {
		if i, j, found := findPair(p[0], p[1], accept); found {
			return i, j, true
		}
	}
	return 0, 0, false
}

func compareAll(a, b []tail, accept func(i, j int) bool) (i, j int, found bool) {
	for _, x := range a {
		for _, y := range b {
			if (x.rest == "") == (y.rest == "") && Overlap(x.rest, y.rest) && accept(x.position, y.position) {
				return x.position, y.position, true
			}
		}
	}
	return 0, 0, false
}

// tailGroups are tails by their first token, which only those in open still have.
type tailGroups struct {
	// ended have no token, and open are >.
	ended, open []tail
	// star began with *, and literal with any of tokens.
	star, literal []tail
	tokens        []string
	byToken       map[string][]tail
}

func splitTails(all []tail) tailGroups {
	g := tailGroups{byToken: map[string][]tail{}}
	for _, t := range all {
		token, rest, _ := strings.Cut(t.rest, ".")
		next := tail{rest, t.position}
		switch token {
		case "":
			g.ended = append(g.ended, t)
		case ">":
			g.open = append(g.open, t)
		case "*":
			g.star = append(g.star, next)
		default:
			if g.byToken[token] == nil {
				g.tokens = append(g.tokens, token)
			}
			g.byToken[token] = append(g.byToken[token], next)
			g.literal = append(g.literal, next)
		}
	}
	return g
}
