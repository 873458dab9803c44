package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// table returns all jobs. A test belongs to the first job that matches it, so a package's special
// jobs stand before the job for its remaining tests.
func table() []*job {
	return slices.Concat(setupJobs(), fixedJobs(), brokerJobs(), operationJobs(), clientJobs(), connectorJobs(),
		deployJobs(), simulatorJobs(), raceJobs(), suiteJobs())
}

// Folders that several jobs watch.
const (
	broker  = "actors persistence "
	ports   = "transport node "
	clients = "sdk internal "
	workers = "apps/connect sdk/connect "
)

const allRounds = "TROUPE_FULL=all"

// setupJobs have the times that they take after a change of the broker. Installed tools and built
// releases take none. Compilers take two lanes, so that no package is compiled twice at once.
func setupJobs() []*job {
	const install = `flock "$BIN" ` // package managers do not run side by side
	const peerClient = "tests/peers/clients/run "
	const static = "CGO_ENABLED=0 go build -o /dev/null ./cmd/troupe"
	compile := func(v variant) string { return "go build '" + strings.Join(buildFlags[v], "' '") + "' " }
	jobs := []*job{
		{name: "base/build", script: `go build -o "$BIN/" ./cmd/troupe`, lanes: 2, usual: times{110, 170}},
		{name: "base/tools", script: install + ".ci/install base"},
		{name: "web", script: install + ".ci/web-tools"},
		{name: "deploy", script: install + ".ci/deploy-tools"},
		{name: "docs", script: install + ".ci/docs-tools"},
		{name: "frameworks", script: install + ".ci/docs-tools all"},
		{name: "s3", script: install + ".ci/connect-tools",
			callers: "servers.StartS3 servers.StartS3WithKMS servers.StartGarage servers.Python"},
		{name: "mysqld", script: install + ".ci/mysql-tools", callers: "servers.StartMySQL servers.StartMariaDB"},
		{name: "clouds", script: install + ".ci/store-tools", callers: "servers.StartAzure servers.StartGCS"},
		{name: "catalog", script: install + ".ci/iceberg-tools", callers: "servers.StartIceberg"},
		{name: "spark-sql", script: install + ".ci/spark-tools", callers: "servers.StartSpark"},
		{name: "nessie", script: install + ".ci/nessie-tools", callers: "servers.StartNessie"},
		{name: "debezium", script: install + ".ci/debezium", callers: "servers.DebeziumPlugins"},
		{name: "syslog-ng", script: install + ".ci/logs-tools"},
		{name: "proxy-tools", script: install + ".ci/proxy-tools"},
		{name: "podman", script: install + ".ci/container-tools"},
		{name: "emulators", script: install + ".ci/platform-tools"},
		{name: "librdkafka-c", script: install + suite + "librdkafka-c -k ^0001", usual: times{10, 5}},
		{name: "default-clients", script: install + peerClient + "java </dev/null\n" +
			install + peerClient + "librdkafka </dev/null"},
		{name: "last-release", script: "tests/releases/build d5dbb710"},
		{name: "race-build", script: compile(race) + `-o "$BIN/race/" ./cmd/troupe`, lanes: 2, usual: times{120, 200}},
		{name: "synctests-build", script: compile(synctests) + "./sdk/chaos ./sdk/streams ./apps/mirror",
			lanes: 2, usual: times{30, 50}},
		{name: "bugs-build", script: sim + "--mutant ack-before-sync", lanes: 2, usual: times{120, 200}},
		{name: "arm64-build", script: "GOARCH=arm64 " + static, lanes: 2, usual: times{110, 170}},
		{name: "windows-build", script: "GOOS=windows " + static, lanes: 2, usual: times{110, 170}},
	}
	for _, j := range jobs {
		j.role = setup
		if !isWithin(j.name, "base") {
			j.needs = "base/build base/tools"
		}
	}
	return jobs
}

