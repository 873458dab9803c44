package capture

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// attribute is a column as a [layout] hashes it. Dropped columns keep their place, so a place is
// one column.
type attribute struct {
	// Name is empty for a column that is dropped or generated.
	Name string
	// Generated is the name of a generated column, which PostgreSQL 18 can be made to publish.
	Generated string
	// Key is empty outside the key, and else shows whether the column has a default.
	Key string
	// IsPrimary is set in the primary key, and IsIdentity in the replica identity.
	IsPrimary, IsIdentity bool
	// Type is 0 for a column that is dropped.
	Type uint32
	// Modifier has its length, precision or scale.
	Modifier int32
	// Version is the transaction that has altered it last.
	Version string
	// IsFilled is set if ADD COLUMN has given the existing rows a value without a rewrite.
	IsFilled bool
	// labels are those of its enum, by OID.
	labels []label
}

func (l *listed) describeAttributes() (all []attribute) {
	for i, c := range l.Columns {
		number := i + 1
		hasDefault := slices.Contains(l.Defaulted, number)
		a := attribute{Name: c.Name, Type: c.Type, Modifier: c.Modifier, Version: c.Version,
			IsPrimary: l.Primary.has(number), IsIdentity: l.Identity == "f" || l.IdentityIndex.has(number)}
		if c.Generated != "" {
			a.Name = ""
			a.Generated = c.Name
		}
		if l.hasKey() && slices.Contains(l.key().Covered, number) {
			a.Key = strconv.FormatBool(hasDefault)
		}
		a.IsFilled = (!l.storesRows() && hasDefault) || slices.ContainsFunc(l.tree(), func(p *catalogTable) bool {
			return len(p.Filled) > 0 && slices.Contains(p.Filled, columnNamed(p.Columns, c.Name)+1)
		})
		all = append(all, a)
	}
	return all
}

// A column has two hashes in a layout, of its name and of its type.
const hashBytes, columnBytes = 3, 2 * hashBytes

// keyIndex identifies what keeps a table's key unique.
type keyIndex struct {
	// OID is that of the constraint, or of an index without one. REINDEX keeps a constraint's.
	OID uint32 `json:"oid"`
	// File is the index's, or 0 if it is partitioned. ALTER COLUMN TYPE without a rewrite keeps it.
	File uint32 `json:"file"`
}

// replaces reports whether the key has been dropped since an old one. Rows may have shared a key
// meanwhile, and the delete of one of them has then removed the other from copies.
func (k keyIndex) replaces(old keyIndex) bool {
	return old.OID != 0 && k.OID != 0 && k.OID != old.OID && (k.File != old.File || k.File == 0)
}

// layout is what the offset keeps of a table's columns, to notice an ALTER TABLE that changes rows
// without events. It has hashes, since every offset has one for each table.
type layout struct {
	// Columns has the hashes for each attribute. A dropped column keeps its last ones. One that the
	// lists leave out loses that of its type, so that its return is noticed.
	Columns []byte `json:"columns"`
	// Renamed has the hashes of the names that columns had before renames.
	Renamed [][]byte `json:"renamed,omitempty"`
	// Versions and Files are hashes too. Both change if ALTER COLUMN TYPE rewrites the rows, while
	// TRUNCATE changes only the files.
	Versions uint32 `json:"versions"`
	Files    uint32 `json:"files"`
	// Key is the latest one that the table has had.
	Key keyIndex `json:"key,omitzero"`
	// KeySchema is a hash of what the schema of that key depends on.
	KeySchema uint32 `json:"key_schema,omitempty"`
	// KeyForm is a hash of what its values depend on.
	KeyForm uint32 `json:"key_form,omitempty"`
	// KeyVersions is a hash of the versions of the key's columns. It is 0 in older offsets.
	KeyVersions uint32 `json:"key_versions,omitempty"`
	// Excluded has the columns that column.exclude.list or a mask has matched.
	Excluded exclusions `json:"excluded,omitempty"`
	// Unlogged has the OIDs of its unlogged partitions.
	Unlogged []uint32 `json:"unlogged,omitempty"`
	// Enums describes those of its columns, by type.
	Enums map[uint32]enumLayout `json:"enums,omitempty"`
	// IsAltered is set until a snapshot takes the table on, and IsReading from then until its last
	// row. The stream has all its changes meanwhile, so an interruption loses no delete.
	IsAltered bool `json:"altered,omitempty"`
	IsReading bool `json:"reading,omitempty"`
	// IsPartial is set with either if no reading into its topic has ended, so copies lack rows.
	IsPartial bool `json:"partial,omitempty"`
	// NeedsTruncate is set with IsAltered if copies may have rows that are gone. It becomes
	// BeginsWithTruncate when a snapshot takes the table on, which lasts until that event.
	NeedsTruncate      bool `json:"needs_truncate,omitempty"`
	BeginsWithTruncate bool `json:"truncate,omitempty"`
	// HasGenerated is set if Columns covers generated columns. It is false in older offsets.
	HasGenerated bool `json:"generated,omitempty"`
}

