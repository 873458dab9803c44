package catalog

import (
	"cmp"
	"fmt"
	"iter"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// referrer records that a version refers to another, which need not exist yet.
type referrer struct {
	subject string
	number  int32
	by      *Version
}

func (a *referrer) less(b *referrer) bool {
	return cmp.Or(strings.Compare(a.subject, b.subject), cmp.Compare(a.number, b.number), compareSubjects(a.by, b.by)) < 0
}

func referrersOf(v *Version) (all []*referrer) {
	for _, r := range v.References {
		all = append(all, &referrer{Qualify(Context(v.Subject), r.Subject), r.Version, v})
	}
	return all
}

// Referrers yields the versions that refer to one directly.
func (c *Catalog) Referrers(to *Version) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		c.referrers.Ascend(&referrer{to.Subject, to.Number, &Version{}}, func(r *referrer) bool {
			return r.subject == to.Subject && r.number == to.Number && yield(r.by)
		})
	}
}

// Source returns what a parser needs for a stored version.
func (c *Catalog) Source(v *Version) (format.Source, error) {
	imports, err := c.Imports(Context(v.Subject), v.References)
	return format.Source{Type: v.Type, Text: v.Text, Imports: imports, Stored: true}, err
}

// Imports returns the texts of references in a context, and of those that they have in turn. If two
// have the same name, a direct reference wins, and otherwise the first.
func (c *Catalog) Imports(context string, references []Reference) ([]format.Import, error) {
	if len(references) == 0 {
		return nil, nil
	}
	w := importWalk{catalog: c, direct: map[string]Reference{}, seen: map[string]bool{}}
	for _, r := range references {
		r.Subject = Qualify(context, r.Subject)
		w.direct[r.Name] = r
	}
	err := w.visit(context, references)
	return w.imports, err
}

type importWalk struct {
	catalog *Catalog
	direct  map[string]Reference // with qualified subjects
	seen    map[string]bool
	imports []format.Import
}

func (w *importWalk) visit(context string, references []Reference) error {
	for _, r := range references {
		if w.seen[r.Name] {
			continue
		}
		w.seen[r.Name] = true
		if len(w.seen) > format.ImportsMax {
			return fmt.Errorf("the schema has more than %d direct and indirect references", format.ImportsMax)
		}
		r.Subject = Qualify(context, r.Subject)
		r = cmp.Or(w.direct[r.Name], r)
		v := w.catalog.Version(r.Subject, r.Version)
		if v == nil {
			return fmt.Errorf("the reference %q is to version %d of the subject %q, which does not exist", r.Name, r.Version, r.Subject)
		}
		if err := w.visit(Context(v.Subject), v.References); err != nil {
			return err
		}
		w.imports = append(w.imports, format.Import{Name: r.Name, Text: v.Text})
	}
	return nil
}
