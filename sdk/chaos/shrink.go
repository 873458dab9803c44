package chaos

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/history"
)

// faultSet has numbers of drawn faults, from 1 on. nil stands for all of them.
type faultSet []int

func (s faultSet) has(number int) bool { return s == nil || slices.Contains(s, number) }

// String implements flag.Value.
func (s *faultSet) String() string {
	switch {
	case *s == nil:
		return "all"
	case len(*s) == 0:
		return "none"
	}
	return strings.ReplaceAll(strings.Trim(fmt.Sprint([]int(*s)), "[]"), " ", ",")
}

// Set implements flag.Value.
func (s *faultSet) Set(text string) error {
	*s = faultSet{}
	switch text {
	case "all":
		*s = nil
		return nil
	case "none":
		return nil
	}
	for part := range strings.SplitSeq(text, ",") {
		number, err := strconv.Atoi(strings.TrimSpace(part))
		if err != nil || number < 1 {
			return errors.New(`give numbers from 1 on, such as "2,5", or "none"`)
		}
		*s = append(*s, number)
	}
	return nil
}

// trialsMax is how many sets of faults are tried for a seed.
const trialsMax = 100

// shrinker looks for the fewest faults with which a seed fails in the same check.
type shrinker struct {
	// try runs the seed with these faults. Errors but errPasses and errSkipped end the search.
	try func(faultSet) (*history.History, error)
	// best is the failed run with the fewest faults so far, and faults are those.
	best   *history.History
	faults faultSet
	tried  map[string]bool
	// stopped is the reason why the search has ended early; nil if it has not.
	stopped error
	// skipped are the sets whose trials were skipped, so that it is not known whether they fail.
	skipped []faultSet
}

// shrink removes faults until no single one can be removed. A fault shifts the timing of all that
// follows, so one that seemed needed may not be once others are gone.
func (s *shrinker) shrink() {
	drawn := append(faultSet{}, s.best.DrawnFaults()...)
	s.faults = drawn
	s.tried = map[string]bool{drawn.String(): true}
	if s.fails(faultSet{}) {
		return
	}
	for size := len(s.faults) / 2; size > 1; size /= 2 {
		s.removeRuns(size)
	}
	for s.removeRuns(1) {
	}
	if s.stopped != nil {
		return
	}
	for _, number := range drawn {
		if len(s.faults) > 1 {
			s.fails(faultSet{number})
		}
	}
	s.stopped = nil // each of the remaining faults is needed, even if not all were tried alone
	for _, set := range s.skipped {
		if len(set) < len(s.faults) && !slices.ContainsFunc(set, func(number int) bool { return !s.faults.has(number) }) {
			s.stopped = errors.New("a run with fewer was skipped")
		}
	}
}

// removeRuns tries to remove each run of size faults, the last first, and reports any success.
func (s *shrinker) removeRuns(size int) (removed bool) {
	for end := len(s.faults); end > 0; end = min(end-size, len(s.faults)) {
		if s.fails(slices.Delete(slices.Clone(s.faults), max(0, end-size), end)) {
			removed = true
		}
	}
	return removed
}

// fails tries a set of faults, and keeps it if the same check fails.
func (s *shrinker) fails(faults faultSet) bool {
	if s.stopped != nil || s.tried[faults.String()] {
		return false
	}
	if len(s.tried) > trialsMax {
		s.stopped = fmt.Errorf("%d runs were tried", trialsMax)
		return false
	}
	s.tried[faults.String()] = true
	h, err := s.try(faults)
	if errors.Is(err, errSkipped) {
		s.skipped = append(s.skipped, faults)
	} else if err != nil && !errors.Is(err, errPasses) {
		s.stopped = err
	}
	if err != nil || h.Position != s.best.Position || wording(h.Failure) != wording(s.best.Failure) {
		return false
	}
	s.best = h
	s.faults = faults
	return true
}

// variableText matches what differs between two failures of one check: quoted text, lists and words
// with digits.
var variableText = regexp.MustCompile(`"[^"]*"|\[[^]]*\]|\S*\d[^\s:]*`)

// wording returns the first words of a failure, up to a colon and without its values.
func wording(failure string) string {
	sentence, _, _ := strings.Cut(variableText.ReplaceAllString(history.FirstLine(failure), ""), ":")
	words := strings.Fields(sentence)
	return strings.Join(words[:min(len(words), 4)], " ")
}
