//go:build integration

package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	goSide   = "go"
	javaSide = "java"
)

//go:embed Nexmark.java
var javaSource []byte

// bench has what all measurements share.
type bench struct {
	options
	generator *generator
	began     time.Time
	// folder has all files. close deletes it.
	folder    string
	classPath string
	broker    *broker
	report    report
}

// progress prints what the benchmark does.
func (b *bench) progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%4.0fs  %s\n", time.Since(b.began).Seconds(), fmt.Sprintf(format, args...))
}

// open builds the programs and starts the broker.
func (b *bench) open(ctx context.Context) (err error) {
	b.folder, err = os.MkdirTemp(os.Getenv("TROUPE_PEERS_DATA"), "troupe-nexmark-")
	if err != nil {
		return err
	}
	binary := os.Getenv("TROUPE_BIN")
	if binary == "" {
		b.progress("building the broker")
		binary = filepath.Join(b.folder, "troupe")
		if _, err := output(ctx, "go", "build", "-o", binary, "github.com/troupe-broker/troupe/cmd/troupe"); err != nil {
			return err
		}
	}
	if slices.Contains(b.sides, javaSide) {
		b.progress("building the Java side")
		if err := b.buildJava(ctx); err != nil {
			return fmt.Errorf("%w\n'-sides go' measures without Java", err)
		}
	}
	b.broker, err = startBroker(ctx, binary, b.folder, b.options)
	return err
}

// buildJava compiles Nexmark.java with those jars of tests/peers that an application needs.
func (b *bench) buildJava(ctx context.Context) error {
	const version = "4.3.1"
	root, err := output(ctx, "go", "list", "-m", "-f", "{{.Dir}}")
	if err != nil {
		return err
	}
	if _, err := output(ctx, "env", "KAFKA_VERSION="+version, filepath.Join(root, "tests", "peers", "kafka"), "install"); err != nil {
		return err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	classes := filepath.Join(b.folder, "classes")
	path := []string{classes}
	// javac reports a missing jar.
	for _, name := range []string{"kafka-streams-" + version, "kafka-clients-" + version, "rocksdbjni-*", "slf4j-api-*",
		"jackson-annotations-*", "jackson-core-*", "jackson-databind-*", "lz4-java-*", "snappy-java-*", "zstd-jni-*"} {
		jars, _ := filepath.Glob(filepath.Join(cache, "troupe-peers", "kafka-"+version, name+".jar"))
		path = append(path, jars...)
	}
	b.classPath = strings.Join(path, string(os.PathListSeparator))
	source := filepath.Join(b.folder, "Nexmark.java")
	if err := os.WriteFile(source, javaSource, 0o600); err != nil {
		return err
	}
	_, err = output(ctx, "javac", "-J-XX:TieredStopAtLevel=1", "-cp", b.classPath, "-d", classes, source)
	return err
}

// output runs a command and returns what it prints.
func output(ctx context.Context, name string, args ...string) (string, error) {
	var complaints strings.Builder
	command := exec.CommandContext(ctx, name, args...)
	command.Stderr = &complaints
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", name, err, complaints.String())
	}
	return strings.TrimSpace(string(out)), nil
}

func (b *bench) close() {
	if b.broker != nil {
		b.broker.close()
	}
	if err := os.RemoveAll(b.folder); err != nil {
		b.progress("%v", err)
	}
}

// measure adds the chosen rows to the report.
func (b *bench) measure(ctx context.Context) error {
	for _, q := range queries {
		needed := q.name == largeRow && (slices.Contains(b.rows, killRow) || slices.Contains(b.rows, restoreRow))
		if !needed && !slices.Contains(b.rows, q.name) {
			continue
		}
		found := row{Name: q.name, Sides: map[string]*figures{}}
		for _, side := range b.sides {
			t := b.newTrial(q, side)
			if err := t.run(ctx); err != nil {
				return fmt.Errorf("%s in %s: %w", q.name, side, err)
			}
			found.Sides[side] = &t.figures
		}
		b.report.Rows = append(b.report.Rows, found)
		ours, java := found.Sides[goSide], found.Sides[javaSide]
		if ours != nil && java != nil && ours.Results != java.Results {
			return fmt.Errorf("the final results of %s differ: %+v in Go, %+v in Java", q.name, ours.Results, java.Results)
		}
	}
	return nil
}
