package schema

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// generator writes DDL for the tables t0 to t2. A server refuses some of it.
type generator struct {
	*rand.Rand
	isMariaDB bool
	// table is the one that the statement alters.
	table *Table
}

// pick chooses one of the parts between bars.
func (g *generator) pick(choices string) string {
	parts := strings.Split(choices, "|")
	return parts[g.IntN(len(parts))]
}

func (g *generator) maybe(choices string) string {
	if g.IntN(4) > 0 {
		return " "
	}
	return " " + g.pick(choices) + " "
}

func (g *generator) onMariaDB(choices string) string {
	if !g.isMariaDB {
		return " "
	}
	return g.maybe(choices)
}

func (g *generator) several(most int, one func() string) string {
	parts := make([]string, 1+g.IntN(most))
	for i := range parts {
		parts[i] = one()
	}
	return strings.Join(parts, g.pick(",|, |,\n|, /* a, b */| -- c, d\n,|, # e'\n"))
}

func (g *generator) newName() string {
	return fmt.Sprintf(g.pick("c%d|c%d|Größe%d|`a b%d`|`x``%d`|%dth|`key,%d)`"), g.IntN(30))
}

func (g *generator) oldName() string {
	if len(g.table.Columns) == 0 {
		return g.newName()
	}
	return quote(strings.Replace(g.table.Columns[g.IntN(len(g.table.Columns))].Name, "c", g.pick("c|C"), 1), "`")
}

func (g *generator) oldIndex() string {
	if len(g.table.Indexes) == 0 {
		return "i0"
	}
	return quote(g.table.Indexes[g.IntN(len(g.table.Indexes))].Name, "`")
}

func (g *generator) definition() string {
	const charsets = "CHARACTER SET latin1|CHARSET utf8|COLLATE utf8mb4_bin|BINARY|ASCII|CHAR SET 'ucs2'|CHARSET binary"
	kinds := [][3]string{
		{"INT|integer(7)|TINYINT|tinyint(1)|SMALLINT|MEDIUMINT|BIGINT(20)|INT1|INT8|MIDDLEINT",
			"UNSIGNED|SIGNED|ZEROFILL", "0|'07'|-3|+4|1.5|TRUE|0x10|b'11'|1e1|(1 + 2)|(5)"},
		{"BOOL|BOOLEAN|BIT|BIT(9)|BIT(64)", "", "0|1|false|b'1'|0x01"},
		{"DECIMAL|DEC(8)|NUMERIC(12,3)|FIXED(30, 10)", "UNSIGNED", "1|'2.5'|.75|-1.2345"},
		{"FLOAT|FLOAT(30)|FLOAT(7,2)|DOUBLE|DOUBLE PRECISION|REAL|FLOAT8", "UNSIGNED", "1|'2.50'|1e3|-0.25"},
		{"CHAR(9)|CHARACTER(100)|VARCHAR(20)|CHAR VARYING(300)", charsets,
			`''|'it''s'|"a\\b\n"|'a' 'b'|_utf8mb4'x'|N'y'|12|'NULL'|'),'|(concat('a', ')'))`},
		{"CHAR|NCHAR(3)|NATIONAL VARCHAR(4)|NVARCHAR(5)|BINARY|BINARY(4)|VARBINARY(6)", "", "''|'a'|x'41'"},
		{"TINYTEXT|TEXT|TEXT(70)|TEXT(20000)|MEDIUMTEXT|LONGTEXT|LONG|LONG VARCHAR", charsets, "NULL|('a')"},
		{"TINYBLOB|BLOB|BLOB(70000)|LONGBLOB|LONG VARBINARY|JSON|GEOMETRY|POINT|GEOMETRYCOLLECTION", "", "NULL"},
		{`ENUM('a','B ','it''s')|enum("b", 'a', 'x,y', 'é\\')|SET('a','b','c d')`, "CHARSET latin1", "'a'|'b'|'b,a'"},
		{"DATE|DATETIME|DATETIME(3)|TIMESTAMP|TIMESTAMP(6)", "",
			"'2020-1-2'|'2021-03-04 00:00:00'|20200102|NOW()|CURRENT_TIMESTAMP ON UPDATE LOCALTIME|DATE '2020-02-02'"},
		{"TIME|TIME(2)", "", "'1:02'|'-100:00:01'|0"},
		{"YEAR", "", "1999|'05'|0|70"},
	}
	if g.IntN(25) == 0 {
		return g.pick("SERIAL|INT AUTO_INCREMENT KEY|INT AS (1 + (2))|CHAR(3) GENERATED ALWAYS AS ('a,') STORED|UUID")
	}
	kind := kinds[g.IntN(len(kinds))]
	attributes := []string{g.maybe("NULL|NOT NULL|not null"), g.pick("|DEFAULT " + g.pick(kind[2])),
		g.maybe("COMMENT 'NOT NULL, é'|INVISIBLE|UNIQUE|/*!50100 COMMENT 'a' */|/*!99999 NOT NULL */")}
	g.Shuffle(len(attributes), func(i, j int) { attributes[i], attributes[j] = attributes[j], attributes[i] })
	return " " + g.pick(kind[0]) + g.maybe(kind[1]) + strings.Join(attributes, " ")
}

