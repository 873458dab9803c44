package capture

import (
	"fmt"
	"iter"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// table is a definition with the decoders for the rows of a table map or of a query.
type table struct {
	*core.Table
	name       schema.Name
	definition *schema.Table
	// logged is nil for a query.
	logged     *replication.TableMapEvent
	hasSignals bool

	fullName string
	// boxedDatabase and boxedName are strings for the field "source".
	boxedDatabase, boxedName any
}

func (s *definitions) newTable(definition *schema.Table, logged *replication.TableMapEvent) (*table, error) {
	protected, err := s.protect(definition)
	if err != nil {
		return nil, err
	}
	described, err := s.options.describeTable(s.withKey(protected), logged, s.sourceSchema)
	if err != nil {
		return nil, err
	}
	if described.Key == nil && s.hasStrictKeys && s.options.Text("key.partitioning") != "bytes" {
		described.Partition = new(int32) // events without a key keep their order only in one partition
	}
	if !slices.Equal(s.withKey(definition).Key, definition.IdentifyingKey()) && s.options.CustomKey(described) == nil {
		described.HasNullableKey = true
	}
	s.status.found.Report(s.task, described)
	name := definition.Name
	return &table{Table: described, name: name, definition: definition, logged: logged, fullName: name.String(),
		hasSignals:    s.options.IsSignalTable(name.Database, name.Table),
		boxedDatabase: name.Database, boxedName: name.Table}, nil
}

// withKey returns a definition with the key that applies unless message.key.columns has another.
func (s *definitions) withKey(t *schema.Table) *schema.Table {
	keyed := *t
	if s.hasStrictKeys || s.options.syncsTables {
		keyed.Key = t.IdentifyingKey()
	}
	return &keyed
}

// keyNames returns the columns in the keys of a table's events.
func (s *definitions) keyNames(t *schema.Table) (names []string) {
	bare := &core.Table{Schema: t.Name.Database, Name: t.Name.Table}
	for _, c := range t.Columns {
		bare.Columns = append(bare.Columns, &core.Column{Name: c.Name})
	}
	for _, i := range s.options.CustomKey(bare) {
		names = append(names, t.Columns[i].Name)
	}
	if names == nil {
		return s.withKey(t).Key
	}
	return names
}

// allowsColumn applies lists to the result of [namesOf].
func allowsColumn(lists core.Filter, names []string) bool {
	return lists.Allows(names[0]) && !slices.ContainsFunc(names, lists.Exclude.Match)
}

// describeTable chooses a table's fields, masks and schemas.
func (o *options) describeTable(definition *schema.Table, logged *replication.TableMapEvent, source *connect.Schema,
) (*core.Table, error) {
	if definition.IsVersioned {
		return nil, fmt.Errorf("the table %s has system versioning, which is not supported: leave it out",
			definition.Name)
	}
	t, err := o.values.Describe(definition, logged)
	if err != nil {
		return nil, err
	}
	t.Source = source
	for i, c := range t.Columns {
		names := namesOf(definition, &definition.Columns[i])
		if !c.Codec.IsOmitted && allowsColumn(o.Columns, names) {
			t.Fields = append(t.Fields, i)
		} else if !slices.Contains(t.Key, i) {
			continue
		}
		if err := o.ApplyMask(t, i, names); err != nil {
			return nil, err
		}
	}
	return t, o.Seal(t)
}

// namesOf returns a column's full name, and then its former ones. Masks and exclusions keep secrets
// out of topics, so they outlast a rename.
func namesOf(t *schema.Table, c *schema.Column) (names []string) {
	for table, column := range namePairs(t, c) {
		names = append(names, table+"."+column)
	}
	return names
}

// namePairs yields those names as the table's and the column's part.
func namePairs(t *schema.Table, c *schema.Column) iter.Seq2[string, string] {
	return func(yield func(table, column string) bool) {
		for _, table := range append([]string{t.Name.String()}, t.FormerNames...) {
			for _, column := range append([]string{c.Name}, c.FormerNames...) {
				if !yield(table, column) {
					return
				}
			}
		}
	}
}

// withFormerNames returns a definition that also has the former names of one that it replaces.
func withFormerNames(t, earlier *schema.Table) *schema.Table {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	named := *t
	named.FormerNames = union(t.FormerNames, earlier.FormerNames)
	named.UsedNames = union(t.UsedNames, earlier.UsedNames)
	named.Columns = slices.Clone(t.Columns)
	for i, c := range t.Columns {
		for _, name := range append([]string{c.Name}, c.FormerNames...) {
			if at := earlier.Position(name); at >= 0 {
				named.Columns[i].FormerNames = union(named.Columns[i].FormerNames, earlier.Columns[at].FormerNames)
			}
		}
	}
	return &named
}
