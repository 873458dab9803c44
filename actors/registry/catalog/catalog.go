// Package catalog is the state of the schema registry: what the records of the topic _schemas say,
// in Confluent's format. It decides nothing.
//
// A Catalog is immutable, so any goroutine may read it. An Editor makes the next one from records.
package catalog

import (
	"bytes"
	"cmp"
	"iter"
	"math"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/internal/sorted"
)

// Version is a schema under a subject.
type Version struct {
	*Schema
	// Subject is in the form that Qualify returns.
	Subject string
	Number  int32
	// ID is unique within the subject's context.
	ID int32
	// Timestamp is that of the version's record, in milliseconds.
	Timestamp int64
	// Deleted is set after a soft deletion.
	Deleted bool
}

type versionTree = sorted.Set[Version]

// Catalog has the subjects, versions and settings at one offset of the topic.
type Catalog struct {
	// These four have the same versions, in the orders that their names say.
	bySubject, byID, byGUID, byText versionTree

	referrers sorted.Set[referrer]
	// configs and modes are by subject, by context as ":.name:", or by "" for the default context.
	configs sorted.Map[*Config]
	modes   sorted.Map[Mode]
	// lastIDs has the highest id that each context ever had.
	lastIDs sorted.Map[int32]
	// unsavedIDs has the contexts whose highest id may be in no record that outlives compaction.
	unsavedIDs sorted.Map[struct{}]
	// gaps has the newest gap in the ids of each context that has one.
	gaps sorted.Map[gap]
	// damages counts the parts of the topic that could not be read.
	damages   int
	spellings spellings
	bytes     int64
	skipped   int64
}

// Empty returns the catalog of a topic without records.
func Empty() *Catalog {
	tree := func(compare func(a, b *Version) int) versionTree {
		return sorted.NewSet(func(a, b *Version) bool { return compare(a, b) < 0 })
	}
	return &Catalog{
		bySubject: tree(compareSubjects), byID: tree(compareIDs), byGUID: tree(compareGUIDs), byText: tree(compareTexts),
		referrers: sorted.NewSet((*referrer).less),
		configs:   sorted.NewMap[*Config](), modes: sorted.NewMap[Mode](), lastIDs: sorted.NewMap[int32](),
		unsavedIDs: sorted.NewMap[struct{}](), gaps: sorted.NewMap[gap](), spellings: newSpellings(),
	}
}

func compareSubjects(a, b *Version) int {
	return cmp.Or(strings.Compare(a.Subject, b.Subject), cmp.Compare(a.Number, b.Number))
}

func compareIDs(a, b *Version) int {
	if a.ID != b.ID {
		return cmp.Compare(a.ID, b.ID)
	}
	return compareContexts(a, b)
}

func compareGUIDs(a, b *Version) int {
	if a.GUID != b.GUID {
		return bytes.Compare(a.GUID[:], b.GUID[:])
	}
	return compareContexts(a, b)
}

func compareTexts(a, b *Version) int {
	if order := strings.Compare(a.Subject, b.Subject); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(a.textHash, b.textHash), cmp.Compare(a.Number, b.Number))
}

func compareContexts(a, b *Version) int {
	return cmp.Or(strings.Compare(Context(a.Subject), Context(b.Subject)), compareSubjects(a, b))
}

// from yields the versions from first on, as long as they belong.
func from(tree versionTree, first *Version, belongs func(*Version) bool) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		tree.Ascend(first, func(v *Version) bool { return belongs(v) && yield(v) })
	}
}

// First returns the first version that counts, or nil. Without counts, all do.
func First(versions iter.Seq[*Version], counts func(*Version) bool) *Version {
	for v := range versions {
		if counts == nil || counts(v) {
			return v
		}
	}
	return nil
}

// IsLive reports whether a version is not soft-deleted.
func IsLive(v *Version) bool { return !v.Deleted }

// Version returns a version of a subject, also a soft-deleted one; nil if there is none.
func (c *Catalog) Version(subject string, number int32) *Version {
	return c.bySubject.Get(&Version{Subject: subject, Number: number})
}

// Versions yields the versions of a subject, the oldest first. Like all sequences of a catalog it
// includes soft-deleted ones.
func (c *Catalog) Versions(subject string) iter.Seq[*Version] {
	return from(c.bySubject, &Version{Subject: subject}, func(v *Version) bool { return v.Subject == subject })
}

