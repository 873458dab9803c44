// Package compare runs the same scripts on two builds, and compares what they do. By default these
// are the last release and this checkout. It needs the history of git, PostgreSQL and Helm.
//
//	go test -tags integration ./tests/compare
//	go test -tags integration ./tests/compare -run Two -older d5dbb710 -newer COMMIT
//
// With -v -show, it prints every result. Releases come from the directory TROUPE_RELEASES, or else
// from tests/releases/build.
//
// # What must be equal
//
// A script has no expected values: the older build supplies them. Its run is compared with a
// "fresh" run of the newer build, and with a "continued" run that changes builds at the step
// upgrade. Exit codes, JSON, CSV and effects count. Messages and tables for people do not.
//
// Additions pass: a new field, column, flag, setting, metric or chart object, and a new element in
// a list of named things. Any other list must stay as it is, since one more job, row or network
// rule is a changed effect.
//
// Every other difference needs a pattern in testdata/corrections.yaml, with the reason why the
// older result was wrong. A pattern that matches nothing fails too. After a release, change
// lastRelease and delete all corrections.
//
// # An upgrade in place
//
// TestUpgradeInPlace replaces the nodes and the worker of a secured cluster while its clients run.
// Every command that only reads must keep its exit code and the types in its JSON. A new command
// must be listed in readers_test.go, as one that reads or as one that does not.
//
// # Scripts
//
// Each testdata/*.txtar has a step in each line, followed by the files of its working directory.
// Single quotes keep words together. A run has its own node and database. Steps and files can use
// $KAFKA, $STANDBY, $REGISTRY, $WORKER, $PGPORT, $DATABASE and $WORK.
//
//	troupe ARG...      a client command: its exit code, and its output with --json or of consume
//	local ARG...       the same for a command that takes no broker
//	send TOPIC VALUE [FLAG]...  produces one record
//	work GROUP TOPIC [FLAG]...  takes all due jobs in order, and waits for the dead letters
//	sql STATEMENTS     the rows, as text
//	files PATTERN      the names and lines of files
//	csv PATH           an export of the console
//	reference NAME     flags, settings or metrics, from "troupe config NAME"
//	chart ARG...       the objects of "helm template"
//	start ARG..., stop runs a client command in the background, and interrupts it
//	standby            starts a second cluster
//	upgrade            restarts the nodes; all later steps use the run's second build
//	vary NAME...       from here on, these fields and columns differ by chance; NAME? may be absent
//
// So that two equal failures do not pass, each step must succeed on the older build, and output
// that is compared must not be empty. These prefixes change a step:
//
//	! STEP             must fail on the older build
//	? STEP             may fail, or have no output: for sloppy input
//	sorted STEP        has lines in no fixed order
//	await REGEXP STEP  is repeated until its output matches; never wait for a time
//
// Addresses, UUIDs and times from 2025 on are masked, so give test data earlier dates.
package compare
