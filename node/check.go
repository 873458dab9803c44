package node

import (
	"fmt"
	"os"
	"slices"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/provider"
	"github.com/troupe-broker/troupe/internal/format/units"
)

// Status is the effect of a line of a configuration file.
type Status string

// The statuses.
const (
	Used    Status = "used"
	Idle    Status = "idle"    // accepted and shown, but without effect in this version
	Ignored Status = "ignored" // it is not Troupe's, is overridden, or applies to nothing
	Wrong   Status = "wrong"   // the broker does not start with it
)

// Finding is the status of one setting in a file.
type Finding struct {
	Line    int    `json:"line"` // 0 if it is about no single line
	Setting string `json:"setting"`
	Status  Status `json:"status"`
	Note    string `json:"note,omitempty"`
}

// CheckFile reads a configuration file as a broker does when it starts, and returns the status of
// each line. It fails only if the file cannot be read at all.
func CheckFile(path string) ([]Finding, error) {
	all, err := readFile(path)
	if err != nil {
		return nil, err
	}
	respellListeners(all)
	findings := make([]Finding, len(all))
	last := map[string]int{} // the last line of each setting
	references := newReferences(givenBy(all))
	for i, a := range all {
		if before, twice := last[a.name]; twice {
			findings[before].Status = Ignored
			findings[before].Note = fmt.Sprintf("line %d sets it again", a.line)
		}
		last[a.name] = i
		findings[i] = a.finding(references)
	}
	given := map[string]string{}
	for name, i := range last {
		if findings[i].Status != Wrong && !all[i].ofPlugin() {
			given[name] = all[i].value
		}
	}
	return checkCombined(findings, given, last), nil
}

// finding checks a setting on its own.
func (a assignment) finding(r *references) Finding {
	f := Finding{Line: a.line, Setting: a.name, Status: Used}
	if a.ofPlugin() {
		f.Setting = a.shownName()
		f.Status = Ignored
		f.Note = "neither Troupe nor Kafka knows it"
		return f
	}
	var e checkedValue
	value, err := r.resolve(a.name, a.value)
	if err == nil {
		e, err = checkValue(a.name, units.Convert(a.name, value))
	}
	switch {
	case err != nil:
		f.Note = setting.HideSecrets(r.hide(err.Error()), a.value)
		f.Status = Wrong
	case provider.Declares(a.name):
	case e.unmet != "":
		f.Status = Ignored
		f.Note = e.unmet
	case e.foreign:
		f.Status = Ignored
		f.Note = "it means something to Kafka only"
	case e.absent:
		f.Status = Ignored
		f.Note = "it is empty"
	case e.setting.NoEffect:
		f.Status = Idle
		f.Note = e.setting.Doc
	}
	return f
}

// checkCombined adds what is wrong with settings that are each valid on their own.
//
// It builds the configuration again and again, each time without the setting that was refused. A
// refusal that mentions a setting which is already left out is only a consequence of that.
func checkCombined(findings []Finding, given map[string]string, at map[string]int) []Finding {
	for len(given) > 0 {
		c, err := newConfig(given, os.Environ())
		if err == nil {
			markUnused(findings, c.unused, at)
			break
		}
		name := firstNamed(err.Error(), given)
		if name == "" {
			return append(findings, Finding{Status: Wrong, Note: err.Error()})
		}
		delete(given, name)
		if !isConsequence(err, findings) {
			f := &findings[at[name]]
			f.Note = err.Error()
			f.Status = Wrong
		}
	}
	return findings
}

// markUnused marks the settings that apply to nothing, unless that may follow from a wrong line.
func markUnused(findings []Finding, unused map[string]string, at map[string]int) {
	if slices.ContainsFunc(findings, func(f Finding) bool { return f.Status == Wrong }) {
		return
	}
	for name, why := range unused {
		findings[at[name]].Status = Ignored
		findings[at[name]].Note = why
	}
}

// isConsequence reports whether an error mentions a setting that is already found to be wrong.
func isConsequence(err error, findings []Finding) bool {
	wrong := map[string]bool{}
	for _, f := range findings {
		if f.Status == Wrong {
			wrong[f.Setting] = true
		}
	}
	return firstNamed(err.Error(), wrong) != ""
}
