package text

import "strings"

// NoBreakAdvice is the message for a line that [NoBreakLine] has found.
const NoBreakAdvice = "there is a no-break space: write an ordinary one"

// NoBreakLine returns the number of the first line of YAML with a no-break space before
// any quote or comment; 0 if there is none. Text from a web page has this blank, which no parser
// takes for one.
func NoBreakLine(content string) int {
	number := 0
	for line := range strings.Lines(content) {
		number++
		if at := strings.IndexAny(line, "#\"'\u00a0"); at >= 0 && strings.HasPrefix(line[at:], "\u00a0") {
			return number
		}
	}
	return 0
}
