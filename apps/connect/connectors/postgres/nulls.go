package postgres

// NeverNullSQL is true for a row of pg_attribute whose column has no NULL. In PostgreSQL 18,
// attnotnull is also set by a constraint that is NOT VALID, which the existing rows can violate.
const NeverNullSQL = `(attnotnull AND NOT EXISTS (SELECT FROM pg_constraint
	WHERE conrelid = attrelid AND contype = 'n' AND conkey[1] = attnum AND NOT convalidated))`