// fixedJobs are in every gate: linters, the README's test command, and the core.
func fixedJobs() []*job {
	jobs := []*job{
		// "./..." does not reach into another module.
		{name: "tools/load", packages: "tests/peers/load", script: "go -C tests/peers/load test -count=1 ./..."},
		{name: "quick", packages: "./...", isQuick: true, skip: "InTime$|MirrorBugsAreFound", lanes: 3,
			usual: times{380, 700}},
		{name: "lint/format", script: ".ci/lint format", needs: "web"},
		{name: "lint/vet", script: ".ci/lint vet", lanes: 2, usual: times{70, 120}},
		{name: "lint/staticcheck", script: ".ci/lint staticcheck", lanes: 2, usual: times{280, 450}},
		{name: "lint/systems", script: ".ci/release --check"},
		{name: "lint/rules", packages: "tests/rules"},
		{name: "core/kills", packages: "tests/chain"},
		{name: "core/old-clusters", packages: "tests/releases", run: "^Test(Cluster|HeldLevel|DefaultsDoNot)"},
		{name: "core/releases", packages: "tests/releases"},
		{name: "core/upgrade", packages: "tests/upgrade", run: "RollingUpgrade", needs: "last-release default-clients"},
		{name: "core/compare", packages: "tests/compare", run: "TwoBuilds", needs: "deploy last-release"},
		{name: "core/in-place", packages: "tests/compare", run: "InPlace", needs: "last-release"},
		{name: "core/rights", packages: "tests/rights"},
		{name: "core/node", script: sim + "--seeds " + amount("200", "20000")},
		{name: "core/cluster", script: sim + "--nodes 3 --seeds " + amount("40", "2000")},
	}
	for _, j := range jobs {
		j.role = fixed
	}
	return jobs
}

func brokerJobs() []*job {
	const longFaults = "TROUPE_FAULTS=long"
	return slices.Concat(
		group(job{name: "timed", run: "InTime$", watches: broker, lanes: 2},
			job{name: "long-faults", packages: "tests/faults", run: "ClusterRecoversInTime", env: longFaults,
				subtests: "./(SIGSTOP-for-30-s|full-disks-of-two-of-three)"},
			job{name: "recovery", packages: "tests/faults", run: "ClusterRecoversInTime"},
			job{name: "clients", packages: "tests/faults", run: "ClientPausesInTime"},
			job{name: "lasting", packages: "tests/faults", run: "LastingFaultsInTime"},
			job{name: "rest", packages: "actors/... tests/apply tests/balance tests/faults tests/queues tests/streams"}),
		group(job{name: "faults", packages: "tests/faults", watches: broker},
			job{name: "racks", run: "Rack"},
			job{name: "slow", run: "SlowFollower"},
			job{name: "disks", run: "Disk|Full"},
			job{name: "overload", run: "Overload", env: longFaults, flags: "-overload.for " + amount("30s", "20m"),
				lanes: 3},
			job{name: "rest"}),
		group(job{name: "broker"},
			job{name: "actors", packages: "actors/... transport/..."},
			job{name: "node", packages: "node/...", watches: "transport"},
			job{name: "stores", packages: "persistence/objstore/..."},
			job{name: "claims", packages: "tests/claims tests/differential", watches: "transport/kafka"},
			job{name: "clients", packages: "tests/exchange tests/telemetry", watches: "transport/kafka"},
			job{name: "groups", packages: "tests/groups", watches: "actors/coordinator"},
			job{name: "undelete", packages: "tests/undelete", watches: broker},
			job{name: "defaults", packages: "tests/defaults", watches: broker + "transport/kafka"},
			job{name: "queues", packages: "tests/queues", watches: "actors/share actors/coordinator"},
			job{name: "jetstream", packages: "tests/jetstream", watches: "actors/jetstream transport/nats"},
			job{name: "nats", packages: "tests/streams", watches: "actors/jetstream transport/nats"}),
		group(job{name: "memory", packages: "tests/memory", lanes: 2,
			watches: ports + "internal/memory actors/jetstream persistence/index"},
			job{name: "soak", run: "Soak",
				flags: "-memory.for " + amount("15s", "1m") + " -memory.seeds " + amount("1", "4")},
			job{name: "rest", flags: "-memory.keys " + amount("1400000", "7000000")}),
		group(job{name: "storage", packages: "tests/storage", watches: "actors/tier persistence apps/backups"},
			job{name: "soak", run: "KillsUnderLoad", subtests: "minio", flags: "-soak " + amount("10s", "2m")},
			job{name: "kills", run: "KillsUnderLoad|BackupsOn"},
			job{name: "rest"}),
	)
}

