package schema

import (
	"cmp"
	"strings"
)

// column reads a definition into c, and adds it to e with its indexes.
func (p *parser) column(e *edit, c columnEdit) {
	c.Name = p.columnName()
	isSerial := p.is("SERIAL")
	p.dataType(&c.Column)
	c.isImplicitTimestamp = c.Type == "timestamp" && p.hasImplicitTimestamps
	c.IsNullable = !c.isImplicitTimestamp
	isPrimary, isUnique := false, false
	for isSerial || (!p.isAtItemEnd() && !p.is("PARTITION", "REMOVE")) {
		switch {
		case isSerial, p.accept("SERIAL DEFAULT VALUE"):
			isSerial = false
			isUnique = true
			fallthrough
		case p.accept("AUTO_INCREMENT"):
			c.IsAutoIncrement = true
			c.IsNullable = false
		case p.accept("PRIMARY KEY", "KEY"):
			isPrimary = true
		case p.accept("UNIQUE KEY", "UNIQUE"):
			isUnique = true
		case p.accept("WITH SYSTEM VERSIONING"):
			e.isVersioned = new(true)
		default:
			p.attribute(&c)
		}
	}
	if isPrimary {
		e.indexes = append(e.indexes, indexEdit{Index{primary, []string{c.Name}, true}, c.isOptional})
	}
	if isUnique && (!isPrimary || !p.IsMariaDB) {
		e.indexes = append(e.indexes, indexEdit{Index{"", []string{c.Name}, true}, c.isOptional})
	}
	e.columns = append(e.columns, c)
}

func (p *parser) attribute(c *columnEdit) {
	switch {
	case p.accept("NOT NULL ENABLE", "NOT NULL"):
		c.IsNullable = false
	case p.accept("NULL"):
		c.IsNullable = true
	case p.accept("DEFAULT"):
		c.value = p.defaultValue()
	case p.accept("ON UPDATE"):
		p.defaultValue()
		c.IsSetOnUpdate = true
	case p.accept("COMMENT"):
		c.Comment = p.name()
	case p.charsetOption(&c.Charset):
	case p.accept("ASCII"):
		c.Charset = "latin1"
	case p.accept("UNICODE"):
		c.Charset = "ucs2"
	case p.accept("BYTE"):
		c.Charset = "binary"
	case p.sees("AS ("):
		p.next()
		c.Inputs = p.expressionNames()
		c.IsGenerated = true
		c.IsNullable = true
	case p.is("INVISIBLE", "VISIBLE"):
		c.IsInvisible = p.which("INVISIBLE", "VISIBLE") == "INVISIBLE"
	case p.accept("FIRST"):
		c.isFirst = true
	case p.accept("AFTER"):
		c.after = p.name()
	case p.accept("REFERENCES"):
		p.skipReference()
	case p.accept("CONSTRAINT CHECK", "CONSTRAINT", "CHECK", "SRID", "COLUMN_FORMAT", "STORAGE", "COMPRESSED =",
		"ENGINE_ATTRIBUTE", "SECONDARY_ENGINE_ATTRIBUTE"):
		p.skipValue()
	case p.accept("GENERATED ALWAYS", "VIRTUAL", "STORED", "PERSISTENT", "BINARY", "ENFORCED", "NOT ENFORCED",
		"NOT SECONDARY", "COMPRESSED", "WITHOUT SYSTEM VERSIONING"):
	default:
		p.skipAssignment()
	}
}

// expressionNames passes an expression in parentheses, and returns its names other than functions.
func (p *parser) expressionNames() (names []string) {
	inside := *p
	for p.skip(); inside.kind != tokenEnd && inside.start < p.start; {
		isName := inside.isName()
		if word := inside.next(); isName && !inside.is("(") && len(names) < itemsMax {
			names = append(names, strings.Clone(word.text))
		}
	}
	return names
}

func (p *parser) skipReference() {
	p.tableName()
	if p.is("(") {
		p.skip()
	}
	for p.accept("MATCH", "ON DELETE", "ON UPDATE") {
		p.accept("SET", "NO")
		p.next()
	}
}

