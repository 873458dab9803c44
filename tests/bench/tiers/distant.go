package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// distantDelay leaves the cores idle, so that only the number of requests in flight counts.
	distantDelay = time.Second
	// distantReaders is the number of partitions, and of the downloads that they are compared with.
	distantReaders = 64
	// distantBlocks is how many megabytes each of them reads.
	distantBlocks = 8
)

// measureDistant reads from the second megabyte on, when the indexes are cached.
func measureDistant(b *bench) error {
	const first, each = 1e6 / valueBytes, (1 + distantBlocks) * 1e6 / valueBytes
	n, err := b.startCluster("log.initial.task.delay.ms=0")
	for _, step := range []func() error{
		func() error { return b.createTopic(n, distantReaders, true, coldSettings()) },
		func() error { return b.produce(n, distantReaders, each) },
		func() error { return b.uploadRest(n, each) },
		func() error { return b.awaitCold(n, each) },
	} {
		if err == nil {
			err = step()
		}
	}
	rateOf := func(work func(int) error) float64 {
		began := time.Now()
		err = cmp.Or(err, inParallel(distantReaders, work))
		return distantReaders * distantBlocks / time.Since(began).Seconds()
	}
	var reads, downloads []float64
	for i := 0; err == nil && i < b.rounds; i++ {
		b.store.delay.Store(0)
		folders, listErr := b.listObjects()
		if err := cmp.Or(listErr, n.restart(b.store.proxy.URL)); err != nil {
			return err
		}
		rateOf(func(p int) error { return b.read(n, p, 0, 1) })
		b.store.delay.Store(int64(distantDelay))
		reads = append(reads, rateOf(func(p int) error { return b.read(n, p, first, each) }))
		downloads = append(downloads, rateOf(func(p int) error { return b.downloadBlocks(folders[p]) }))
	}
	if err == nil {
		b.printRatio(fmt.Sprintf("MB/s with %s added", distantDelay), reads, "downloads", downloads)
	}
	return err
}

// downloadBlocks gets a megabyte with each request, one after the other.
func (b *bench) downloadBlocks(objects []minio.ObjectInfo) error {
	largest, buffer := objects[0], make([]byte, 64<<10)
	for _, o := range objects {
		if o.Size > largest.Size {
			largest = o
		}
	}
	var options minio.GetObjectOptions
	err := options.SetRange(0, 1e6-1)
	for i := 0; err == nil && i < distantBlocks; i++ {
		time.Sleep(distantDelay)
		err = b.downloadObject(largest.Key, options, buffer)
	}
	return err
}
