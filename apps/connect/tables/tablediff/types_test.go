//go:build integration

package tablediff

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

// Each line has a type and two values that are nearly equal.
const (
	commonTypes = `smallint | -32768 | -32767
bigint | 9223372036854775807 | 9223372036854775806
boolean | true | false
decimal(12,3) | -0.010 | -0.011
decimal(60,20) | 1234567890123456789012345.00000000000000000001 | 1234567890123456789012345
float4 | 0.1 | 0.10000001
float8 | 1e23 | 1.0000000000000001e23
text | '01' | '1'
text | '' | NULL
text | repeat('😀', 3000) | repeat('😀', 3001)
varchar(9) | 'a' | 'a '
char(4) | 'é' | 'É'
date | '0001-01-01' | '9999-12-31'
time(6) | '00:00:00' | '00:00:00.000001'
time | '24:00:00' | '00:00:00'
timestamp(6) | '2024-02-29 00:00:00' | '2024-02-29 00:00:00.000001'
json | '{"bb": [1.50, 1e30, "<é>"], "c": 9007199254740993}' | '{"bb": [1.50, 1e30, "<é>"], "c": 9007199254740992}'
json | 'null' | NULL
bit(1) | b'0' | b'1'
bit(10) | b'0100000001' | b'0000000000'
point | point(0.1, -2) | point(-2, 0.1)
`
	postgresTypes = commonTypes + `numeric | 1.10 | 1.1000000000000000000000000000000000001
numeric(5,2) | 'NaN' | 0
float8 | 'Infinity' | 'NaN'
money | 1234.5 | -1234.5
bytea | '' | '\x00'
uuid | md5('a')::uuid | md5('b')::uuid
date | 'infinity' | '2024-01-01'
date | '0044-03-15 BC' | '0044-03-15'
timestamp | '12024-01-01 01:02:03.5' | '-infinity'
timestamptz | '2024-01-01 12:00+05:30' | '2024-01-01 12:00Z'
timestamptz | '0001-01-01 12:00Z BC' | '0001-01-01 12:00Z'
timetz | '01:00:00.5+02' | '01:00:00.5+00'
interval | '1 day' | '24 hours'
interval | '-14 months -0.5 seconds' | '-14 months +0.5 seconds'
jsonb | '[0.12345678901234567890123]' | '[0.12345678901234567890124]'
json | '{"a": 1, "a": 2}' | '{"a": 2}'
hstore | 'a=>NULL, "b c"=>1' | 'a=>"NULL", "b c"=>1'
varbit | '001' | '1'
varbit | '' | '0'
bit(70) | 5::bit(70) | 4::bit(70)
inet | '::1' | '::1/64'
xml | '<a/>' | '<a />'
int4range | '[1,2)' | '[1,2]'
mood | 'ok' | 'OK'
amount | 1.5 | 1.51
amount[] | '{1.5}' | '{}'
int[] | '{1,NULL}' | '{NULL,1}'
int[] | '{{1},{2}}' | '{1,2}'
int[] | '[0:0]={1}' | '{1}'
text[] | '{"a,\"",NULL,""}' | '{"a,\"","NULL",""}'
char(2)[] | '{a}' | '{A}'
boolean[] | '{t}' | '{f}'
float4[] | '{0.1}' | '{NaN}'
numeric[] | '{1.10}' | '{1.1000000000000000000001}'
bytea[] | ARRAY['a'::bytea] | ARRAY['b'::bytea]
timestamptz[] | '{2024-01-01 12:00Z}' | '{2024-01-01 12:00+01}'
timestamp[] | '{2024-01-01 12:00:00.5,NULL}' | '{infinity,0044-03-15 BC}'
date[] | '{2024-01-01}' | '{2024-01-02}'
time[] | '{01:00}' | '{01:00:00.1}'
interval[] | '{1 day}' | '{24:00}'
jsonb[] | ARRAY['{"a": 1}', '"1"']::jsonb[] | ARRAY['{"a": 1}', '1']::jsonb[]
bit(3)[] | '{001}' | '{100}'
point[] | ARRAY[point(1, 2)] | ARRAY[point(2, 1)]
box[] | '{(1,1),(0,0);(2,2),(0,0)}' | '{(1,1),(0,0)}'
`
	mysqlFamilyTypes = commonTypes + `bigint unsigned | 18446744073709551615 | 18446744073709551614
boolean | 1 | 2
decimal(6,2) zerofill | 1.5 | 0.5
float(7,3) | 0.1 | 0.101
year | 0 | 2000
date | '0000-00-00' | NULL
datetime(3) | '2021-02-30 01:00:00.5' | '2021-03-02 01:00:00.5'
timestamp | 0 | '1970-01-03'
time(1) | '-838:59:58.5' | '838:59:58.5'
binary(3) | 'a' | 'a '
blob | '' | x'ff00'
varchar(9) CHARSET latin1 | '€' | '?'
enum('a', 'b') | 'a' | 'b'
set('a', 'b') | 'a,b' | ''
bit(64) | 18446744073709551615 | 1
point | ST_GeomFromText('POINT(1 1)', 4326) | point(1, 1)
geometry | ST_GeomFromText('LINESTRING(0 0,1 1)', 3857) | ST_GeomFromText('LINESTRING(0 0,1 1)')
`
	mysqlTypes   = mysqlFamilyTypes + `vector(2) | TO_VECTOR('[0.1,2]') | TO_VECTOR('[0.10000001,2]')`
	mariaDBTypes = mysqlFamilyTypes + "uuid | uuid() | uuid()\ninet6 | '::1.2.3.4' | '::ffff:0.0.0.1'"
)