// charsetOption reads CHARACTER SET or COLLATE.
func (p *parser) charsetOption(charset *string) bool {
	option := p.which("CHARACTER SET", "CHAR SET", "CHARSET", "COLLATE")
	if option == "" {
		return false
	}
	p.accept("=")
	name, _, _ := strings.Cut(p.name(), "_")
	name = p.charsetName(name)
	if option != "COLLATE" || (name != inherited && name != "uca1400") {
		*charset = name
	}
	return true
}

// dataType sets the parts of a type that do not depend on the table's character set.
func (p *parser) dataType(c *Column) {
	isOracle := p.IsMariaDB && !p.accept("mariadb_schema .") && p.has(modeOracle)
	spelling := p.which("DOUBLE PRECISION", "CHAR VARYING", "CHARACTER VARYING", "NATIONAL CHAR VARYING",
		"NATIONAL CHARACTER VARYING", "NATIONAL CHARACTER", "NATIONAL CHAR", "NATIONAL VARCHAR", "NCHAR VARCHAR",
		"NCHAR VARYING", "LONG VARBINARY", "LONG VARCHAR", "LONG CHAR VARYING", "LONG CHARACTER VARYING")
	c.Declared.Name = cmp.Or(spelling, strings.ToUpper(strings.Clone(p.text)))
	c.Type, c.Charset = canonicalType(strings.ToLower(c.Declared.Name))
	if _, isKnown := logType(c.Type); !isKnown {
		p.fail()
	} else if spelling == "" {
		p.next()
	}
	if p.accept("(") {
		p.typeArguments(c)
		p.expect(")")
	}
	p.applySizes(c)
	switch {
	case isOracle && c.Type == "date":
		c.Type = "datetime"
	case isOracle && c.Type == "blob" && c.Declared.Length == nil:
		c.Type = "longblob"
	}
	for range 8 {
		if suffix := p.which("SIGNED", "UNSIGNED", "ZEROFILL", "BINARY"); suffix != "" {
			c.Declared.Name += " " + suffix
			c.IsUnsigned = c.Type != "year" && (c.IsUnsigned || suffix == "UNSIGNED" || suffix == "ZEROFILL")
		}
	}
}

func (p *parser) typeArguments(c *Column) {
	if !c.hasLabels() {
		c.Declared.Length = p.size()
		if p.accept(",") {
			c.Declared.Scale = p.size()
		}
		return
	}
	p.list(listMax, func() {
		label := literal{token: p.token}.bytes()
		if p.kind == tokenSymbol || (p.kind != tokenString && !isASCII(label)) {
			p.fail() // the encoding of such bytes is not known yet
		}
		p.next()
		c.Labels = append(c.Labels, label)
	})
}

// applySizes derives Length and Scale from the declared type.
func (s *session) applySizes(c *Column) {
	d := &c.Declared
	length, scale := *cmp.Or(d.Length, new(0)), *cmp.Or(d.Scale, new(0))
	switch {
	case c.IsBoolean():
		length = 1
	case d.Name == "SERIAL":
		d.Name = "BIGINT UNSIGNED"
		c.IsUnsigned = true
	case d.Name == "REAL" && s.has(modeRealAsFloat):
		c.Type = "float"
	case d.Name == "NUMBER" && d.Length == nil:
		c.Type = "double"
	case c.Type == "json" && s.IsMariaDB:
		c.Type = "longtext"
		c.Charset = "utf8mb4"
	case c.Type == "float" && d.Scale == nil:
		if length > 24 {
			c.Type = "double"
		}
		length = 0
	case c.Type == "decimal":
		length = cmp.Or(length, 10)
		d.Length = new(length)
		d.Scale = new(scale)
	case c.Type == "enum":
		d.Length = new(1)
	case c.Type == "set":
		d.Length = new(2*len(c.Labels) - 1)
	case c.Type == "year":
		length = 0
	case d.Length != nil:
	case c.Type == "bit":
		length = 1
		d.Length = new(1)
	case c.Type == "char", c.Type == "binary":
		length = 1
	case c.Type == "vector":
		length = 2048
	}
	c.Length = length
	c.Scale = scale
}
