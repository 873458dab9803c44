//go:build integration

package capture

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// followAdvice runs the statements that validation asks for, until it passes.
func (r *rig) followAdvice() (statements []string) {
	advice := regexp.MustCompile(`run ((GRANT|SET) [^,;]*)`)
	for range 3 {
		for _, match := range advice.FindAllStringSubmatch(fmt.Sprint(check(r.Context(), r.task())), -1) {
			r.exec(match[1])
			statements = append(statements, match[1])
		}
	}
	r.must(check(r.Context(), r.task()))
	return statements
}

func testValidationNamesGrants(r *rig) {
	r.exec("CREATE TABLE a (id INT PRIMARY KEY, n INT)", "INSERT a VALUES (1, 2)",
		"CREATE USER `o'@dd`, member, partial")
	r.settings = append(r.settings, "database.user=o'@dd")
	shown, _ := errors.AsType[*connect.SettingError](check(r.Context(), r.task()))
	advice := r.followAdvice()
	for _, privilege := range []string{"REPLICATION CLIENT", "REPLICATION SLAVE", "SELECT ON `grants`.*"} {
		r.contains(advice, privilege)
		r.contains(shown, privilege)
	}
	if strings.Contains(fmt.Sprint(advice), "LOCK TABLES") == r.server.IsMariaDB {
		r.Errorf("advice: %q", advice)
	}
	r.start()
	r.expect(r.drain(), "a r {id:1} null {id:1,n:2}")

	r.exec("CREATE ROLE reader", "GRANT REPLICATION CLIENT, REPLICATION SLAVE, RELOAD ON *.* TO reader",
		"GRANT SELECT ON `gra%`.* TO member", "GRANT reader TO member", "GRANT SELECT (id) ON a TO partial")
	r.contains(check(r.Context(), r.task("database.user=member")), "the user's default")
	r.exec("SET DEFAULT ROLE reader " + map[bool]string{false: "TO", true: "FOR"}[r.server.IsMariaDB] + " member")
	r.must(check(r.Context(), r.task("database.user=member")))
	r.contains(check(r.Context(), r.task("database.user=partial")), "GRANT SELECT ON `grants`.`a`")
	r.contains(check(r.Context(), r.task("database.password=wrong")), "database.password: ")
	r.contains(check(r.Context(), r.task("table.include.list=a")), "write DATABASE.TABLE")
	r.contains(check(r.Context(), r.task("message.key.columns=DB.a:m")), "has no column m")
}

func testValidationNamesVariables(r *rig) {
	r.exec("SET GLOBAL binlog_format = MIXED, GLOBAL binlog_row_image = MINIMAL",
		"SET GLOBAL binlog_expire_logs_seconds = 3600")
	if advice := r.followAdvice(); len(advice) != 2 {
		r.Errorf("advice: %q", advice)
	}
	r.start()
	r.contains(r.detail("binlog retention"), "only 3600 s")
	r.exec("SET GLOBAL binlog_expire_logs_seconds = DEFAULT", "CREATE TABLE a (id INT, s TEXT CHARSET hp8)")
	r.contains(check(r.Context(), r.task()), `the character set "hp8" is not supported`)
	r.must(check(r.Context(), r.task("column.exclude.list=DB.a.s")))
	r.server.CreateDatabase(r.T, "unlogged").Run("CREATE TABLE a (id INT)")
	r.contains(check(r.Context(), r.task("database.include.list=unlogged")), "without --binlog-ignore-db=unlogged")
	if r.server.IsMariaDB {
		r.exec("ALTER TABLE a MODIFY s TEXT COMPRESSED")
		r.contains(check(r.Context(), r.task()), "a.s is COMPRESSED")
	}
}

func TestAdviceForRDS(t *testing.T) {
	r := &rig{T: t}
	v := variables{"basedir": "/rdsdbbin/mysql-8.0.40.R1/", "log_bin": "OFF", "binlog_format": "MIXED"}
	r.contains(v.faults(), "turn on automated backups")
	r.contains(v.faults(), "set binlog_format to 'ROW' in the parameter group")
	r.contains(judgeRDSRetention(0, true), "CALL mysql.rds_set_configuration")
	if warning := judgeRDSRetention(24, true); warning != "" {
		t.Error(warning)
	}
}

// testCascadesAreLoggedOrStop is about clickhouse-sink-connector#421.
func testCascadesAreLoggedOrStop(r *rig) {
	const child = " (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id)"
	r.useAccount("")
	r.exec("CREATE TABLE parent (id INT PRIMARY KEY, n INT)", "CREATE TABLE moved"+child+" ON UPDATE CASCADE)",
		"CREATE TABLE plain"+child+")", "INSERT parent VALUES (1, 0), (2, 0), (3, 0), (4, 0)",
		"INSERT moved VALUES (2)")
	r.start("snapshot.mode=no_data", "skipped.operations=c", "tombstones.on.delete=false",
		"table.exclude.list=DB.parent")
	r.must(check(r.Context(), r.task()))
	r.exec("UPDATE parent SET n = 1", "DELETE FROM parent WHERE id = 3")
	r.expect(r.drain())
	r.exec("CREATE TABLE late"+child+" ON DELETE CASCADE)", "INSERT late VALUES (1)", "SET foreign_key_checks = 0",
		"DELETE FROM parent WHERE id = 4", "SET foreign_key_checks = 1")
	r.expect(r.drain())
	r.exec("DELETE FROM parent WHERE id = 1")
	if slices.Contains(r.db.Rows("SHOW VARIABLES LIKE 'innodb_native%'"), "innodb_native_foreign_keys|OFF") {
		r.must(check(r.Context(), r.task()))
		r.expect(r.drain(), "late d {id:1} {id:1} null")
		return
	}
	const deleted = "cascades.late: a foreign key cascades a delete in cascades.parent"
	r.contains(check(r.Context(), r.task()), deleted)
	running := r.task()
	running.FindPositions = func(string, string) map[string][]connect.Fields {
		return map[string][]connect.Fields{r.name: {{}}}
	}
	r.must(check(r.Context(), running))
	r.expectStop(deleted, "accept.loss=DB.late")
	r.must(check(r.Context(), r.task()))
	r.expect(r.drain())
	r.exec("UPDATE parent SET id = 5")
	r.contains(r.failure(), "cascades.moved: a foreign key cascades an update of cascades.parent.id")
}

func testMasksCoverWhatTheyMatch(r *rig) {
	const mask = "column.mask.with.2.chars=DB.a."
	r.asDebezium()
	r.exec(`CREATE TABLE a (id CHAR(3) PRIMARY KEY, card_holder TEXT, card_number BIGINT, email VARCHAR(9),
		domain VARCHAR(9) AS (SUBSTRING_INDEX(email, '\'@', -1)) VIRTUAL)`, "INSERT a (id, email) VALUES ('k', 'a@b')")
	for pattern, refusal := range map[string]string{"card_.*": "a.card_number is no text column",
		"id": "record keys would show it", "email": "a.domain is computed from the masked column email"} {
		r.contains(check(r.Context(), r.task(mask+pattern)), refusal)
		r.must(check(r.Context(), r.task(mask+pattern, "strict.masks=false")))
	}
	r.streaming("include.schema.changes=false", mask+"(email|domain|x)")
	r.exec("ALTER TABLE a ADD x TEXT", "ALTER TABLE a ADD y TEXT AS (LOWER(x)) VIRTUAL")
	r.contains(r.failure(), "a.y is computed from the masked column x")
}