// Newest yields the versions of a subject, the newest first.
func (c *Catalog) Newest(subject string) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		c.bySubject.Descend(&Version{Subject: subject, Number: math.MaxInt32}, func(v *Version) bool {
			return v.Subject == subject && yield(v)
		})
	}
}

// Latest returns the newest live version of a subject; nil if there is none.
func (c *Catalog) Latest(subject string) *Version { return First(c.Newest(subject), IsLive) }

// WithPrefix yields the versions of all subjects that begin with a prefix, ordered by subject.
func (c *Catalog) WithPrefix(prefix string) iter.Seq[*Version] {
	return from(c.bySubject, &Version{Subject: prefix}, func(v *Version) bool { return strings.HasPrefix(v.Subject, prefix) })
}

// InScope yields the versions of a subject, or of all subjects of a context.
func (c *Catalog) InScope(scope string) iter.Seq[*Version] {
	if Unqualified(scope) != "" {
		return c.Versions(scope)
	}
	return func(yield func(*Version) bool) {
		for v := range c.WithPrefix(scope) {
			if Context(v.Subject) == scope && !yield(v) {
				return
			}
		}
	}
}

// WithID yields the versions that have an id in a context. All have the same schema.
func (c *Catalog) WithID(context string, id int32) iter.Seq[*Version] {
	return from(c.byID, &Version{Subject: context, ID: id}, func(v *Version) bool { return v.ID == id && Context(v.Subject) == context })
}

// WithIDAnywhere yields the versions that have an id, ordered by context.
func (c *Catalog) WithIDAnywhere(id int32) iter.Seq[*Version] {
	return from(c.byID, &Version{ID: id}, func(v *Version) bool { return v.ID == id })
}

// WithGUID yields the versions that have a GUID, ordered by context.
func (c *Catalog) WithGUID(guid wire.GUID) iter.Seq[*Version] {
	return from(c.byGUID, &Version{Schema: &Schema{GUID: guid}}, func(v *Version) bool { return v.GUID == guid })
}

// WithText yields the versions of a subject that have a stored text, the oldest first.
func (c *Catalog) WithText(subject, text string) iter.Seq[*Version] {
	first := &Version{Subject: subject, Schema: &Schema{textHash: hashText(text)}}
	return func(yield func(*Version) bool) {
		c.byText.Ascend(first, func(v *Version) bool {
			return v.textHash == first.textHash && v.Subject == subject && (v.Text != text || yield(v))
		})
	}
}

// InSubject returns a version of a subject with an id or GUID, also a soft-deleted one; nil if
// there is none.
func (c *Catalog) InSubject(subject string, id wire.SchemaID) *Version {
	if id.IsGUID {
		return First(from(c.byGUID, &Version{Subject: subject, Schema: &Schema{GUID: id.GUID}},
			func(v *Version) bool { return v.GUID == id.GUID && v.Subject == subject }), nil)
	}
	return First(from(c.byID, &Version{Subject: subject, ID: id.ID},
		func(v *Version) bool { return v.ID == id.ID && v.Subject == subject }), nil)
}

// InContext yields the versions of a context that have a GUID.
func (c *Catalog) InContext(context string, guid wire.GUID) iter.Seq[*Version] {
	return from(c.byGUID, &Version{Subject: context, Schema: &Schema{GUID: guid}},
		func(v *Version) bool { return v.GUID == guid && Context(v.Subject) == context })
}

// LastID returns the highest id that a context ever had; 0 for a new one.
func (c *Catalog) LastID(context string) int32 {
	id, _ := c.lastIDs.Get(context)
	return id
}

// Contexts returns the contexts that ever had a schema, and the default context first.
func (c *Catalog) Contexts() []string {
	contexts := []string{""}
	c.lastIDs.Ascend("", func(context string, _ int32) bool {
		if context != "" {
			contexts = append(contexts, context)
		}
		return true
	})
	return contexts
}

// Len returns the number of versions.
func (c *Catalog) Len() int { return c.bySubject.Len() }

// Bytes estimates the memory of the catalog.
func (c *Catalog) Bytes() int64 { return c.bytes }

// Skipped returns the number of records that could not be applied.
func (c *Catalog) Skipped() int64 { return c.skipped }
