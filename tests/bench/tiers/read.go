package main

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func measureRead(b *bench) error {
	n, _, _, err := b.filled(b.megabytes, true, coldSettings())
	if err == nil {
		err = b.awaitCold(n, recordsOf(b.megabytes))
	}
	for _, measure := range []func(*node) error{b.measureScan, b.measureFirstRecord, b.measureManyReaders} {
		if err == nil {
			err = measure(n)
		}
	}
	return err
}

// measureScan has one connection for each partition, to the broker and to the store in turn.
func (b *bench) measureScan(n *node) error {
	var reads, downloads, cpus []float64
	megabytes := float64(b.megabytes)
	for range b.rounds {
		if err := n.restart(b.store.client.EndpointURL().String()); err != nil {
			return err
		}
		began := time.Now()
		if err := b.download(); err != nil {
			return err
		}
		downloads = append(downloads, megabytes/time.Since(began).Seconds())
		began, cpu := time.Now(), n.cpu()
		err := inParallel(partitions, func(p int) error { return b.read(n, p, 0, int64(recordsOf(b.megabytes))) })
		if err != nil {
			return err
		}
		reads = append(reads, megabytes/time.Since(began).Seconds())
		cpus = append(cpus, (n.cpu()-cpu)/megabytes*1000)
	}
	printRatio("MB/s", reads, "download", downloads)
	printFigure("the broker's CPU s/GB", median(cpus))
	return nil
}

// download reads the objects of each partition one after the other.
func (b *bench) download() error {
	var folders [][]string
	for o := range b.store.client.ListObjectsIter(b.ctx, bucket, minio.ListObjectsOptions{Prefix: "bench/topics/", Recursive: true}) {
		if o.Err != nil {
			return o.Err
		}
		if len(folders) == 0 || path.Dir(folders[len(folders)-1][0]) != path.Dir(o.Key) {
			folders = append(folders, nil)
		}
		folders[len(folders)-1] = append(folders[len(folders)-1], o.Key)
	}
	return inParallel(len(folders), func(i int) error {
		buffer := make([]byte, 1<<20)
		for _, name := range folders[i] {
			body, _, _, err := minio.Core{Client: b.store.client}.GetObject(b.ctx, bucket, name, minio.GetObjectOptions{})
			if err != nil {
				return err
			}
			// The struct hides Discard's ReadFrom, whose buffer is small.
			_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, buffer)
			if err := cmp.Or(err, body.Close()); err != nil {
				return err
			}
		}
		return nil
	})
}

// measureFirstRecord reads in the middle of each partition, with nothing of it in the cache.
func (b *bench) measureFirstRecord(n *node) error {
	var millis []float64
	b.store.delay.Store(int64(b.delay))
	middle := int64(recordsOf(b.megabytes) / 2)
	for range b.rounds {
		if err := n.restart(b.store.proxy.URL); err != nil {
			return err
		}
		for p := range partitions {
			began := time.Now()
			if err := b.read(n, p, middle, middle+1); err != nil {
				return err
			}
			millis = append(millis, millisSince(began))
		}
	}
	printFigure(fmt.Sprintf("first record, %s added, ms", b.delay), median(millis))
	return nil
}

// measureManyReaders has readers at offsets all over the topic, beside a producer of another topic.
func (b *bench) measureManyReaders(n *node) error {
	const recordsEach = 2000
	if err := n.restart(b.store.client.EndpointURL().String()); err != nil {
		return err
	}
	if _, err := kadm.NewClient(n.client).CreateTopic(b.ctx, 1, 1, nil, "tail"); err != nil {
		return err
	}
	began := time.Now()
	alone, err := b.produceWhile(n, func() bool { return time.Since(began) < 3*time.Second })
	if err != nil {
		return err
	}
	var beside []float64
	var finished atomic.Int64
	end := int64(recordsOf(b.megabytes))
	err = inParallel(b.readers+1, func(i int) (err error) {
		if i == b.readers {
			beside, err = b.produceWhile(n, func() bool { return finished.Load() < int64(b.readers) })
			return err
		}
		defer finished.Add(1)
		from := end * int64(i) / int64(b.readers)
		return b.read(n, i%partitions, from, min(from+recordsEach, end))
	})
	if err != nil {
		return err
	}
	printFigure(fmt.Sprintf("%d readers: most resident memory, MiB", b.readers), n.peakMemory())
	printRatio("a producer meanwhile, p50 in ms", beside, "alone", alone)
	printRatio("the same, p99", []float64{quantile(beside, 0.99)}, "alone", []float64{quantile(alone, 0.99)})
	return nil
}

// produceWhile writes single records, at least one, and returns the milliseconds of each.
func (b *bench) produceWhile(n *node, goOn func() bool) (millis []float64, err error) {
	for err == nil && (millis == nil || goOn()) {
		began := time.Now()
		err = n.client.ProduceSync(b.ctx, &kgo.Record{Topic: "tail", Value: []byte("one")}).FirstErr()
		millis = append(millis, millisSince(began))
		time.Sleep(5 * time.Millisecond)
	}
	return millis, err
}

// inParallel calls work for each number below count, and returns the first error.
func inParallel(count int, work func(int) error) error {
	errs := make([]error, count)
	var running sync.WaitGroup
	for i := range count {
		running.Go(func() { errs[i] = work(i) })
	}
	running.Wait()
	return cmp.Or(errs...)
}
