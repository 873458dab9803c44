//go:build integration

package capture

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// generatedRange creates the table a with a random key, and returns all its rows as a range.
func (r *rig) generatedRange(random *rand.Rand, o *options, db *mysql.Conn) keyRange {
	kinds := [][2]string{{"INT", "id % 7 - 3"}, {"BIGINT UNSIGNED", "18446744073709551615 - id % 5"},
		{"VARCHAR(9) COLLATE latin1_german2_ci", "ELT(id % 4 + 1, 'ä', 'AF', 'b', '')"}, {"BINARY(2)", "CHAR(id % 9)"},
		{"DECIMAL(9,2)", "-(id % 6) / 4"}, {"DATETIME(3)", "FROM_UNIXTIME(1700000000 - id % 11 / 8)"},
		{"ENUM('z', '1', 'a')", "id % 3 + 1"}, {"TIME", "SEC_TO_TIME(2 - id % 5)"}, {"BIT(5)", "id % 20"}}
	columns, values, key := "id INT NOT NULL, v TEXT", ", IF(id % 9, REPEAT('x', id * 37 % 200), NULL)", []string{"id"}
	for i := range random.IntN(3) {
		kind := kinds[random.IntN(len(kinds))]
		columns += fmt.Sprintf(", k%d %s NOT NULL", i, kind[0])
		values += ", " + kind[1]
		key = slices.Insert(key, random.IntN(len(key)), fmt.Sprint("k", i))
	}
	columns += []string{", PRIMARY KEY (", ", UNIQUE ("}[random.IntN(2)] + strings.Join(key, ", ") + ")"
	r.Log(columns)
	r.exec("DROP TABLE IF EXISTS a", "CREATE TABLE a ("+columns+")")
	r.fill("a", 100, values)
	dialect, err := schema.ReadServer(schema.On(r.Context(), db))
	r.must(err)
	definition, err := dialect.ReadTable(schema.On(r.Context(), db), schema.Name{Database: r.name, Table: "a"})
	r.must(err)
	described, err := o.describeTable(definition, nil, nil)
	r.must(err)
	all := wholeTable(&table{Table: described, definition: definition})
	all.order, err = readOrder(r.Context(), db, definition, uniqueKey(definition))
	r.must(err)
	return all
}

// testRangesCoverATable reads generated tables in parts that end at a key, a count or a size.
func testRangesCoverATable(r *rig) {
	o, err := newOptions(r.task())
	r.must(err)
	var db *mysql.Conn
	session := func() *mysql.Conn {
		if db == nil || db.IsClosed() {
			db, err = o.connectReader(r.Context())
			r.must(err)
		}
		return db
	}
	defer func() { db.Close() }()
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		part := r.generatedRange(random, o, session())
		want, err := part.readPage(r.Context(), session(), chunkBytesMax)
		r.must(err)
		var got []core.Cell
		for hasMore := true; hasMore && len(got) <= len(want.cells); hasMore = part.after != nil {
			part.upTo = nil
			part.upTo, err = part.findKey(r.Context(), session(), "", random.IntN(40))
			r.must(err)
			part.limit = random.IntN(30)
			p, err := part.readPage(r.Context(), session(), 1+random.IntN(8000))
			r.must(err)
			got = append(got, p.cells...)
			part.after = part.upTo
			if p.last != nil {
				part.after = p.last
			}
		}
		if want.count != 100 || !slices.Equal(got, want.cells) {
			r.Fatalf("seed %d: the parts have %d cells, and the table has %d", seed, len(got), len(want.cells))
		}
	}
}
