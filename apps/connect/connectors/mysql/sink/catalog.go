package sink

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
)

// queryCatalog reads the rows about a table. MariaDB can leave out a table that another session is
// altering, with a mere warning. The table or its indexes would then seem to be missing.
func (db *database) queryCatalog(ctx context.Context, sql string) ([]mysql.Row, error) {
	const codeSkippedTable, pause = "1684", 20 * time.Millisecond
	for deadline := time.Now().Add(db.options.Timeout); ; time.Sleep(pause) {
		rows, err := db.query(ctx, sql)
		if err != nil || len(rows) > 0 {
			return rows, err
		}
		warnings, err := db.query(ctx, "SHOW WARNINGS")
		i := slices.IndexFunc(warnings, func(w mysql.Row) bool { return w.Text(1) == codeSkippedTable })
		if i < 0 {
			return nil, err
		}
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("%s: %w", warnings[i].Text(2), context.DeadlineExceeded)
		}
	}
}
