package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"golang.org/x/term"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/format/units"
)

// printer prints the result of a command: a table, or JSON with --json.
type printer struct{ json bool }

func (p *printer) flag(c *cobra.Command) {
	c.Flags().BoolVar(&p.json, "json", false, "write JSON")
}

// print prints value as JSON, or a table that fill fills.
func (p *printer) print(out io.Writer, value any, head string, fill func(row func(cells ...any))) error {
	if p.json {
		e := json.NewEncoder(jsonWriter{out})
		e.SetIndent("", "  ")
		return e.Encode(value)
	}
	return table(out, head, fill)
}

// printf prints a progress message, unless --json is given.
func (p *printer) printf(out io.Writer, format string, values ...any) {
	if !p.json {
		printEscaped(out, format, values...)
	}
}

// printJSON prints the final value if --json is given.
func (p *printer) printJSON(out io.Writer, value any) error {
	if !p.json {
		return nil
	}
	return p.print(out, value, "", nil)
}

// table prints rows in columns. head has the names of the columns, separated by blanks. Control
// characters in cells are escaped.
func table(out io.Writer, head string, fill func(row func(cells ...any))) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if head != "" {
		fmt.Fprintln(w, strings.Join(strings.Fields(head), "\t"))
	}
	fill(func(cells ...any) {
		for i, c := range cells {
			if i > 0 {
				fmt.Fprint(w, "\t")
			}
			fmt.Fprint(w, escape(c))
		}
		fmt.Fprintln(w)
	})
	return w.Flush()
}

// isTerminal reports whether the output is a terminal that may have colours and progress bars.
func isTerminal(out io.Writer) bool { return isTTY(out) && os.Getenv("NO_COLOR") == "" }

// isTTY reports whether an input or an output is any terminal.
func isTTY(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// confirmed asks a question if the input is a terminal. Otherwise it reports true.
func confirmed(c *cobra.Command, question string) bool {
	if !isTTY(c.InOrStdin()) {
		return true
	}
	printEscaped(c.ErrOrStderr(), "%s [y/N] ", question)
	answer, _ := bufio.NewReader(c.InOrStdin()).ReadString('\n')
	word := strings.ToLower(strings.TrimSpace(answer))
	return word == "y" || word == "yes"
}

// parsePairs parses settings of the form name=value.
func parsePairs(flag string, given []string) (map[string]*string, error) {
	all := make(map[string]*string, len(given))
	for _, g := range given {
		name, value, ok := strings.Cut(g, "=")
		if !ok || name == "" {
			return nil, usagef("%s %s: write name=value", flag, g)
		}
		all[name] = new(units.Convert(name, value))
	}
	return all, nil
}
