package main

import (
	"fmt"
	"regexp"
	"strings"
)

const skipsFile = ".ci/skips"

// parseSkips returns a pattern that matches "FOLDER TEST" for each skip that a list allows. Each
// line of the list is such a pattern, or a comment after "#". The lines after the word
// TROUPE_SHARED are only for a machine without that folder.
func parseSkips(list string, hasShared bool) (*regexp.Regexp, error) {
	if hasShared {
		list, _, _ = strings.Cut(list, "TROUPE_SHARED")
	}
	var patterns []string
	for line := range strings.Lines(list) {
		line = strings.Join(strings.Fields(line), " ")
		if line != "" && !strings.HasPrefix(line, "#") {
			patterns = append(patterns, line)
		}
	}
	allowed, err := regexp.Compile("^(" + strings.Join(patterns, "|") + ")$")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", skipsFile, err)
	}
	return allowed, nil
}