func TestSyncAndDiffOfEachTypeOfPostgres(t *testing.T) {
	testSources(t, map[string]string{"postgres": postgresTypes})
}

func TestSyncAndDiffOfEachTypeOfMySQL(t *testing.T) {
	testSources(t, map[string]string{"mysql": mysqlTypes, "mariadb": mariaDBTypes})
}

func testSources(t *testing.T, sources map[string]string) {
	all := map[string]server{"postgres": inPostgres(servers.StartPostgres(t)),
		"mysql": inMySQL(servers.StartMySQL(t)), "mariadb": inMySQL(servers.StartMariaDB(t))}
	for name, types := range sources {
		t.Run(name, func(t *testing.T) {
			from := all[name](t)
			if name == "postgres" {
				from.run("CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('ok', 'OK')",
					"CREATE DOMAIN amount numeric(5,2)")
			}
			targets := map[string]string{"iceberg": t.TempDir()}
			for name, create := range all {
				targets[name] = create(t).url
			}
			testTypes(t, from, types, targets)
		})
	}
}

// testTypes plants its differences in the source, after the syncs have ended.
func testTypes(t *testing.T, from *database, types string, targets map[string]string) {
	var plants []string
	for line := range strings.Lines(types) {
		parts := strings.Split(line, " | ")
		table := fmt.Sprintf("t%02d_%s", len(plants), line[:strings.IndexAny(line, " ([")])
		from.run(fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, v %s NULL)", table, parts[0]),
			fmt.Sprintf("INSERT INTO %s VALUES (1, %s), (2, %s), (3, NULL)", table, parts[1], parts[2]))
		plants = append(plants, fmt.Sprintf("UPDATE %s SET v = %s WHERE id = 1", table, parts[2]))
	}
	var synced []string
	for name, to := range targets {
		t.Run(name, func(t *testing.T) {
			startSync(t, from.url, to)
			synced = append(synced, to)
		})
	}
	from.run(plants...)
	for _, to := range synced {
		r := reportOf(t, from.url, to)
		for _, table := range r.Tables {
			if d := table.Different; len(r.Tables) != len(plants) || d.Count != 1 || *d.Samples[0].Key["id"] != "1" {
				t.Errorf("%s: %s", to, &Report{Tables: []*TableReport{table}})
			}
		}
	}
}