func operationJobs() []*job {
	operation := func(name, needs string) job {
		return job{name: name, run: "TestTable", subtests: "^" + name + "$", needs: needs}
	}
	return slices.Concat(
		group(job{name: "kinds", packages: "tests/kinds", watches: broker + "apps", lanes: 2},
			operation("balance", ""), operation("disk", ""), operation("rack", ""), operation("partitions", ""),
			operation("recreate", ""), operation("restore", ""), operation("promotion", ""),
			operation("undelete", ""), operation("failover", ""), operation("pause", ""),
			operation("upgrade", "last-release"), operation("rollback", "last-release"),
			job{name: "sequences", run: "Sequences", flags: "-seeds " + amount("1", "50"), needs: "last-release"},
			job{name: "rest"}),
		[]*job{
			{name: "upgrade/commands", packages: "tests/upgrade", watches: broker + "cmd/troupe",
				needs: "last-release"},
			{name: "compare/rest", packages: "tests/compare", watches: "cmd/troupe docs/reference"},
		},
		group(job{name: "mirror", packages: "tests/mirror", watches: "apps/mirror"},
			job{name: "known", run: `TestM\d`},
			job{name: "rest"},
			job{name: "state", packages: "tests/mirrorstate"}),
		group(job{name: "fromkafka", packages: "tests/fromkafka", watches: "apps/mirror", env: allRounds},
			job{name: "three", run: "ThreeBrokers"},
			job{name: "back", run: "WayBack|Oldest"},
			job{name: "rest"}),
		group(job{name: "operations"},
			job{name: "commands", packages: "cmd/..."},
			job{name: "apply", packages: "apps/kubernetes tests/apply", watches: "apps/apply apps/manifest apps/security"},
			job{name: "teams", packages: "tests/teams",
				watches: ports + "actors/broker apps/security apps/callers apps/proxy apps/console apps/mirror " +
					"apps/apply apps/manifest internal/client/budget docs/operate/teams.md"},
			job{name: "backups", packages: "apps/backups"},
			job{name: "kafkatools", packages: "tests/kafkatools", watches: "apps/kafkatools"},
			job{name: "readers", packages: "tests/readers", watches: "internal/client apps/connect/worker/task"},
			job{name: "balance", packages: "tests/balance", watches: "sdk/admin internal/placement"},
			job{name: "doctor", packages: "tests/doctor", watches: "sdk/admin"},
			job{name: "files", packages: "tests/restore", run: "EachFile", watches: broker},
			job{name: "leaders", packages: "tests/restore", run: "DamagedEnd|TwoDamaged", watches: broker},
			job{name: "restore", packages: "tests/restore", watches: broker + "node/recovery"}),
		group(job{name: "console", packages: "tests/console", watches: "apps/console apps/callers", needs: "web",
			lanes: 2},
			job{name: "a", run: "^TestA"},
			job{name: "b-m", run: "^Test[B-M]"},
			job{name: "n-s", run: "^Test[N-S]"},
			job{name: "topics", run: "^TestTopics"},
			job{name: "rest"},
			job{name: "records", packages: "apps/console/...", lanes: 1}),
	)
}

func clientJobs() []*job {
	return slices.Concat(
		group(job{name: "sdk", watches: clients},
			job{name: "client", packages: "sdk tests/sdk"},
			job{name: "admin", packages: "sdk/admin"},
			job{name: "work", packages: "tests/work", watches: "apps/work", env: allRounds},
			job{name: "copies", packages: "tests/copies", watches: "apps/recordfile apps/topiccopy"},
			job{name: "uses", packages: "tests/uses", needs: "syslog-ng", watches: "examples/logs"},
			job{name: "proxy", packages: "tests/proxy", watches: "apps/proxy apps/callers", needs: "proxy-tools"},
			job{name: "embedded", packages: "sdk/chaos sdk/embed"},
			job{name: "internal", packages: "internal/..."},
			job{name: "codecs", packages: "tests/codecs", watches: "sdk/schema internal/format internal/registry"},
			job{name: "examples", packages: "examples/..."},
			job{name: "released-examples", script: "tests/releases/examples"}),
		serviceJobs(),
		group(job{name: "streams", packages: "sdk/streams", watches: "sdk/streams"},
			job{name: "memory", run: "MemoryIsBounded", lanes: 3},
			job{name: "a-p", run: "^Test[A-P]"},
			job{name: "rest"},
			job{name: "replay", packages: "tests/replay"},
			job{name: "topologies", packages: "tests/topologies tests/manual/streams tests/bench/nexmark"},
			job{name: "tutorials", packages: "tests/tutorials"}),
	)
}

