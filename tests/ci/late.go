package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// repeatLate gives each test that was only late its second try, in which a missed limit fails it.
func repeatLate(args []string) error {
	list, err := os.ReadFile(*repeatFile)
	if err != nil {
		return err
	}
	if err := os.Setenv("TROUPE_ALONE", "1"); err != nil {
		return err
	}
	var failures []error
	for line := range strings.Lines(string(list)) {
		folder, test, _ := strings.Cut(strings.TrimSpace(line), " ")
		fmt.Printf("second try: %s %s\n", folder, test)
		failures = append(failures, goTest(append([]string{module + "/" + folder, "-run", "^" + test + "$"}, args...)))
	}
	return errors.Join(failures...)
}
