package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// readSkips returns a pattern that matches "FOLDER TEST" for each skip that a file allows. Each
// line of the file is such a pattern, or a comment after "#". Without a file all are allowed.
func readSkips(name string) (*regexp.Regexp, error) {
	if name == "" {
		return regexp.Compile("")
	}
	list, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var patterns []string
	for line := range strings.Lines(string(list)) {
		line = strings.Join(strings.Fields(line), " ")
		if line != "" && !strings.HasPrefix(line, "#") {
			patterns = append(patterns, line)
		}
	}
	allowed, err := regexp.Compile("^(" + strings.Join(patterns, "|") + ")$")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return allowed, nil
}