// serviceJobs test "troupe chaos". A corrected service runs once for each fault, which fills a job.
func serviceJobs() []*job {
	const parallel = "-parallel 6" // for tests that mostly wait
	faulty := func(name, services string) job {
		return job{name: name, run: "BugsAreFound", subtests: services, role: ungated,
			flags: parallel + " -runs " + amount("2", "10")}
	}
	corrected := func(service string) job {
		return job{name: "corrected-" + service, run: "CorrectionsPass", subtests: "^" + service, role: ungated}
	}
	return group(job{name: "services", packages: "tests/chaos", watches: "apps/chaos internal/history", needs: "docs"},
		job{name: "decisions", packages: "apps/chaos"},
		faulty("bugs-commits", "^(auto-commit|thread-pool|counter)"), faulty("bugs", ""),
		corrected("auto-commit"), corrected("thread-pool"), corrected("counter"), corrected("send-error"),
		job{name: "corrected", run: "CorrectionsPass", flags: parallel, role: ungated},
		job{name: "streams", run: "StreamsPasses", role: ungated},
		job{name: "members", run: "KindsOfMembers|SignalsReach", flags: parallel},
		job{name: "rest", flags: parallel})
}

func connectorJobs() []*job {
	const (
		capture = "apps/connect/database/capture apps/connect/database/cdc apps/connect/tables/tablestatus "
		sink    = "apps/connect/database/dbsink apps/connect/database/jdbc apps/connect/database/polling apps/connect/database/cdc apps/connect/shared/tabular "
		runtime = "apps/connect/worker/task apps/connect/worker/state apps/connect/worker/plan apps/connect/worker/member "
	)
	return slices.Concat(
		group(job{name: "postgres", watches: workers + "apps/connect/connectors/postgres"},
			job{name: "capture-sync", packages: "apps/connect/connectors/postgres/capture", run: "Sync", watches: capture},
			job{name: "capture", packages: "apps/connect/connectors/postgres/capture", watches: capture},
			job{name: "sink", packages: "apps/connect/connectors/postgres/...", watches: sink}),
		group(job{name: "mysql", watches: workers + "apps/connect/connectors/mysql"},
			job{name: "stream", packages: "apps/connect/connectors/mysql/capture", run: "TestStream", watches: capture},
			job{name: "sync", packages: "apps/connect/connectors/mysql/capture", run: "TestSync", watches: capture},
			job{name: "capture", packages: "apps/connect/connectors/mysql/capture", watches: capture},
			job{name: "sink", packages: "apps/connect/connectors/mysql/sink apps/connect/connectors/mysql/dialect", watches: sink},
			job{name: "rest", packages: "apps/connect/connectors/mysql/..."}),
		group(job{name: "iceberg", watches: workers},
			job{name: "spark", packages: "apps/connect/connectors/iceberg", run: "Spark", role: ungated},
			job{name: "values", packages: "apps/connect/connectors/iceberg", run: "EdgeValues"},
			job{name: "columns", packages: "apps/connect/connectors/iceberg", run: "JSONShapes|TestColumns"},
			job{name: "sink", packages: "apps/connect/connectors/iceberg", watches: "apps/connect/shared/tabular"},
			job{name: "synced", packages: "apps/connect/connectors/iceberg/synced"},
			job{name: "rest", packages: "apps/connect/connectors/iceberg/..."}),
		group(job{name: "diff", packages: "apps/connect/tables/tablediff", watches: workers},
			job{name: "postgres", run: "OfEachTypeOfPostgres"},
			job{name: "mysql", run: "OfEachTypeOfMySQL"},
			job{name: "writes", run: "UnderWrites"},
			job{name: "rest"}),
		group(job{name: "connect", watches: workers},
			job{name: "values", packages: "apps/connect/database/dbsink",
				watches: "apps/connect/connectors/postgres/sink apps/connect/connectors/mysql/sink"},
			job{name: "objects", packages: "apps/connect/connectors/objects/...", watches: "persistence/objstore"},
			job{name: "files", packages: "apps/connect/connectors/files apps/connect/connectors/web"},
			job{name: "worker", packages: "sdk/connect/... apps/connect/worker/rest", watches: runtime}),
		group(job{name: "sync", packages: "tests/sync", watches: "apps/connect/tables/tablesync "},
			job{name: "seeds", run: "TestSeedsEndEqual", watches: capture + "apps/connect/connectors/mysql apps/connect/connectors/postgres"},
			job{name: "surrounded", run: "SurroundedSeeds", watches: capture + "apps/connect/tables/tablecli"},
			job{name: "blocks", run: "KillsInTheFirstCopy|TestBlocks", watches: capture + sink},
			job{name: "exact", run: "PipelinesAreExactOrStop", flags: "-seeds " + amount("2", "100"),
				watches: capture + sink + "apps/connect/worker/convert"},
			job{name: "targets-mariadb", run: "TestTargetsMySQL", subtests: "mariadb", watches: sink},
			job{name: "targets-mysql", run: "TestTargetsMySQL", watches: sink},
			job{name: "targets", run: "TestTargets", watches: sink},
			job{name: "iceberg", run: "SyncToIceberg", watches: "apps/connect/connectors/iceberg"},
			job{name: "nessie", run: "SyncToNessie", role: ungated},
			job{name: "rest"}),
		group(job{name: "pipelines", packages: "tests/connect", watches: workers},
			job{name: "sync-trouble", run: "^TestSyncCommand(InTrouble|Types)",
				watches: "apps/connect/tables/tablecli"},
			job{name: "sync", run: "^TestSync(Command|Tutorial)",
				watches: "apps/connect/tables/tablecli docs/connect/table-sync.md"},
			job{name: "debezium", run: "EqualDebeziums", watches: capture},
			job{name: "migrations", run: "TestMigrations", watches: capture +
				"apps/connect/connectors/mysql apps/connect/connectors/postgres"},
			job{name: "takeover-mysql", run: "TakeoverOfMySQL", watches: "apps/connect/worker/takeover"},
			job{name: "takeover-postgres", run: "Takeover", watches: "apps/connect/worker/takeover"},
			job{name: "failover", run: "Failover", env: allRounds},
			job{name: "restore", run: "AfterARestore|EndBeforeTheirOffsets", env: allRounds},
			job{name: "memory", run: "PollingMemory", env: allRounds},
			job{name: "nessie", run: "Nessie", role: ungated},
			job{name: "iceberg", run: "Iceberg|ToAQuery|SecondWriter", watches: "apps/connect/connectors/iceberg"},
			job{name: "mysql", run: "MySQL", watches: "apps/connect/connectors/mysql"},
			job{name: "postgres", run: "Killed|ToABucket", watches: runtime + "apps/connect/connectors/postgres"},
			job{name: "rest"}),
	)
}

