package main

import (
	"cmp"
	"math/rand/v2"
	"syscall"
	"time"
)

// segmentFigures are the results of [bench.segmentRound].
var segmentFigures = []string{"start until a read, ms", "100 reads at any offset, ms", "memory, MiB",
	"writing 20 MB, ms", "recovery until a read, ms"}

// measureSegments has local segments of a megabyte, as many as 1 TB and 10 GB have by default.
func measureSegments(b *bench) error {
	const few, many = 10, 1000
	figures := map[int]map[string][]float64{few: {}, many: {}}
	for i := range 2 * b.rounds {
		count := []int{few, many}[i%2]
		values, err := b.segmentRound(count)
		if err != nil {
			return err
		}
		for j, name := range segmentFigures {
			figures[count][name] = append(figures[count][name], values[j])
		}
		b.clear()
	}
	for _, name := range segmentFigures {
		b.printRatio(name, figures[many][name], "10 segments", figures[few][name])
	}
	return nil
}

func (b *bench) segmentRound(segments int) (values []float64, err error) {
	n, _, _, err := b.filled(segments, false, map[string]*string{"segment.bytes": new("1048576")})
	if err != nil {
		return nil, err
	}
	measure := func(work func() error) {
		began := time.Now()
		err = cmp.Or(err, work())
		values = append(values, millisSince(began))
	}
	read := func(p int) error {
		offset := rand.Int64N(int64(recordsOf(segments)))
		return b.read(n, p%partitions, offset, offset+1)
	}
	start := func() error { return cmp.Or(n.start(b.store.proxy.URL), inParallel(partitions, read)) }
	n.end(syscall.SIGTERM)
	measure(start)
	measure(func() (err error) {
		for p := range 100 {
			err = cmp.Or(err, read(p))
		}
		return err
	})
	values = append(values, n.peakMemory())
	measure(func() error { return b.produce(n, partitions, recordsOf(20)) })
	n.end(syscall.SIGKILL)
	measure(start)
	return values, err
}