func checksum(values ...any) uint32 { return crc32.ChecksumIEEE(fmt.Append(nil, values...)) }

func (a attribute) hashes() []byte {
	name, kind := checksum(a.Name+a.Generated), checksum(a.Type)
	return []byte{byte(name), byte(name >> 8), byte(name >> 16), byte(kind), byte(kind >> 8), byte(kind >> 16)}
}

// isSent reports whether events have the column at a place.
func (o *options) isSent(t *listed, excluded exclusions, i int) bool {
	e, isProtected := excluded[i+1]
	isExcluded := isProtected && o.leavesOut(e)
	name := t.attributes[i].Name
	if t.hasGenerated {
		name += t.attributes[i].Generated
	}
	return name != "" && !isExcluded && o.AllowsColumn(t.names, name) && (!t.hasColumnList ||
		slices.Contains(t.columns, name))
}

// nextLayout returns a table's layout after an old one.
func (o *options) nextLayout(old layout, t *listed) layout {
	next := old
	next.Columns = nil
	next.HasGenerated = true
	next.Files = checksum(t.File, t.files)
	next.Versions = versionsOf(t.attributes)
	next.Excluded = o.nextExclusions(old.Excluded, t.names, t.catalogTable)
	next.KeySchema = cmp.Or(keySchemaOf(t.attributes), old.KeySchema)
	next.KeyForm = cmp.Or(o.keyForm(t), old.KeyForm)
	isOutsideKey := func(a attribute) bool { return a.Key == "" }
	next.KeyVersions = versionsOf(slices.DeleteFunc(slices.Clone(t.attributes), isOutsideKey))
	next.Unlogged = t.unloggedParts()
	next.Enums = enumLayouts(t.attributes)
	next.Key = cmp.Or(t.keyIndex(), old.Key)
	for i, a := range t.attributes {
		switch {
		case o.isSent(t, next.Excluded, i):
			next.Columns = append(next.Columns, a.hashes()...)
		case (i+1)*columnBytes <= len(old.Columns):
			next.Columns = append(next.Columns, old.Columns[i*columnBytes:][:columnBytes]...)
			if a.Name+a.Generated != "" {
				clear(next.Columns[i*columnBytes+hashBytes:])
			}
		default:
			next.Columns = append(next.Columns, make([]byte, columnBytes)...)
		}
	}
	for i := 0; i+columnBytes <= min(len(old.Columns), len(next.Columns)); i += columnBytes {
		name := old.Columns[i : i+hashBytes]
		if !bytes.HasPrefix(next.Columns[i:], name) && !hasName(next.Renamed, name) {
			next.Renamed = append(slices.Clip(next.Renamed), name)
		}
	}
	return next
}

func hasName(columns [][]byte, name []byte) bool {
	return slices.ContainsFunc(columns, func(hashes []byte) bool { return bytes.HasPrefix(hashes, name) })
}

func versionsOf(attributes []attribute) uint32 {
	var versions []string
	for _, a := range attributes {
		versions = append(versions, a.Version)
	}
	return checksum(versions)
}

// changesSince returns what has happened to a table since an old layout. The status names the last
// harmful change, so the columns come last.
func (o *options) changesSince(old layout, t *listed, excluded exclusions) (changes []core.Change) {
	isRewritten := checksum(t.File, t.files) != old.Files
	before := slices.Collect(slices.Chunk(old.Columns, columnBytes))
	switch {
	case isRewritten && versionsOf(t.attributes[:min(len(before), len(t.attributes))]) != old.Versions:
		changes = append(changes, core.ValuesChanged.Because("a column was rewritten"))
	case t.keyIndex().replaces(old.Key):
		changes = append(changes, core.ValuesChanged.Because("the key was dropped and added again"))
	case t.hasLogged(old.Unlogged):
		changes = append(changes, core.ValuesChanged.Because("an unlogged partition was made logged"))
	}
	for i, a := range t.attributes {
		switch {
		case !o.isSent(t, excluded, i), a.Generated != "" && i < len(before) && !old.HasGenerated:
		case a.Generated != "" && i >= len(before):
			changes = append(changes, core.ColumnFilled.OfColumn(a.Generated))
		case i < len(before):
			changes = append(changes, a.changeSince(before[i], old.Enums[a.Type]))
		default:
			used := slices.Concat(before, old.Renamed)
			changes = append(changes, a.addition(used, t.attributes[len(before):i], isRewritten))
		}
	}
	return changes
}