func deployJobs() []*job {
	manual := job{name: "manual", packages: "tests/manual", watches: "docs README.md cmd", needs: "docs web"}
	pages := func(name, pattern string) job { return job{name: name, run: "DocumentedCommands", subtests: pattern} }
	frameworks := manual
	frameworks.needs = "frameworks"
	frameworks.env = allRounds
	frameworks.watches = "docs/develop/flink.md docs/develop/spark.md docs/start/spring-boot.md"
	return slices.Concat(
		group(job{name: "chart", packages: "tests/packages", watches: "deploy apps/kubernetes", needs: "deploy",
			env: allRounds},
			job{name: "applies", run: "ChartApplies"},
			job{name: "logins", run: "ChartLogins"},
			job{name: "stores", run: "ChartStores"},
			job{name: "life", run: "ChartLife$"},
			job{name: "everything", run: "ChartLifeWithEverything"},
			job{name: "growth", run: "ChartGrows"},
			job{name: "volumes", run: "ChartReplaces"},
			job{name: "quorum", run: "ChartRecoversQuorum"},
			job{name: "founders", run: "ChartRecoversWithout"},
			job{name: "restore-cluster", run: "ChartRestoresCluster"},
			job{name: "restore-topics", run: "ChartRestoresTopics"},
			job{name: "upgrade-oauth", run: "FromRelease", subtests: "oauth", needs: "last-release"},
			job{name: "upgrade-mtls", run: "FromRelease", subtests: "mtls", needs: "last-release"},
			job{name: "upgrade", run: "FromRelease", needs: "last-release"},
			job{name: "rest", run: "TestChart", watches: "deploy/helm"}),
		group(job{name: "platforms", packages: "tests/packages", needs: "emulators"},
			job{name: "arm64", run: "OnArm64", needs: "arm64-build", role: ungated},
			job{name: "windows", run: "OnWindows", needs: "windows-build", role: ungated}),
		group(job{name: "containers", packages: "tests/packages", needs: "deploy podman",
			watches: "deploy/Containerfile deploy/image-root deploy/kafka-image apps/kafkaimage apps/health"},
			job{name: "rules", packages: "apps/kafkaimage"},
			job{name: "production", run: "ContainersOfTheProduction"},
			job{name: "compose", run: "ContainersFromCompose"},
			job{name: "testcontainers", run: "ContainersOfTestcontainers"}),
		group(frameworks, pages("flink", "^flink"), pages("spark", "^spark"), pages("spring", "^spring-boot"),
			pages("testing", "^testing-(java|python)")),
		// This page cannot be split: its last command alone takes more than three minutes.
		[]*job{{name: "manual/chaos", packages: "tests/manual", run: "DocumentedCommands", subtests: "^chaos",
			needs: "docs", env: allRounds, role: ungated, usual: times{248, 47}}},
		group(manual, pages("a-c", "^[a-c]"), pages("d-m", "^[d-m]"), pages("n-z", "^[n-z]"), job{name: "rest"}),
		[]*job{
			{name: "packages", packages: "tests/packages", watches: "deploy apps/health .ci/release", needs: "deploy"},
			{name: "tools/ci", packages: "tests/ci", watches: ".ci"},
			{name: "tools/bench", packages: "tests/bench/... tests/peers/... tests/wire"},
		},
	)
}

