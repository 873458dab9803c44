package postgres

// HasSpellings reports whether a type other than an enum may keep different texts for equal values,
// such as 1.0 and 1.00. Changes with such a key must keep their order, whatever its text.
func HasSpellings(name string, hasModifier bool) bool {
	switch name {
	case "numeric", "bpchar":
		return !hasModifier
	case "int2", "int4", "int8", "oid", "money", "bool", "text", "varchar", "name", "char", "uuid", "bytea", "bit", "varbit", "date", "time",
		"timetz", "timestamp", "timestamptz", "inet", "cidr", "macaddr", "macaddr8", "ltree", "pg_lsn", "int4range", "int8range", "daterange",
		"tsrange", "tstzrange":
		return false
	}
	return true
}
