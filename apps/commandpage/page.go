// Package commandpage writes the reference page of commands from their help.
package commandpage

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/format/switches"
)

const commandsPreface = `# Commands

<!-- Made by "troupe config commands --manual > docs/reference/commands.md" from the commands themselves. -->

Each command prints its full description, its flags and examples with ` + "`--help`" + `.
The exit code is 0 after success, 1 after a failure, 2 for an error in the command line, and 3 for an incompatible schema or a finding of a chaos test.
A duration needs a unit, as in 30s, 1h30m, 7d, "2 hours" or PT5M.
If a command's own table repeats a shared flag, that row applies.
`

const flagsHeader = "\n| flag | meaning |\n|---|---|\n"

// markdownText escapes the characters of a help text that Markdown would interpret.
var markdownText = strings.NewReplacer(`\`, `\\`, "|", `\|`, "*", `\*`, "<", `\<`, "$", `\$`, "__", `\_\_`)

// flagTable is a table of the page to which later commands can link.
type flagTable struct {
	label, heading string
	rows           []string
}

// linkedRowsMin is the size from which a command's own table is not repeated for another command.
const linkedRowsMin = 2

// largeRowsMin is the size from which a table is linked although one of its rows differs.
const largeRowsMin = 5

// linkedWordsMin is the size from which a paragraph is not repeated for another command.
const linkedWordsMin = 20

// plainArguments matches the rest of an example that adds nothing to the usage line: at most two
// names, and flags without values.
var plainArguments = regexp.MustCompile(`^( \w[\w.-]*){0,2}( --[a-z-]+)*$`)

// explanation is a long help text that the page has shown.
type explanation struct{ command, text string }

// commandsPage writes the sections of commands, with links in the place of repetitions.
type commandsPage struct {
	out io.Writer
	// isForManual applies commandGuides and internalCommands, and leaves out plain examples.
	isForManual  bool
	tables       []flagTable
	explanations []explanation
}

// SharedFlags is a set of flags that the page lists once.
type SharedFlags struct {
	Label string
	// Purpose completes "commands that".
	Purpose string
	Add     func(*cobra.Command)
}

// Write writes an index, the flags that commands share, and a section for each command. The page
// for the manual links to guides instead of repeating them, and only names internal commands.
func Write(out io.Writer, root *cobra.Command, shared []SharedFlags, isForManual bool) error {
	for _, name := range slices.Concat(internalCommands, slices.Collect(maps.Keys(commandGuides))) {
		if _, rest, err := root.Find(strings.Fields(name)); err != nil || len(rest) > 0 {
			return fmt.Errorf("guides.go names %q, which is no command", name)
		}
	}
	fmt.Fprint(out, commandsPreface, "\n| task | commands |\n|---|---|\n")
	links := map[string][]string{}
	for _, c := range root.Commands() {
		links[c.GroupID] = append(links[c.GroupID], headingLink(c.Name(), c.CommandPath()))
	}
	for _, section := range root.Groups() {
		fmt.Fprintf(out, "| %s | %s |\n", section.ID, strings.Join(links[section.ID], ", "))
	}
	p := commandsPage{out: out, isForManual: isForManual}
	for _, s := range shared {
		p.writeShared(s.Label, s.Purpose, s.Add)
	}
	for _, c := range root.Commands() {
		p.writeCommand(c, "##")
	}
	return nil
}

func headingLink(label, heading string) string {
	return "[" + label + "](#" + strings.ReplaceAll(strings.ToLower(heading), " ", "-") + ")"
}

// writeShared writes a section with the flags that add gives to a command.
func (p *commandsPage) writeShared(label, purpose string, add func(*cobra.Command)) {
	c := &cobra.Command{}
	add(c)
	table := flagTable{label, strings.ToUpper(label[:1]) + label[1:] + " flags", flagRows(c)}
	p.tables = append(p.tables, table)
	fmt.Fprintf(p.out, "\n## %s\n\nThese are for commands that %s.\n", table.heading, purpose)
	fmt.Fprint(p.out, flagsHeader, strings.Join(table.rows, ""))
}

// writeCommand writes the section of a command and those of its subcommands.
func (p *commandsPage) writeCommand(c *cobra.Command, heading string) {
	fmt.Fprintf(p.out, "\n%s %s\n", heading, c.CommandPath())
	name := strings.TrimPrefix(c.CommandPath(), "troupe ")
	summary := markdownText.Replace(c.Short) + "."
	details, hasSummary := strings.CutPrefix(c.Long, c.Short+".")
	hasGuide := p.isForManual && commandGuides[name] != ""
	switch {
	case p.isForManual && slices.Contains(internalCommands, name):
		fmt.Fprintf(p.out, "\n%s See its `--help`.\n", summary)
		return
	case hasGuide:
		fmt.Fprintf(p.out, "\n%s See the [guide](../%s).\n", summary, commandGuides[name])
		details = ""
	case hasSummary || details == "": // any other long help begins with a summary of its own
		fmt.Fprintf(p.out, "\n%s\n", summary)
	}
	if !c.HasSubCommands() {
		fmt.Fprintf(p.out, "\nUsage: `%s`\n", strings.TrimSuffix(c.UseLine(), " [flags]"))
	}
	p.writeDetails(c.CommandPath(), strings.TrimSpace(details))
	p.writeFlags(c)
	if !hasGuide {
		p.writeExamples(c)
	}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			p.writeCommand(sub, heading+"#")
		}
	}
}

// writeDetails writes a long help text, and links to the paragraphs that an earlier command has.
func (p *commandsPage) writeDetails(command, details string) {
	var own, links []string
	for paragraph := range strings.SplitSeq(details, "\n\n") {
		at := slices.IndexFunc(p.explanations, func(e explanation) bool { return strings.Contains(e.text, paragraph) })
		if at < 0 || len(strings.Fields(paragraph)) < linkedWordsMin {
			own = append(own, paragraph)
			continue
		}
		links = append(links, headingLink(p.explanations[at].command, p.explanations[at].command))
	}
	if text := strings.Join(own, "\n\n"); text != "" {
		p.explanations = append(p.explanations, explanation{command, text})
		fmt.Fprintf(p.out, "\n```text\n%s\n```\n", text)
	}
	if len(links) > 0 {
		fmt.Fprintf(p.out, "\nSee %s for the details.\n", strings.Join(slices.Compact(links), " and "))
	}
}

// writeExamples skips a command with subcommands, which have examples of their own.
func (p *commandsPage) writeExamples(c *cobra.Command) {
	isNeeded := slices.ContainsFunc(strings.Split(c.Example, "\n"), func(line string) bool {
		arguments := strings.TrimPrefix(strings.TrimSpace(line), c.CommandPath())
		return arguments != "" && (!p.isForManual || !plainArguments.MatchString(arguments))
	})
	if isNeeded && !c.HasSubCommands() {
		fmt.Fprintf(p.out, "\n```bash%s\n```\n", strings.ReplaceAll("\n"+c.Example, "\n  ", "\n"))
	}
}

// isPartOf reports whether a command with these rows has every flag of the table. In a large table
// one of them may have another meaning, which the command's own row then gives.
func (t flagTable) isPartOf(rows []string) bool {
	differing := slices.DeleteFunc(slices.Clone(t.rows), func(row string) bool { return slices.Contains(rows, row) })
	if len(differing) != 1 || len(t.rows) < largeRowsMin {
		return len(differing) == 0
	}
	flag, _, _ := strings.Cut(differing[0], " | ")
	return slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, flag) })
}

// writeFlags links to each earlier table of which the command has every flag, and lists the rest.
// tests/compare follows these links.
func (p *commandsPage) writeFlags(c *cobra.Command) {
	rows := flagRows(c)
	var links []string
	for _, table := range p.tables {
		if table.isPartOf(rows) {
			links = append(links, headingLink(table.label, table.heading))
			rows = slices.DeleteFunc(rows, func(row string) bool { return slices.Contains(table.rows, row) })
		}
	}
	if len(links) > 0 {
		fmt.Fprintf(p.out, "\nShared flags: %s.\n", strings.Join(links, ", "))
	}
	if len(rows) > 0 {
		fmt.Fprint(p.out, flagsHeader, strings.Join(rows, ""))
	}
	if len(rows) >= linkedRowsMin {
		p.tables = append(p.tables, flagTable{"those of " + c.CommandPath(), c.CommandPath(), rows})
	}
}

// flagRows returns a table row for each line of the flags in a command's help.
func flagRows(c *cobra.Command) (rows []string) {
	for line := range strings.Lines(switches.Plain(c.LocalFlags()).FlagUsages()) {
		name, usage, _ := strings.Cut(strings.TrimSpace(line), "   ")
		name = strings.ReplaceAll(name, "|", `\|`)
		rows = append(rows, fmt.Sprintf("| `%s` | %s |\n", name, markdownText.Replace(strings.TrimSpace(usage))))
	}
	return rows
}
