package schemas

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// diffPage compares two versions. Without numbers, these are the latest and the one before it.
func diffPage(r registry) (*web.Page, error) {
	next, err := r.addressed("to")
	if err != nil {
		return nil, err
	}
	numbers, err := r.numbers(next.Subject)
	if err != nil {
		return nil, err
	}
	old := next
	if r.Value("from") != "" {
		old, err = r.addressed("from")
	} else if i := slices.Index(numbers, next.Number); i+1 < len(numbers) {
		old, err = r.version(next.Subject, numbers[i+1])
	}
	if err != nil {
		return nil, err
	}
	var options []web.Option
	for _, n := range numbers {
		options = append(options, web.Option{Value: strconv.Itoa(n), Label: "version " + strconv.Itoa(n)})
	}
	page := &web.Page{Title: "Changes from " + old.name() + " to " + next.name(), Parents: parents(next.Subject)}
	page.Add(&web.Form{IsQuery: true, Submit: "Compare", Fields: []web.Field{web.Hidden("name", next.Subject),
		{Name: "from", Label: "From", Kind: web.Choice, Options: options, Value: strconv.Itoa(old.Number)},
		{Name: "to", Label: "To", Kind: web.Choice, Options: options, Value: strconv.Itoa(next.Number)}}})
	if before, after, err := r.parseBoth(old, next); err != nil {
		page.Add(web.Problem("Only the texts can be compared", err))
	} else {
		config, _ := r.setting("/config", next.Subject) // without it the policy is strict
		how := format.Comparison{Lenient: config.Policy == "LENIENT", Budget: format.NewBudget(format.CheckSteps)}
		judge := func(level format.Level, meaning string) web.Notice {
			findings, err := format.Check(after, before, old.name(), level, how)
			return verdictNotice(strings.ToLower(string(level)), meaning, findings, err)
		}
		page.Add(web.Row{judge("BACKWARD", "Consumers with "+next.name()+" can read records of "+old.name()+"."),
			judge("FORWARD", "Consumers with "+old.name()+" can read records of "+next.name()+".")}, fieldsTable(r, before, after))
	}
	command := r.command("diff", old.Subject, old.Number)
	command.Args = append(command.Args, argument(next.Subject, next.Number))
	page.Add(newDiff("Text", old, next).block(), web.Commands("Equivalent command", command))
	return page, nil
}

func (r registry) parseBoth(old, next version) (before, after format.Schema, err error) {
	before, err = r.parse(old)
	if err == nil {
		next.Number = max(next.Number, 1) // the registry has accepted a proposal, with any wrong defaults
		after, err = r.parse(next)
	}
	return before, after, err
}

// reasons returns messages about compatibility as lines, within a bound.
func reasons(messages []string) string {
	const shownMax, bytesMax = 20, 1000
	var lines []string
	for _, m := range messages[:min(len(messages), shownMax)] {
		lines = append(lines, text.Escape(text.Clip(m, bytesMax)))
	}
	if len(messages) > shownMax {
		lines = append(lines, "and "+text.Count(len(messages)-shownMax)+" more")
	}
	return strings.Join(lines, "\n")
}

func verdictNotice(direction, meaning string, findings []format.Finding, err error) web.Notice {
	if err != nil {
		return web.Notice{Tone: web.Warning, Title: "Not checked " + direction, Detail: err.Error()}
	}
	var messages []string
	for _, f := range findings {
		messages = append(messages, f.String())
	}
	if !format.Compatible(findings) {
		return web.Notice{Tone: web.Bad, Title: "Not " + direction + " compatible", Detail: reasons(messages)}
	}
	return compatibleNotice(strings.ToUpper(direction[:1])+direction[1:]+" compatible", meaning, messages)
}

func compatibleNotice(title, meaning string, warnings []string) web.Notice {
	n := web.Notice{Tone: web.Good, Title: title, Text: meaning, Detail: reasons(warnings)}
	if len(warnings) > 0 {
		n.Tone = web.Warning
	}
	return n
}

func fieldsTable(r registry, before, after format.Schema) *web.Table {
	type column = web.Column[format.FieldChange]
	tones := map[string]web.Tone{"added": web.Good, "removed": web.Bad, "changed": web.Warning}
	table := web.NewTable(r.Request, "fields", format.ChangedFields(before.Fields(), after.Fields()),
		column{Name: "Field", Cell: func(f format.FieldChange) web.Cell {
			return web.Name(cmp.Or(f.Field, "(the whole)"), "")
		}},
		column{Name: "Change", Searched: true, Cell: func(f format.FieldChange) web.Cell {
			return web.Badge(f.Change, tones[f.Change])
		}},
		column{Name: "Before", Minor: true, Cell: func(f format.FieldChange) web.Cell {
			return web.Text(cmp.Or(f.Old, "–"))
		}},
		column{Name: "After", Minor: true, Cell: func(f format.FieldChange) web.Cell {
			return web.Text(cmp.Or(f.New, "–"))
		}})
	table.Empty = "The fields are the same."
	return table.Titled("Fields")
}