// changeSince compares a column with its old hashes and labels.
func (a attribute) changeSince(old []byte, labels enumLayout) core.Change {
	a.Name += a.Generated
	a.Generated = ""
	switch now := a.hashes(); {
	case bytes.Equal(old[hashBytes:], make([]byte, hashBytes)) && !bytes.Equal(now, old):
		return core.ColumnAllowed.OfColumn(a.Name)
	case !bytes.HasPrefix(old, now[:hashBytes]):
		return core.ColumnRenamed.OfColumn(a.Name)
	case !bytes.Equal(now, old):
		return core.ValuesChanged.Because(a.Name + " has another type")
	case labels.isRenamed(a.labels):
		return core.ValuesChanged.Because(a.Name + " has a renamed label")
	}
	return core.ColumnKept.OfColumn(a.Name)
}

// addition describes a new column. old has the hashes of all earlier names, and between has the
// other new columns before it.
func (a attribute) addition(old [][]byte, between []attribute, isRewritten bool) core.Change {
	switch {
	case hasName(old, a.hashes()[:hashBytes]):
		return core.ColumnReplaced.OfColumn(a.Name)
	case slices.ContainsFunc(between, func(other attribute) bool { return other.Type == 0 }):
		return core.ColumnReplaced.Because(a.Name + " may have been added, dropped and added again")
	case isRewritten:
		return core.ColumnFilled.OfColumn(a.Name)
	case a.IsFilled:
		return core.DefaultAdded.OfColumn(a.Name)
	}
	return core.ColumnAdded.OfColumn(a.Name)
}

// compareLayouts brings the position's layouts up to the latest listing. A table without one, as in
// an older offset, counts as unchanged.
func (s *tableState) compareLayouts() {
	l := s.listing.Load()
	if l == s.compared {
		return
	}
	s.compared = l
	all, changes := map[uint32]layout{}, map[*listed][]core.Change{}
	for oid, old := range s.at.Layouts {
		if s.hasRows(oid) || l.all[oid] != nil && len(old.Excluded) > 0 {
			all[oid] = old
		}
	}
	for oid, t := range l.captured {
		old, isKnown := s.at.Layouts[oid]
		all[oid] = s.options.nextLayout(old, t)
		if isKnown {
			changes[t] = slices.Concat(s.options.changesSince(old, t, all[oid].Excluded), keyChanges(old, all[oid], t))
		}
	}
	s.at.Layouts = all
	for t, list := range changes {
		s.judge(t, list...)
	}
	s.reportRenamedExclusions(l)
}

// judge has a migrated table read again, or stops the task. A table that is unread needs neither.
func (s *tableState) judge(t *listed, changes ...core.Change) {
	m := core.Migration{Table: t.String(), HasKey: t.hasKey(), Changes: changes}
	isKept := func(c core.Change) bool { return c.Kind == core.ColumnKept }
	if !s.hasRows(t.OID) || len(slices.DeleteFunc(slices.Clone(changes), isKept)) == 0 {
		return
	}
	m.IsCompacted = m.NeedsTopic() && s.hasCompactedTopic(t)
	v := s.options.Judge(m)
	s.stop(v.Stop)
	s.at.Notes.Warn(s.task, v.Notes...)
	if l := s.at.Layouts[t.OID]; v.ReadsAgain {
		l.IsAltered = true
		l.NeedsTruncate = l.NeedsTruncate || v.Truncates
		s.setLayout(t.OID, l)
	}
}

// restartAltered makes a snapshot read the altered tables from their beginning. Each table that it
// begins gets the layout of its listing, so that a later change is noticed.
func (s *tableState) restartAltered(l *listing) {
	s.compareLayouts()
	s.at.Layouts = maps.Clone(s.at.Layouts)
	for oid, t := range l.captured {
		old, hasRows := s.at.Layouts[oid], s.hasRows(oid)
		if hasRows && !old.IsAltered {
			continue
		}
		_, isRead := s.read[oid]
		// A table's own query may never read a row that changes.
		hasRows = hasRows || s.options.Overrides[t.String()] != ""
		isPartial := hasRows && (!isRead || old.IsPartial)
		kept := layout{Columns: old.Columns, Key: old.Key, Excluded: old.Excluded, IsReading: hasRows, IsPartial: isPartial}
		kept.Renamed = old.Renamed
		kept.BeginsWithTruncate = old.BeginsWithTruncate || old.NeedsTruncate
		s.at.Layouts[oid] = s.options.nextLayout(kept, t)
		if hasRows {
			s.setRead(oid, t.membership)
		}
		if s.at.ReadUpTo != nil && s.at.ReadUpTo.Table == oid {
			s.at.ReadUpTo = nil
		}
	}
	s.compared = nil
}

// endReading notes that a snapshot has read the last row of a table.
func (s *tableState) endReading(oid uint32) {
	if l := s.at.Layouts[oid]; l.IsReading {
		l.IsReading = false
		l.IsPartial = false
		s.setLayout(oid, l)
	}
}

func (s *tableState) setLayout(oid uint32, l layout) {
	all := map[uint32]layout{}
	maps.Copy(all, s.at.Layouts)
	all[oid] = l
	s.at.Layouts = all
}
