//go:build integration

package main

import (
	"strings"
	"testing"
)

func TestRun(t *testing.T) {
	var out strings.Builder
	if err := run(&out); err != nil {
		t.Fatal(err)
	}
	if want := "0: hello\n1: bonjour\n2: hallo\n"; out.String() != want {
		t.Errorf("output %q, want %q", &out, want)
	}
}
