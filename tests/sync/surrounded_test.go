//go:build integration

package sync

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// setting is what a seed has drawn.
type setting struct {
	source, target string
	// names lists the surroundings.
	names  []string
	around surrounding
}

func drawSetting(seed uint64, sources []string, own map[string]surrounding) setting {
	random := rand.New(rand.NewPCG(seed, 1))
	s := setting{source: sources[random.IntN(len(sources))], target: targetHosts[random.IntN(len(targetHosts))]}
	for _, all := range []map[string]surrounding{own, targetSurroundings} {
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if random.IntN(4) == 0 {
				s.names = append(s.names, name)
				s.around.add(all[name])
			}
		}
	}
	return s
}

// TestSurroundedSeedsEndEqual runs generated migrations beside "troupe table sync", with kills, on
// servers as people have set them up. No statement may fail that has worked without the sync.
func TestSurroundedSeedsEndEqual(t *testing.T) {
	t.Run("postgres", func(t *testing.T) { runSurroundedSeeds(t, postgresHosts, postgresSurroundings) })
	t.Run("mysql", func(t *testing.T) { runSurroundedSeeds(t, mysqlHosts, mysqlSurroundings) })
}

func runSurroundedSeeds(t *testing.T, sources []string, own map[string]surrounding) {
	hosts := map[string]*host{}
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		s := drawSetting(seed, sources, own)
		for _, name := range []string{s.source, s.target} {
			if hosts[name] == nil {
				hosts[name] = startHost(t, name)
			}
		}
		from, to := hosts[s.source], hosts[s.target]
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			t.Logf("%s to %s, with %q", s.source, s.target, s.names)
			script := generate(t, from.create(t, s.databaseOptions()), seed, s.around)
			checkScript(t, script, func(t *testing.T) *pipeline { return newSite(t, s, from, to).pipeline })
		})
	}
}

func (s setting) databaseOptions() string {
	if slices.Contains(s.names, "SQL_ASCII") {
		return "ENCODING 'SQL_ASCII' TEMPLATE template0"
	}
	return ""
}

// site is a sync with its databases.
type site struct {
	*pipeline
	from, to *host
	target   *database
	dir      string
	// upstream is nil until the script uses it.
	upstream *database
	// steps has the steps of surroundings. A function gets the text after its step.
	steps map[string]func(rest string) error
	// mayStop has the tables that hold a hard value.
	mayStop map[string]bool
}

func newSite(t *testing.T, drawn setting, from, to *host) *site {
	s := &site{pipeline: &pipeline{t: t, source: from.create(t, drawn.databaseOptions())}, from: from, to: to,
		target: to.create(t, ""), dir: t.TempDir(), mayStop: map[string]bool{}}
	skip := func(string) error { return nil }
	s.steps = map[string]func(string) error{stepTarget: skip, stepTargetDown: skip, stepTargetFull: skip,
		stepTargetUp: skip, stepUpstream: s.runUpstream, stepSubscribe: s.subscribe, stepReread: s.reread,
		stepMayStop: func(table string) error {
			s.mayStop[table] = true
			return nil
		}}
	s.prepareSource(slices.Contains(drawn.names, "owner"))
	if to.postgres != nil {
		s.preparePostgresTarget(slices.Contains(drawn.names, "PgBouncer"))
	} else if to.mysql != nil {
		s.prepareMySQLTarget()
	}
	s.capture = newCommand(t, "table", "sync", s.source.url, s.target.url, "--dir", s.dir, "--name", s.source.name)
	s.sinks = s.capture
	s.execute = s.executeStep
	s.compare = s.compareTables
	return s
}

func (s *site) prepareSource(hasOwner bool) {
	d := s.source
	if s.from.postgres != nil {
		s.steps[stepAdmin] = s.from.adminOf(s.t, d.name, d)
	}
	if s.from.replica != nil {
		d.url = strings.Replace(d.url, s.from.mysql.Address(), s.from.replica.Address(), 1)
	}
	if hasOwner {
		d.run(s.t, strings.ReplaceAll("CREATE ROLE $d LOGIN REPLICATION; ALTER DATABASE $d OWNER TO $d; SET ROLE $d",
			"$d", d.name))
		d.url = strings.Replace(d.url, "postgres@", d.name+"@", 1)
	}
}

// setOutage makes a step begin or end an outage of the target.
func (s *site) setOutage(step string, run func() error) {
	s.steps[step] = func(string) error {
		s.sinks.isOutage = step != stepTargetUp
		return run()
	}
}

