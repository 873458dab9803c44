package schema

import "testing"

func TestWhichTypeChangesKeepValues(t *testing.T) {
	column := func(definition string) *Column {
		e := &edit{}
		newParser(new(Server).newSession("shop"), "c "+definition).column(e, columnEdit{})
		return new(e.complete(e.columns[0], &Table{Charset: "utf8mb4"}))
	}
	for want, changes := range map[[2]bool][][2]string{ // in a strict session, and in another
		{true, true}: {{"int(11) unsigned", "bigint"}, {"char(3)", "varchar(3)"}, {"varchar(255)", "text"},
			{"text charset utf8", "text"}, {"datetime", "datetime(6)"}, {"enum('a')", "enum('b', 'a')"},
			{"enum('a')", "varchar(9)"}, {"json", "json"}, {"blob", "blob"}, {"set('a')", "set('b', 'a')"}},
		{true, false}: {{"bigint", "int"}, {"int", "bigint unsigned"}, {"int", "int not null"},
			{"char(3)", "char(3) charset latin1"}},
		{false, false}: {{"time(3)", "time"}, {"datetime", "timestamp"}, {"double", "float"}, {"int", "text"},
			{"varchar(3)", "char(3)"}, {"binary(2)", "binary(3)"}, {"set('a', 'b')", "set('b', 'a')"},
			{"enum('a')", "enum('A')"}, {"text", "json"}, {"blob", "text"}, {"text", "varchar(9)"}},
	} {
		for _, change := range changes {
			from, to := column(change[0]), column(change[1])
			if got := [2]bool{to.keepsValuesOf(from, true), to.keepsValuesOf(from, false)}; got != want {
				t.Errorf("%q: got %v, want %v", change, got, want)
			}
		}
	}
}