const sim = `"$BIN/troupe" sim --jobs 1 `

func simulatorJobs() []*job {
	replay := "go test -count=1 -vet=off " + buildFlags[synctests][0]
	return slices.Concat(
		group(job{name: "sim", watches: broker + "sim"},
			job{name: "racks", script: sim + "--racks --seeds " + amount("20", "1000")},
			job{name: "queues", script: sim + "--queues --seeds " + amount("100", "5000"), watches: "actors/share"},
			job{name: "lasting", script: sim + "--lasting --seeds " + amount("60", "2000")},
			job{name: "swarm", script: sim + "--swarm --seeds " + amount("100", "2000")},
			job{name: "migration", script: sim + "--migration --seeds " + amount("20", "500")},
			job{name: "greedy", script: sim + "--greedy --seeds " + amount("24", "2000")},
			job{name: "stories", packages: "sim/story"},
			job{name: "stored", packages: "sim"}),
		inParts(6, job{name: "bugs", script: sim + "--mutants --part %d --parts %d", watches: broker + "sim",
			needs: "bugs-build"}),
		group(job{name: "bugs", packages: "sim/mutant"},
			job{name: "mirrors", run: "MirrorBugsAreFound", flags: "-mirror-seeds 100", watches: "apps/mirror",
				needs: "synctests-build", lanes: 2},
			job{name: "named"}),
		group(job{name: "chaos", variant: synctests, env: "TROUPE_FULL=0", needs: "synctests-build", watches: clients},
			job{name: "harness", packages: "sdk/chaos", flags: "-chaos.strict"},
			job{name: "streams", packages: "sdk/streams", run: "UnderChaos",
				flags: "-chaos.strict -chaos.seeds " + amount("10", "1000")},
			job{name: "client", packages: "tests/sdk", run: "UnderChaos",
				flags: "-chaos.strict -chaos.seeds " + amount("30", "2000")},
			job{name: "mirrors", packages: "sim/mirrors", flags: "-seeds " + amount("40", "1000"),
				watches: "apps/mirror"},
			// These seeds have found a compacted copy that a failback emptied, a member that was
			// expelled without notice, and a Sync that asked a replaced leader.
			job{name: "known", script: replay + " ./sim/mirrors -first-seed 752 -seeds 1\n" +
				replay + " ./tests/sdk -run TransactUnderChaos -chaos.strict -chaos.seed 1135\n" +
				replay + " ./tests/sdk -run TablesUnderChaos -chaos.strict -chaos.seed 648"}),
	)
}

