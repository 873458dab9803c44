package schema

import "errors"

func (p *parser) changeDatabase(s *Statement, verb string) {
	s.Kind = KindDatabase
	isOptional := p.accept("IF NOT EXISTS", "IF EXISTS")
	if verb != verbAlter || !p.is("DEFAULT", "CHARACTER", "CHAR", "CHARSET", "COLLATE", "ENCRYPTION", "READ") {
		s.Database = p.stored(Name{Database: p.name()}).Database
	}
	charset := ""
	for p.kind != tokenEnd {
		if !p.charsetOption(&charset) {
			p.skip()
		}
	}
	if charset == inherited || (charset == "" && verb != verbAlter) {
		charset = p.serverCharset
	}
	s.dropsDatabase = verb == verbDrop || verb == verbReplace
	s.apply = func(h *History) (changes []Change) {
		if s.dropsDatabase {
			changes = h.dropDatabase(s.Database)
		}
		name := Name{Database: s.Database}
		if verb != verbDrop && charset != "" && (!isOptional || h.Table(name) == nil) {
			h.Put(&Table{Name: name, Charset: charset})
		}
		return changes
	}
}

func (p *parser) createTable(s *Statement) {
	s.Kind = KindTable
	e := &edit{isSequence: p.which("TABLE", "SEQUENCE") == "SEQUENCE"}
	isOptional := p.accept("IF NOT EXISTS")
	name := p.tableName()
	s.Tables = []Name{name}
	var like Name
	switch {
	case e.isSequence:
	case p.accept("LIKE", "( LIKE"):
		like = p.tableName()
	case p.hasQuery():
		s.Kind = KindDML // with row logging, the server writes the columns instead of the query
		p.err = errors.New("a query created it, which was logged as a statement")
	default:
		p.expect("(")
		p.list(itemsMax, func() { p.element(e, false) })
		p.expect(")")
		p.list(itemsMax, func() { p.tableOptions(e) })
	}
	s.apply = func(h *History) []Change {
		if isOptional && h.Table(name) != nil {
			return nil
		}
		return h.create(name, like, e)
	}
}

// hasQuery reports whether the rest of a CREATE TABLE has a query.
func (p *parser) hasQuery() bool {
	for ahead := *p; ahead.kind != tokenEnd; ahead.next() {
		if !ahead.accept(".") && ahead.sees("SELECT", "TABLE", "VALUES ROW", "VALUES (") {
			return true
		}
	}
	return false
}

func (p *parser) dropTables(s *Statement) {
	s.Kind = KindTable
	p.accept("IF EXISTS")
	p.list(listMax, func() { s.Tables = append(s.Tables, p.tableName()) })
	s.apply = func(h *History) (changes []Change) {
		for _, name := range s.Tables {
			changes = append(changes, h.drop(name)...)
		}
		return changes
	}
}

func (p *parser) renameTables(s *Statement) {
	s.Kind = KindTable
	e := &edit{isOptional: p.accept("IF EXISTS")}
	p.list(listMax, func() {
		from := p.tableName()
		p.skipWait()
		p.expect("TO")
		s.Tables = append(s.Tables, from, p.tableName())
	})
	s.apply = func(h *History) []Change { return h.alter(s.Tables, e) }
}

func (p *parser) changeIndex(s *Statement, verb string) {
	s.Kind = KindTable
	index := indexEdit{Index: Index{IsUnique: p.is("UNIQUE")}}
	p.skipTo("INDEX")
	p.next()
	index.isOptional = p.accept("IF NOT EXISTS", "IF EXISTS")
	index.Name = p.name()
	p.skipTo("ON")
	p.next()
	name := p.tableName()
	s.Tables = []Name{name}
	e := &edit{}
	if verb != verbCreate {
		e.droppedIndexes = []string{index.Name}
	}
	if verb != verbDrop {
		index.Columns = p.keyParts()
		e.indexes = []indexEdit{index}
	}
	s.apply = func(h *History) []Change { return h.alter([]Name{name, name}, e) }
}