func (s *site) preparePostgresTarget(isPooled bool) {
	if p := s.to.postgres; isPooled {
		pooler := p.StartPgBouncer(s.t, "server_login_retry=0")
		s.target.url = strings.Replace(s.target.url, "127.0.0.1:"+p.Port, pooler, 1)
	}
	inside, outside := s.to.adminOf(s.t, s.target.name, s.target), s.to.adminOf(s.t, "postgres", s.target)
	alter := func(action string) error {
		return errors.Join(outside("ALTER DATABASE $d "+action), inside("SELECT pg_terminate_backend(pid) "+
			"FROM pg_stat_activity WHERE datname = '$d' AND backend_type = 'client backend' AND pid <> $me"))
	}
	s.steps[stepTarget] = inside
	s.setOutage(stepTargetDown, func() error { return alter("ALLOW_CONNECTIONS false") })
	// Hosted servers become read-only when their disks are full.
	s.setOutage(stepTargetFull, func() error { return alter("SET default_transaction_read_only = on") })
	s.setOutage(stepTargetUp, func() error {
		const allow, reset = "ALTER DATABASE $d ALLOW_CONNECTIONS true", "RESET default_transaction_read_only"
		if isPooled { // the pooler would keep its read-only sessions
			return errors.Join(outside(allow), alter(reset))
		}
		return outside(allow + "; ALTER DATABASE $d " + reset)
	})
}

func (s *site) prepareMySQLTarget() {
	d := s.target
	user := d.name + "@'127.0.0.1'"
	d.run(s.t, "CREATE USER "+user+"; GRANT ALL ON "+d.name+".* TO "+user)
	d.url = strings.Replace(d.url, "root@", d.name+"@", 1)
	s.setOutage(stepTargetDown, func() error {
		sessions := d.run(s.t, "ALTER USER "+user+" ACCOUNT LOCK; "+
			"SELECT id FROM information_schema.processlist WHERE user = '"+d.name+"'")
		for id := range strings.SplitSeq(sessions, ", ") {
			_ = d.execute("KILL " + id) // it may have ended
		}
		return nil
	})
	s.setOutage(stepTargetUp, func() error { return d.execute("ALTER USER " + user + " ACCOUNT UNLOCK") })
}

func (s *site) executeStep(step string) error {
	for prefix, run := range s.steps {
		if rest, isStep := strings.CutPrefix(step, prefix); isStep {
			return run(rest)
		}
	}
	err := s.source.execute(step)
	if s.from.replica != nil && s.capture.running == nil { // a start needs the tables
		s.from.awaitReplica(s.t, s.source)
	}
	return err
}

func (s *site) runUpstream(sql string) error {
	if s.upstream == nil {
		s.upstream = s.from.create(s.t, "")
	}
	return s.upstream.execute(sql)
}

// subscribe creates the slot apart, since a subscription to its own server would wait for itself.
func (s *site) subscribe(string) error {
	name, admin := s.upstream.name, s.steps[stepAdmin]
	s.upstream.run(s.t, "CREATE PUBLICATION feed FOR ALL TABLES; "+
		"SELECT pg_create_logical_replication_slot('"+name+"', 'pgoutput')")
	// A server has few workers for subscriptions.
	s.t.Cleanup(func() { must(s.t, admin("ALTER SUBSCRIPTION "+name+" DISABLE")) })
	return admin("CREATE SUBSCRIPTION " + name + " CONNECTION '" + s.upstream.url + "' PUBLICATION feed " +
		"WITH (create_slot = false, copy_data = false)")
}

func (s *site) reread(table string) error {
	delete(s.mayStop, table)
	return s.explain(wait.Poll(patience, func() error {
		s.start()
		if out, err := broker.Command(s.t, "table", "reread", table, "--dir", s.dir).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}))
}

// isRefused reports whether the status has a table as stopped, with a cause.
func (s *site) isRefused(table string) bool {
	var status struct {
		Running bool
		Errors  []string
		Tables  []struct{ Table, Phase, Cause string }
	}
	// The exit code is 1 if a table is stopped.
	out, _ := broker.Command(s.t, "table", "status", "--json", "--dir", s.dir).Output()
	if json.Unmarshal(out, &status) != nil || !status.Running || len(status.Errors) > 0 {
		return false
	}
	return slices.ContainsFunc(status.Tables, func(row struct{ Table, Phase, Cause string }) bool {
		return strings.HasSuffix(row.Table, "."+table) && (row.Phase == "stopped" || row.Phase == "blocked") &&
			row.Cause != ""
	})
}

// lacksInheritedRows reports whether the sync has printed that note for a table.
func (s *site) lacksInheritedRows(table string) bool {
	output, _ := os.ReadFile(s.capture.log.Name())
	return regexp.MustCompile(`inherited rows: .*\.` + table + `\b`).Match(output)
}

// compareTables returns the first difference that the sync has not named.
func (s *site) compareTables() error {
	if s.upstream != nil {
		if err := compareAll(s.t, s.upstream, s.source); err != nil {
			return fmt.Errorf("the source's subscription: %w", err)
		}
	}
	for _, of := range listTables(s.t, s.source) {
		source := *s.source
		if s.mayStop[of.name] && s.isRefused(of.name) {
			continue
		} else if s.lacksInheritedRows(of.name) {
			source.from = func(table string) string { return "ONLY " + quote(table) }
		}
		if err := compareTable(s.t, &source, s.target, of, true); err != nil {
			return err
		}
	}
	return nil
}
