// Command growth measures costs of one broker that must not grow faster than its work. It measures
// each cost at two sizes and prints both figures and their quotient. The larger size is ten times
// the smaller one, so a quotient well above 10 is too much. The cost "requests" divides by the
// growth of the response, so its quotients should be near 1.
//
//	go run ./tests/bench/growth [-sizes 2000,20000] [-set name=value] [COST...]
//
// Brokers run on free loopback ports, one at a time.
//
// These environment variables are read:
//
//	TROUPE_BIN         the binary to measure; built if empty
//	TROUPE_PEERS_DATA  the directory for data, instead of the temporary one
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// cost is a quantity that is measured at two sizes.
type cost struct {
	name  string
	what  string
	sizes [2]int
	// compare measures the cost at both sizes and prints the result.
	compare func(b *bench, sizes [2]int) error
}

// figure is one result of a measurement. Its name ends with the unit.
type figure struct {
	name  string
	value float64
}

var costs = []cost{
	{"stop", "a clean stop, with a new record in each of N partitions",
		[2]int{5000, 50_000}, sideBySide(measureStop)},
	{"rest", "N partitions become idle after a retention check", [2]int{2000, 20_000}, sideBySide(measureRest)},
	{"left", "memory that N consumers leave behind when they disconnect while polling",
		[2]int{500, 5000}, sideBySide(measureLeft)},
	{"wake", "one record for which N consumers wait", [2]int{500, 5000}, sideBySide(measureWake)},
	{"kill", "the first fetch after SIGKILL, with a new record in each of N partitions",
		[2]int{5000, 50_000}, sideBySide(measureKill)},
	{"metrics", "GET /metrics, with N partitions in use", [2]int{5000, 50_000}, sideBySide(measureMetrics)},
	{"buckets", "N key-value buckets that a NATS client creates one after the other",
		[2]int{200, 2000}, sideBySide(measureBuckets)},
	{"watchers", "N watchers of a key-value bucket, each for another key, and a put for each",
		[2]int{500, 5000}, sideBySide(measureWatchers)},
	{"requests", "each Kafka and JetStream request, beside N topics, groups, ACLs and more",
		[2]int{200, 2000}, compareRequests},
}

func main() {
	sizes := flag.String("sizes", "", "two sizes with a comma between them; each cost has its own if empty")
	var sets settings
	flag.Var(&sets, "set", "a setting of the broker, name=value; may be repeated")
	flag.Usage = usage
	flag.Parse()
	if err := run(*sizes, sets, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "growth:", err)
		os.Exit(1)
	}
}

func usage() {
	fmt.Fprintln(os.Stderr, "usage: go run ./tests/bench/growth [flags] [COST...]\n\nWithout a COST all are measured. N is the size:")
	for _, c := range costs {
		fmt.Fprintf(os.Stderr, "  %-8s %s\n", c.name, c.what)
	}
	fmt.Fprintln(os.Stderr)
	flag.PrintDefaults()
}

type settings []string

func (s *settings) String() string { return strings.Join(*s, " ") }

func (s *settings) Set(one string) error {
	*s = append(*s, one)
	return nil
}

func run(sizes string, sets settings, names []string) error {
	for _, n := range names {
		if !slices.ContainsFunc(costs, func(c cost) bool { return c.name == n }) {
			return fmt.Errorf("unknown cost %q: see --help", n)
		}
	}
	folder, err := os.MkdirTemp(os.Getenv("TROUPE_PEERS_DATA"), "troupe-growth-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	binary := os.Getenv("TROUPE_BIN")
	if binary == "" {
		binary = filepath.Join(folder, "troupe")
		if out, err := exec.Command("go", "build", "-o", binary, "./cmd/troupe").CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
	}
	for _, c := range costs {
		if len(names) > 0 && !slices.Contains(names, c.name) {
			continue
		}
		if sizes != "" {
			c.sizes, err = twoSizes(sizes)
			if err != nil {
				return err
			}
		}
		fmt.Printf("%s: %s\n", c.name, c.what)
		if err := c.compare(&bench{binary: binary, folder: folder, sets: sets}, c.sizes); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return nil
}

func twoSizes(text string) (sizes [2]int, err error) {
	small, large, _ := strings.Cut(text, ",")
	sizes[0], err = strconv.Atoi(small)
	if err == nil {
		sizes[1], err = strconv.Atoi(large)
	}
	if err != nil || sizes[0] <= 0 || sizes[1] <= sizes[0] {
		return sizes, fmt.Errorf("-sizes %s: write two numbers, as in 2000,20000", text)
	}
	return sizes, nil
}

// atBothSizes measures with a new broker for each size.
func atBothSizes[T any](b *bench, sizes [2]int, measure func(*bench, int) (T, error)) (found [2]T, err error) {
	for i, size := range sizes {
		found[i], err = measure(b, size)
		if err := errors.Join(err, b.end()); err != nil {
			return found, err
		}
	}
	return found, nil
}

// sideBySide returns a comparison that prints the figures of both sizes and their quotient.
func sideBySide(measure func(b *bench, size int) ([]figure, error)) func(*bench, [2]int) error {
	return func(b *bench, sizes [2]int) error {
		found, err := atBothSizes(b, sizes, measure)
		if err != nil {
			return err
		}
		for i, small := range found[0] {
			large := found[1][i]
			fmt.Printf("  %-22s %6d: %10.2f   %6d: %10.2f   x%.1f\n",
				small.name, sizes[0], small.value, sizes[1], large.value, large.value/max(small.value, 0.01))
		}
		return nil
	}
}
