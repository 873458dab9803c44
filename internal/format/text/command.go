package text

import (
	"fmt"
	"slices"
	"strings"
)

// Command is a command line that people may paste into a shell.
type Command struct {
	// Name is the program with its subcommands, such as "troupe topic delete". It is not quoted.
	Name string
	// Args are the names that it works on. One that looks like a flag stays a name.
	Args []string
	// Flags are flags and their values, a word each.
	Flags []string
	// Input is the standard input, if it is not empty.
	Input string
}

// With returns the command with further flags.
func (c Command) With(flags ...string) Command {
	c.Flags = slices.Concat(c.Flags, flags)
	return c
}

// String returns one line without control characters, in which the shell expands nothing.
func (c Command) String() string {
	words := slices.Concat(c.Args, c.Flags)
	if slices.ContainsFunc(c.Args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		words = slices.Concat(c.Flags, []string{"--"}, c.Args)
	}
	var line strings.Builder
	if c.Input != "" {
		line.WriteString("printf %s " + Quote(c.Input) + " | ")
	}
	line.WriteString(c.Name)
	for _, word := range words {
		line.WriteString(" " + Quote(word))
	}
	return line.String()
}

// Quote returns a text as one word of a shell. A shell cannot pass on a zero byte.
func Quote(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%"
	switch {
	case word != "" && word[0] != '=' && strings.Trim(word, plain) == "":
		return word
	case Escape(word) == word:
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	quoted := []byte("$'")
	for _, b := range []byte(word) {
		switch {
		case b == '\n':
			quoted = append(quoted, `\n`...)
		case b < ' ' || b > '~' || strings.IndexByte(`\'!`, b) >= 0:
			quoted = fmt.Appendf(quoted, `\%03o`, b)
		default:
			quoted = append(quoted, b)
		}
	}
	return string(quoted) + "'"
}