// element reads a column, an index or a constraint.
func (p *parser) element(e *edit, isOptional bool) {
	var index indexEdit
	if p.accept("CONSTRAINT IF NOT EXISTS", "CONSTRAINT") && !p.is("PRIMARY", "UNIQUE", "FOREIGN", "CHECK") {
		index.Name = p.name()
	}
	switch {
	case len(e.columns)+len(e.indexes) >= itemsMax:
		p.fail()
	case p.sees("FOREIGN", "CHECK", "PERIOD FOR", "PERIOD IF"):
		p.skipItem()
	case p.sees("PRIMARY", "UNIQUE", "INDEX", "KEY", "FULLTEXT", "SPATIAL", "VECTOR INDEX", "VECTOR KEY", "VECTOR ("):
		kind := p.which("PRIMARY", "UNIQUE", "FULLTEXT", "SPATIAL", "VECTOR")
		p.accept("INDEX", "KEY")
		index.isOptional = p.accept("IF NOT EXISTS")
		if !p.is("(", "USING") {
			index.Name = p.name()
		}
		if kind == primary {
			index.Name = primary
		}
		index.IsUnique = kind == primary || kind == "UNIQUE"
		index.Columns = p.keyParts()
		e.indexes = append(e.indexes, index)
		p.skipItem()
	default:
		p.column(e, columnEdit{isOptional: isOptional})
	}
}

func (p *parser) keyParts() (columns []string) {
	p.skipTo("(")
	p.expect("(")
	p.list(64, func() {
		name := ""
		if !p.is("(") {
			name = p.name()
		}
		columns = append(columns, name)
		p.skipItem()
	})
	p.expect(")")
	return columns
}

// tableOptions reads up to the next comma.
func (p *parser) tableOptions(e *edit) {
	for !p.isAtItemEnd() {
		switch {
		case p.accept("DEFAULT", "START TRANSACTION", "REMOVE PARTITIONING"), p.charsetOption(&e.charset):
		case p.accept("COMMENT =", "COMMENT"):
			e.comment = new(p.name())
		case p.accept("WITH SYSTEM VERSIONING"):
			e.isVersioned = new(true)
		case p.accept("SEQUENCE =", "SEQUENCE"):
			e.isSequence = p.next().text == "1"
		case p.is("PARTITION"):
			p.skipRest()
		case p.accept("ENGINE =", "ENGINE"):
			e.engine = p.name()
		case p.accept("AUTO_INCREMENT", "ROW_FORMAT", "ALGORITHM", "LOCK", "AVG_ROW_LENGTH", "CHECKSUM",
			"COMPRESSION", "CONNECTION", "DATA DIRECTORY", "INDEX DIRECTORY", "DELAY_KEY_WRITE", "ENCRYPTION",
			"INSERT_METHOD", "KEY_BLOCK_SIZE", "MAX_ROWS", "MIN_ROWS", "PACK_KEYS", "STATS_AUTO_RECALC",
			"STATS_PERSISTENT", "STATS_SAMPLE_PAGES", "TABLESPACE", "STORAGE", "UNION", "AUTOEXTEND_SIZE"):
			p.skipValue()
		default:
			p.skipAssignment()
		}
	}
}

func (p *parser) alterTable(s *Statement) {
	s.Kind = KindTable
	e := &edit{isOptional: p.accept("IF EXISTS")}
	s.Tables = []Name{p.tableName()}
	from, to := s.Tables[0], s.Tables[0]
	p.skipWait()
	p.list(itemsMax, func() {
		if !p.alterPartitions(s) && !p.alterClause(e) && p.accept("RENAME") {
			p.accept("TO", "AS", "=")
			to = p.tableName()
			s.Tables = append(s.Tables, to)
		}
		p.tableOptions(e)
	})
	if p.kind != tokenEnd {
		p.fail()
	}
	s.defined = e.columns
	s.patches = e.patches
	s.engine = e.engine
	if s.apply == nil {
		s.apply = func(h *History) []Change { return h.alter([]Name{from, to}, e) }
	}
}

