package tableaddress

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	lists "github.com/troupe-broker/troupe/internal/format/pattern"
)

func mustParse(t *testing.T, f Flags, source, target string) (*Pair, Settings) {
	t.Helper()
	p, err := f.Parse(source, target)
	if err != nil {
		t.Fatal(source, target, err)
	}
	s, err := p.Capture()
	if err != nil {
		t.Fatal(source, err)
	}
	return p, s
}

func expectSettings(t *testing.T, s Settings, prefix, want string) {
	t.Helper()
	for pair := range strings.FieldsSeq(want) {
		if name, value, _ := strings.Cut(pair, "="); s.Plain()[prefix+name] != value {
			t.Errorf("%v lacks %s", s.Plain(), pair)
		}
	}
	if shown := fmt.Sprint(s, s.Shown()); strings.Contains(shown, "hush") {
		t.Errorf("%s has a secret", shown)
	}
}

func TestURLsOfOtherClients(t *testing.T) {
	for url, want := range map[string]string{
		"postgres://u:hush@h/d":                                     "hostname=h port=5432 user=u password=hush dbname=d",
		"postgresql+psycopg2://u%40x:hush%2F+@[::1]:6/d%20":         "hostname=::1 port=6 user=u@x password=hush/+",
		"jdbc:postgresql://h/d?user=u@x&password=hush@x/y&ssl=true": "hostname=h password=hush@x/y sslmode=verify-full",
		"postgres://u@a,b/d?schema=s&connection_limit=5":            "hostname=a,b port=5432",
		"postgresql:///d?host=h&port=7&user=u&sslrootcert=system":   "hostname=h port=7 sslmode=verify-full",
		"postgresql+asyncpg://u@h/d?ssl=require":                    "sslmode=require",
		"mysql2://u@h/d?ssl_mode=REQUIRED&pool=5":                   "port=3306 ssl.mode=REQUIRED include.list=d",
		"mysql+pymysql://u@[::1]/d?charset=utf8mb4":                 "hostname=::1",
		"mysql://u@h/d?sslaccept=strict&sslpassword=hush":           "ssl.mode=verify_identity keyStorePassword=hush",
		"jdbc:mariadb://h/d?user=u&useSsl=true":                     "ssl.mode=verify_identity",
	} {
		_, s := mustParse(t, Flags{}, url, "lake")
		expectSettings(t, s, "database.", want)
	}
	for url, want := range map[string]string{
		"file:///a%2Bb":    "warehouse=/a+b",
		"http://u:hush@h/": "uri=http://h rest.auth.basic.password=hush",
		"iceberg+https://h/c/v1?warehouse=s3://b&token=hush": "uri=https://h/c warehouse=s3://b token=hush",
	} {
		p, _ := mustParse(t, Flags{}, "mysql://u@h/d", url)
		expectSettings(t, p.Target.Sink(), "iceberg.catalog.", want)
	}
}

func TestRawPasswords(t *testing.T) {
	pieces := strings.Fields(`@ / ? # : & = % + [ 1 x=`)
	for _, a := range pieces {
		for _, b := range pieces {
			for _, password := range []string{a + b + "hush", "hush" + a + "hush" + b + "hush"} {
				source := "postgres://u:" + password + "@h/d?sslmode=require"
				p, s := mustParse(t, Flags{}, source, "mysql://u:"+password+"@h/d")
				expectSettings(t, s, "database.", "hostname=h sslmode=require password="+password)
				expectSettings(t, p.Target.Sink(), "connection.", "url=jdbc:mysql://h:3306/d password="+password)
				postgres, _ := p.Source.Postgres()
				mysql, _ := p.Target.MySQL()
				if postgres.Password.Text != password || mysql.Password.Text != password {
					t.Errorf("%s has become %s and %s", password, postgres.Password.Text, mysql.Password.Text)
				}
			}
		}
	}
}

