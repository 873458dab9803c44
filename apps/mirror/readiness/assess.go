package readiness

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Weight is what a gap does to commands. Each includes the effects of the lower ones.
type Weight int

// The weights.
const (
	// Shown is for what is not known. It fails nothing.
	Shown Weight = iota
	// FailsChecks fails verify and the dry runs. The gap can still be closed after a promotion.
	FailsChecks
	// RefusesPromotion is for what a promotion would leave behind for good.
	RefusesPromotion
	// FailsFailover is for what a failover has to skip. It opens all the rest.
	FailsFailover
)

// Gap is something that the source's clients would miss.
type Gap struct {
	protocol.MirrorGap
	Weight Weight
	// isGuess: the topic need not exist, so no pattern stands for it.
	isGuess bool
	// afterwards replaces a problem whose remedy needs a mirror that still copies the topic.
	afterwards string
}

// Gaps are ordered by weight, the heaviest first.
type Gaps []Gap

// Assess returns what the standby lacks, apart from its lag.
func Assess(f Facts) (all Gaps) {
	for _, t := range f.Topics {
		all.addTopic(t, f.HasSchemas)
	}
	for _, g := range f.Groups {
		all.add(FailsFailover, protocol.GapGroup, g.Name, "The group "+g.Name+" is incomplete: ", g.Missing...)
		all.add(FailsChecks, protocol.GapGroup, g.Name, "The group "+g.Name+" differs: ", g.Differs...)
	}
	for _, g := range slices.Concat(f.Cuts, f.Rights) {
		weight := FailsChecks
		if g.Kind == protocol.GapUnknown {
			weight = Shown
		}
		all = append(all, Gap{MirrorGap: g, Weight: weight})
	}
	all.add(FailsChecks, protocol.GapMirror, "", "The mirror reports that ", f.Failures...)
	if f.CopiesSchemas && !f.HasRegistry { // a separate registry can serve the topic too
		all.add(Shown, protocol.GapUnknown, "", "Not checked: ",
			"whether a registry serves the copied schemas, since this cluster has no registry.listener")
	}
	all.add(Shown, protocol.GapUnknown, "", "Not checked: ", f.Unchecked...)
	slices.SortStableFunc(all, func(a, b Gap) int { return cmp.Compare(b.Weight, a.Weight) })
	return all
}

func (all *Gaps) addTopic(t Topic, hasSchemas bool) {
	add := func(w Weight, predicate string, causes ...string) {
		if cmp.Or(causes...) != "" {
			all.add(w, protocol.GapTopic, t.Name, "The topic "+t.Name+" "+predicate+": ", causes...)
		}
	}
	afterwards := func(predicate, cause string) {
		cause, _, _ = strings.Cut(cause, ". ") // the remedy follows
		(*all)[len(*all)-1].afterwards = "The topic " + t.Name + " " + predicate + ": " + cause + "."
	}
	const grant = "grant Read and DescribeConfigs on it at the source, or add it to the mirror's --exclude-topics"
	add(FailsFailover, "cannot become writable", t.Refusal)
	switch {
	case t.Conflict != "":
		add(FailsFailover, "has no copy", t.Conflict)
		afterwards("has no copy", t.Conflict)
	case t.Stopped != "":
		add(RefusesPromotion, "is stopped", t.Stopped)
		afterwards("lacks the source's later records", t.Stopped)
	case t.IsDeleted:
	case t.IsHidden && !t.HasCopy:
		add(RefusesPromotion, "is named by an ACL or a filter, but hidden from the mirror's user", grant)
		(*all)[len(*all)-1].isGuess = true
	case t.IsHidden:
		add(RefusesPromotion, "has become hidden from the mirror's user", grant)
	case t.IsUnreadable:
		add(FailsChecks, "cannot be read by the mirror's user", grant)
	default:
		add(FailsChecks, "is not set up as at the source", t.Settings...)
		add(FailsChecks, "can repeat or miss messages once it is writable, "+
			"since it takes them from streams that were stopped or recreated", strings.Join(t.StaleOrigins, ", "))
		if t.Validates && !hasSchemas {
			add(FailsChecks, "validates its records, and this cluster has no schemas",
				"mirror the topic _schemas, or run `troupe schema copy`")
		}
	}
}

// add adds a gap for each cause that is not empty.
func (all *Gaps) add(w Weight, kind, name, lead string, causes ...string) {
	for _, cause := range causes {
		if cause != "" {
			problem := lead + strings.TrimSuffix(cause, ".") + "."
			*all = append(*all, Gap{MirrorGap: protocol.MirrorGap{Kind: kind, Name: name, Problem: problem}, Weight: w})
		}
	}
}

// AfterFailover returns the gaps without the remedies that would now delete a topic in use.
func (all Gaps) AfterFailover() Gaps {
	all = slices.Clone(all)
	for i, g := range all {
		all[i].Problem = cmp.Or(g.afterwards, g.Problem)
	}
	return all
}

// From returns the gaps of a weight or more.
func (all Gaps) From(w Weight) Gaps {
	return slices.DeleteFunc(slices.Clone(all), func(g Gap) bool { return g.Weight < w })
}

// Of returns the gaps for a command that names topics or groups.
func (all Gaps) Of(isNamed func(kind, name string) bool) Gaps {
	return slices.DeleteFunc(slices.Clone(all), func(g Gap) bool {
		return g.Weight > Shown && (g.isGuess || !isNamed(g.Kind, g.Name))
	})
}

// gapsMax limits the gaps of a report.
const gapsMax = 1000

// Report returns the heaviest gaps as clients get them.
func (all Gaps) Report() (report []protocol.MirrorGap) {
	for _, g := range all[:min(len(all), gapsMax)] {
		report = append(report, g.MirrorGap)
	}
	return report
}

// Sentences returns those of the report.
func (all Gaps) Sentences() (sentences []string) {
	for _, g := range all.Report() {
		sentences = append(sentences, g.Problem)
	}
	return sentences
}
