// Package rows turns the values of records into rows of Iceberg tables, and derives the columns
// that they need. It has no input or output, and no stable API.
//
// # New columns
//
// A required column becomes optional when the record's schema allows null or drops the field.
// Records can add up to 5,000 fields in 32 levels.
//
// A column gets underscores after its name if that name is empty, taken or reserved by Spark, as
// _file and _partition are. So E beside "e" becomes E_. The column's comment then names the field;
// do not change it.
//
// # Widening
//
// With schema evolution, a column that cannot hold a value gets the next type that holds all its
// values:
//
//   - "int", "long", "float", "double": "long", "double", or decimal(38, 18) if a double would lose
//     digits
//   - an integer or decimal that gets decimals: a decimal with the larger scale
//   - a "float" or "double" that gets decimals: a decimal; earlier rows keep the digits that they
//     print
//   - a "boolean" that gets integers with a schema or from MySQL capture: "int" or "long"; such
//     booleans are 0 and 1 in any column of numbers
//   - "date", "timestamp": "timestamp", "timestamptz"; earlier values count as UTC
//   - any other mixture, such as 12345 and "01234"; a timestamp with nanoseconds: "string"
//
// MySQL's BIGINT UNSIGNED is negative in events from 2⁶³. With Troupe's source, the sink widens the
// column to decimal(38, 0) and stores the real number.
//
// # Plain JSON
//
// These shapes of plain JSON get special treatment:
//
//   - null, "[]" or "{}" in a new field: The column appears when a record shows its type. Earlier
//     rows read null.
//   - "[]" for an object, "{}" for an array: An empty struct, map or list.
//   - an array of mixed types: A list of strings.
//   - an object with IDs as keys: A map, after 200 keys of one type that most records lack, or
//     after any 1,000 keys.
//   - more than 32 levels: The deeper levels are JSON in a string.
//
// A record with properties that its JSON Schema does not list is read as plain JSON, so they get
// columns too. It is a bad record if that schema has bytes or logical types. A record that is not
// an object is bad too, unless the transform HoistField wraps it.
package rows