// alterPartitions reads a clause about the storage of rows, which ends the statement.
func (p *parser) alterPartitions(s *Statement) bool {
	const moved = "a partition or tablespace was replaced or removed"
	switch {
	case p.sees("EXCHANGE PARTITION", "CONVERT PARTITION", "CONVERT TABLE"):
		clause := *p
		p.skipTo("TABLE")
		p.next()
		other := p.tableName()
		s.Tables = append(s.Tables, other)
		s.MovedRows = moved
		s.Filled = s.Tables
		if clause.sees("CONVERT PARTITION") {
			s.Filled = []Name{other}
			s.apply = func(h *History) []Change { return h.create(other, s.Tables[0], &edit{}) }
		} else if clause.sees("CONVERT TABLE") {
			s.apply = func(h *History) []Change { return h.drop(other) }
		}
	case p.accept("DROP PARTITION", "TRUNCATE", "DISCARD"):
		s.MovedRows = moved
	case p.is("REORGANIZE") && p.seesLater("VALUES IN"):
		s.MovedRows = "only if its new partitions list fewer values"
	case p.accept("IMPORT"):
		s.MovedRows = moved
		s.Filled = s.Tables
	case p.accept("ADD PARTITION", "COALESCE", "REORGANIZE", "ANALYZE", "CHECK", "OPTIMIZE", "REBUILD", "REPAIR",
		"UPGRADE", "SECONDARY_LOAD", "SECONDARY_UNLOAD"):
	default:
		return false
	}
	p.skipRest()
	return true
}

func (p *parser) alterClause(e *edit) bool {
	switch {
	case p.accept("ADD SYSTEM VERSIONING"):
		e.isVersioned = new(true)
	case p.accept("DROP SYSTEM VERSIONING"):
		e.isVersioned = new(false)
	case p.accept("DROP FOREIGN", "DROP CHECK", "DROP PERIOD FOR", "DROP PERIOD IF", "ALTER INDEX", "ALTER KEY",
		"ALTER CHECK", "ALTER CONSTRAINT", "ENABLE", "DISABLE", "FORCE", "WITH VALIDATION", "WITHOUT VALIDATION"):
		p.skipItem()
	case p.accept("ORDER BY"):
		p.skipRest()
	case p.accept("ADD COLUMN", "ADD"):
		isOptional := p.accept("IF NOT EXISTS")
		if p.accept("(") {
			p.list(itemsMax, func() { p.element(e, isOptional) })
			p.expect(")")
		} else {
			p.element(e, isOptional)
		}
	case p.accept("CHANGE COLUMN", "CHANGE"):
		p.column(e, columnEdit{isOptional: p.accept("IF EXISTS"), replaces: p.columnName()})
	case p.accept("MODIFY COLUMN", "MODIFY"):
		isOptional := p.accept("IF EXISTS")
		ahead := *p
		p.column(e, columnEdit{isOptional: isOptional, replaces: ahead.columnName()})
	case p.accept("DROP PRIMARY KEY"):
		e.droppedIndexes = append(e.droppedIndexes, primary)
	case p.accept("DROP INDEX", "DROP KEY", "DROP CONSTRAINT"):
		p.accept("IF EXISTS")
		e.droppedIndexes = append(e.droppedIndexes, p.name())
	case p.accept("DROP COLUMN", "DROP"):
		e.patches = append(e.patches, patch{isOptional: p.accept("IF EXISTS"), column: p.columnName()})
		p.accept("RESTRICT", "CASCADE")
	case p.accept("ALTER COLUMN", "ALTER", "RENAME COLUMN"):
		e.patches = append(e.patches, patch{p.accept("IF EXISTS"), p.columnName(), p.columnPatch()})
	case p.accept("RENAME INDEX", "RENAME KEY"):
		p.accept("IF EXISTS")
		from := p.name()
		p.expect("TO")
		e.renamedIndexes = append(e.renamedIndexes, [2]string{from, p.name()})
	case p.accept("CONVERT TO"):
		p.charsetOption(&e.conversion)
		p.charsetOption(&e.conversion) // COLLATE
	default:
		return false
	}
	return true
}

func (p *parser) columnPatch() func(*Column) {
	switch {
	case p.accept("TO"):
		name := p.name()
		return func(c *Column) { c.Name = name }
	case p.accept("SET DEFAULT"):
		return p.setDefault(p.defaultValue())
	case p.accept("DROP DEFAULT"):
		return p.setDefault(literal{})
	}
	isInvisible := p.sees("SET INVISIBLE")
	p.expect("SET INVISIBLE", "SET VISIBLE")
	return func(c *Column) { c.IsInvisible = isInvisible }
}
