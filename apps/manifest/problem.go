package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Place is a line of a file. The line 0 stands for the whole file.
type Place struct {
	File string
	Line int
}

func (p Place) String() string {
	if p.Line == 0 {
		return p.File
	}
	return p.File + ":" + strconv.Itoa(p.Line)
}

// Problem is an error or a note about a place.
type Problem struct {
	Place   Place
	Message string
}

func (p Problem) Error() string {
	if p.Place.File == "" {
		return text.Escape(p.Message)
	}
	return text.Escape(p.Place.String() + ": " + p.Message)
}

// Problems is an error with a line for each problem.
type Problems []Problem

func (all Problems) Error() string {
	lines := make([]string, len(all))
	for i, p := range all {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

// problemsMax bounds the errors of a report, and its notes.
const problemsMax = 1000

// report collects problems. Each occurs once, however many aliases lead to it.
type report map[Problem]bool

func (r report) add(at Place, format string, values ...any) {
	if len(r) <= problemsMax {
		r[Problem{at, fmt.Sprintf(format, values...)}] = true
	}
}

func (r report) sorted() Problems {
	all := slices.SortedFunc(maps.Keys(r), func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Place.File, b.Place.File), cmp.Compare(a.Place.Line, b.Place.Line),
			cmp.Compare(a.Message, b.Message))
	})
	if len(all) > problemsMax {
		all[problemsMax] = Problem{Message: "only the first " + text.Count(problemsMax) + " are shown"}
	}
	return all
}

// synonyms has the words of other tools, folded, with those that they may mean here.
var synonyms = map[string][]string{
	"replicationfactor": {"replicas"}, "replication": {"replicas"}, "partitioncount": {"partitions"},
	"numpartitions": {"partitions"}, "settings": {"config"}, "configuration": {"config"},
	"topicname": {"name"}, "username": {"name", "user"}, "txn": {"transactionalId"}, "subjects": {"schemas"},
	"operation": {"allow"}, "operations": {"allow"}, "patterntype": {"prefix"}, "schematype": {"type"},
}

// fold drops the case and the separators of a word.
func fold(word string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("-_. ", r) {
			return -1
		}
		return unicode.ToLower(r)
	}, word)
}

// nearest returns the known word of which typed is likely a misspelling, or "".
func nearest(typed string, known []string) (best string) {
	typed = fold(text.Clip(typed, 64))
	least := min(3, len(typed)/2+1)
	for _, word := range known {
		if slices.Contains(synonyms[typed], word) {
			return word
		}
		if distance := text.EditDistance(typed, fold(word)); distance < least {
			best, least = word, distance
		}
	}
	return best
}

// suggest returns the remedy for an unknown word.
func suggest(typed string, known []string) string {
	if word := nearest(typed, known); word != "" {
		return "did you mean " + word + "?"
	}
	return "write one of " + strings.Join(known, ", ")
}