const someOptions = "DEFAULT CHARSET=latin1|CHARACTER SET utf8mb4|COLLATE = cp1250_bin|COMMENT 'c' ENGINE InnoDB"

func (g *generator) clause() string {
	column, place, ifExists := g.maybe("COLUMN"), g.maybe("FIRST|AFTER "+g.oldName()), g.onMariaDB("IF EXISTS")
	switch g.IntN(13) {
	case 0, 1:
		return "ADD" + column + g.onMariaDB("IF NOT EXISTS") + g.column() + place
	case 2:
		return "ADD" + column + "(" + g.several(2, g.column) + ")"
	case 3, 4:
		return "DROP" + column + ifExists + g.oldName()
	case 5:
		return "MODIFY" + column + ifExists + g.oldName() + " " + g.definition() + place
	case 6:
		return "CHANGE" + column + ifExists + g.oldName() + g.column() + place
	case 7:
		return "RENAME COLUMN " + g.oldName() + " TO " + g.newName()
	case 8:
		return "ALTER" + column + g.oldName() + g.pick("DROP DEFAULT|SET DEFAULT NULL|SET INVISIBLE")
	case 9, 10:
		return "ADD " + g.pick("PRIMARY KEY|UNIQUE|CONSTRAINT u1 UNIQUE KEY|UNIQUE INDEX u2 USING BTREE|KEY") +
			"(" + g.several(2, g.oldName) + g.maybe("DESC") + ")"
	case 11:
		return fmt.Sprintf(g.pick("DROP KEY %s|DROP CONSTRAINT %s|RENAME INDEX %s TO i1"), g.oldIndex())
	}
	return g.pick(someOptions + "|FORCE|CONVERT TO CHARACTER SET utf8mb4|CONVERT TO CHARSET latin1 COLLATE latin1_bin")
}

func (g *generator) column() string { return " " + g.newName() + " " + g.definition() }

func (g *generator) statement(h *History) string {
	name, other := g.pick("t0|t1|t2"), g.pick("t0|`t1`|shop . t2")
	g.table = h.Table(Name{"shop", name})
	switch n := g.IntN(20); {
	case g.table == nil && n < 4:
		return "CREATE TABLE " + name + " LIKE " + other
	case g.table == nil:
		return "CREATE TABLE " + name + " (" + g.several(6, g.column) + ")" + g.maybe(someOptions)
	case n < 2:
		return "DROP TABLE " + name
	case n == 2:
		return fmt.Sprintf("RENAME TABLE %s TO tmp, %s TO %[1]s, tmp TO %[2]s", name, other)
	case n == 3:
		return "CREATE" + g.maybe("UNIQUE") + "INDEX i0 ON " + name + "(" + g.oldName() + ")"
	case n == 4:
		return "DROP INDEX " + g.oldIndex() + " ON " + name
	}
	return "ALTER TABLE " + name + " " + g.several(3, g.clause)
}