func TestRefusalsHaveNoPassword(t *testing.T) {
	for _, url := range []string{"", "postgres://u:hush/d", "postgres:/u:hush@h/d", "host=h password=hush",
		"u:hush@tcp(h)/d", "oracle://u:hush@h/d", "mysql://u:hush@h", "postgres://u:hush@h:99999/d",
		"postgres://u@h/d?password=a&hush=b", "mysql://u@h/d?password=a&hush", "postgres://u@h/d;password=hush",
		"postgres://u:hush@h/d?sslcrl=x", "postgres://u@h/d?channel_binding=require", "postgres://u@h/d?sslmode=on",
		"postgres://u@h/d?sslrootcert=absent", "mysql://u@h/d?ssl-cipher=x", "mysql://u@h/d?tls=true&sslMode=disabled",
		"postgres://u@/d?host=/run", "s3://key:hush@b", "https://h?token=a&hush", "http://h?ssl.key.password=hush",
		"postgres://h:1/d?user=u&password=a&x@hush", "postgres://u@h/d&password=x@hush",
	} {
		if _, err := new(Flags).Parse("mysql://u@h/s", url); err == nil || strings.Contains(err.Error(), "hush") ||
			strings.Count(err.Error(), "TARGET") != 1 {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestOrderOfPasswords(t *testing.T) {
	expect := func(f Flags, url, want, reference string) {
		t.Helper()
		_, s := mustParse(t, f, url, "lake")
		if got := s.Secrets["database.password"]; got.Value != want || got.String() != reference {
			t.Errorf("%s has %q from %s, want %q from %s", url, got.Value, got, want, reference)
		}
	}
	t.Setenv("PGPASSWORD", "a")
	t.Setenv("MYSQL_PWD", "b")
	expect(Flags{}, "postgres://u@h/d", "a", "${env:PGPASSWORD}")
	expect(Flags{}, "mysql://u@h/d", "b", "${env:MYSQL_PWD}")
	t.Setenv("TROUPE_SOURCE_PASSWORD", "c")
	expect(Flags{}, "mysql://u@h/d", "c", "${env:TROUPE_SOURCE_PASSWORD}")
	expect(Flags{}, "mysql://u:d@h/d", "d", "${env:TROUPE_SOURCE_PASSWORD}")
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("e \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(Flags{SourcePasswordFile: file}, "mysql://u:d@h/d", "e ", "${file:"+file+"}")
}

func TestCapturesChooseTheSameTables(t *testing.T) {
	f := Flags{Tables: []string{`order*, a{b,c\`, "crm.*"}, Exclude: []string{"*_log"}}
	p, s := mustParse(t, f, "postgres://u@h/d", "lake")
	var filter capture.Filter
	filter.Include, _ = lists.Compile(s.Values["table.include.list"])
	filter.Exclude, _ = lists.Compile(s.Values["table.exclude.list"])
	for name, want := range map[string]bool{"public.Orders": true, "x.a{b": true, `x.c\`: true, "crm.x": true,
		"crm.x_log": false, "public.reorder": false, "crmx.y": false, "orders.x": false} {
		schema, table, _ := strings.Cut(name, ".")
		if p.Tables.Has(tablesync.Name{Schema: schema, Table: table}) != want || filter.Allows(name) != want {
			t.Errorf("%s: want %t with %v", name, want, s.Values)
		}
	}
}

func TestCapturesExcludeTheSameColumns(t *testing.T) {
	f := Flags{ExcludeColumns: []string{"secret*, users.pin", "crm.*.note"}}
	p, s := mustParse(t, f, "postgres://u@h/d", "lake")
	list, err := lists.Compile(s.Values["column.exclude.list"])
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"a.b.Secret_key": true, "a.secrets.id": false, "a.b.top_secret": false,
		"a.users.pin": true, "a.old_users.pin": false, "crm.b.note": true, "a.b.note": false} {
		parts := strings.Split(name, ".")
		table := tablesync.Name{Schema: parts[0], Table: parts[1]}
		if p.Tables.Excludes(table, parts[2]) != want || list.Match(name) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}

func TestS3TablesGetsLowerCaseNames(t *testing.T) {
	name := tablesync.Name{Product: tablesync.Postgres, Schema: "Sales", Table: "_Order-Items"}
	for warehouse, want := range map[string]string{"lake": "Sales _Order-Items",
		"arn:aws:s3tables:us-east-1:1:bucket/lake": "sales order_items"} {
		p, _ := mustParse(t, Flags{}, "postgres://u@h/d", "https://catalog.test/?warehouse="+warehouse)
		if schema, table := p.CopyName(name); schema+" "+table != want {
			t.Errorf("%s has the copy %s.%s", warehouse, schema, table)
		}
	}
}