// raceJobs run the race detector where goroutines meet. They leave out
//   - tests that count allocations, which need inlining;
//   - long tests that have a single goroutine;
//   - a test that meets a race within nats-server 2.15.2: when a leaf node connects, it reads the
//     weight of a queue group that another connection may be storing;
//   - a get of 16 MiB, which the detector slows tenfold, beyond the time that a node allows it;
//   - tests on sdk/chaos, whose virtual clock orders goroutines unseen by the detector;
//   - faults of the disk under Pebble, whose race build asserts that no compaction fails.
func raceJobs() []*job {
	const skip = "Alloc|AreCheap|^Test(LeafNodeOfCluster|ACrashWhileMarkersAreRemoved|ACrashAtEveryStepOfAPass|" +
		"OnlyDamagedBatchesAreLost|DoctorOverTime|LargestMessageCanBeRead)$"
	few := "TROUPE_FULL=" + amount("0", "1")
	return slices.Concat(
		group(job{name: "race", variant: race, skip: skip, needs: "race-build"},
			job{name: "node-a-l", packages: "node", run: "^Test[A-L]"},
			job{name: "node", packages: "node/..."},
			job{name: "actors", packages: "actors/registry actors/registry/validation actors/stage"},
			job{name: "kafka", packages: "transport/kafka/..."},
			job{name: "transport", packages: "transport/..."},
			job{name: "scripts", packages: "cmd/troupe", run: "^TestScripts$", env: few},
			job{name: "commands", packages: "cmd/...", env: few},
			job{name: "log", packages: "persistence/log", env: few},
			job{name: "persistence", env: few, packages: "persistence/bufpool persistence/journal " +
				"persistence/objstore/... persistence/record persistence/vfs"},
			job{name: "sdk", packages: "sdk sdk/admin sdk/embed", env: few},
			job{name: "internal", packages: "internal/client/... internal/registry/...", env: few},
			job{name: "worker", packages: "sdk/connect/... apps/connect/worker/task", env: few},
			job{name: "connectors", packages: "apps/connect/connectors/files apps/connect/worker/rest apps/connect/connectors/web", env: few},
			job{name: "backups", packages: "apps/backups apps/mirror", env: few},
			job{name: "runner", packages: "sdk/schema sdk/streams/internal/query sdk/streams/internal/runner", env: few},
			job{name: "streams", packages: "sdk/streams", env: "TROUPE_FULL=0", run: "^Test(CountsContinue|Coalesced|" +
				"GlobalTable|LostOffsets|MetricsOfSeveral|QueriesOfTables|QueriesAreComplete|ResetDeletes|StatusShows)"}),
		group(job{name: "race", variant: raceInBinary, needs: "race-build", env: "TROUPE_TEST_BINARY=$BIN/race/troupe"},
			job{name: "mirror", packages: "tests/mirror", env: few, watches: "apps/mirror"},
			job{name: "pipeline", packages: "tests/connect", run: amount("FromADatabaseToABucket", "ToABucket|Killed"),
				watches: workers}),
	)
}

const suite = `env TROUPE_TEST_BINARY="$BIN/troupe" tests/suites/run --port "$PORT" `

func suiteJobs() []*job {
	of := func(name string, parts int, watches, needs string) []*job {
		return inParts(parts, job{name: "suites/" + name, script: suite + name + " --part %d %d", needs: needs,
			watches: "tests/suites " + watches, env: "KGO_TEST_RECORDS=" + amount("100000", "500000")})
	}
	return slices.Concat(
		of("librdkafka", 1, ports, ""),
		of("librdkafka-c", 6, ports, "librdkafka-c"),
		of("kafka-python", 1, ports, ""),
		of("franz-go", 2, ports, ""),
		of("java-tools", 3, ports, ""),
		of("nats-go", 3, "actors/jetstream transport/nats", ""),
		of("registry-python", 1, "actors/registry transport/registry", ""),
	)
}

// group returns jobs that share a name's prefix and defaults. Their lists add to the common ones.
func group(common job, members ...job) (jobs []*job) {
	for _, j := range members {
		j.name = common.name + "/" + j.name
		j.packages = cmp.Or(j.packages, common.packages)
		j.run = cmp.Or(j.run, common.run)
		j.skip = cmp.Or(j.skip, common.skip)
		j.variant = cmp.Or(j.variant, common.variant)
		j.lanes = cmp.Or(j.lanes, common.lanes)
		j.env = common.env + " " + j.env
		j.needs += " " + common.needs
		j.watches += " " + common.watches
		jobs = append(jobs, &j)
	}
	return jobs
}

// inParts splits a job whose script takes the number of a part, and then the number of parts.
func inParts(parts int, whole job) (jobs []*job) {
	for part := 1; part <= parts; part++ {
		j := whole
		if parts > 1 {
			j.name += fmt.Sprint("/", part)
		}
		j.script = fmt.Sprintf(j.script, part, parts)
		jobs = append(jobs, &j)
	}
	return jobs
}
