//go:build integration

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

const fullTopic = "full"

// TestFullDisk fills the disk of a running broker. Appends must fail with KAFKA_STORAGE_ERROR, and
// acknowledged records must stay readable. Once there is room again, the same process or the next
// one must accept writes, and no acknowledged record may be missing.
func TestFullDisk(t *testing.T) {
	disk := smallDisk(t, 24<<20)
	b := broker.New(t, filepath.Join(disk, "data"))
	b.Start()
	b.CreateTopic(t, fullTopic, 3, nil)
	c := b.NewClient(t, kgo.DefaultProduceTopic(fullTopic), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	f := &filling{t: t, b: b, client: c}
	for round := range 3 {
		f.writeSome(20)
		ballast := filepath.Join(disk, "ballast")
		fill(t, ballast)
		leave(t, ballast, rand.Int64N(2<<20))
		f.writeUntilRefused()
		f.readBack()
		if round == 1 {
			b.Kill()
		}
		if err := os.Remove(ballast); err != nil {
			t.Fatal(err)
		}
		// The next process must also start after writes that the full disk has cut short.
		if round == 1 {
			b.Start()
		}
		f.writeUntilAccepted()
	}
	f.writeSome(20)
	b.Kill()
	b.Start()
	f.readBack()
}

// smallDisk mounts a small file system for the test and returns its directory.
func smallDisk(t *testing.T, bytes int) string {
	t.Helper()
	broker.Need(t, os.Geteuid() != 0, "a small disk has to be mounted, which only root may: run the test as root")
	dir := t.TempDir()
	err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", bytes))
	broker.Need(t, err != nil, fmt.Sprintf("a small disk cannot be mounted (%v): run the test where tmpfs may be mounted", err))
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

// fill writes a file that takes all free space.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for piece := make([]byte, 64<<10); len(piece) > 0; {
		if _, err := f.Write(piece); err != nil {
			piece = piece[:len(piece)/2]
		}
	}
}

// leave shortens the file so that so many bytes are free.
func leave(t *testing.T, path string, bytes int64) {
	t.Helper()
	info, err := os.Stat(path)
	if err == nil {
		err = os.Truncate(path, max(0, info.Size()-bytes))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// filling is a producer that records which of its values were acknowledged.
type filling struct {
	t      *testing.T
	b      *broker.Broker
	client *kgo.Client
	acked  []string
}

// write produces one record and keeps its value if it is acknowledged.
func (f *filling) write() error {
	value := fmt.Sprintf("%d-%0*d", len(f.acked), 1+rand.IntN(20000), 0)
	ctx, done := context.WithTimeout(context.Background(), 10*time.Second)
	defer done()
	err := f.client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr()
	if err == nil {
		f.acked = append(f.acked, value)
	}
	return err
}

func (f *filling) writeSome(n int) {
	f.t.Helper()
	for range n {
		if err := f.write(); err != nil {
			f.t.Fatal(err)
		}
	}
}

// writeUntilRefused produces until ten appends in a row fail with KAFKA_STORAGE_ERROR, so that
// every partition has refused some. Any other error fails the test.
func (f *filling) writeUntilRefused() {
	f.t.Helper()
	for refused, tries := 0, 0; refused < 10; tries++ {
		err := f.write()
		switch {
		case errors.Is(err, kerr.KafkaStorageError):
			refused++
		case err != nil:
			f.t.Fatalf("an append to a full disk fails with %v", err)
		case tries > 2000:
			f.t.Fatal("the disk does not fill up")
		default:
			refused = 0
		}
	}
}

// writeUntilAccepted produces until six appends in a row succeed, so that every partition has
// accepted some.
func (f *filling) writeUntilAccepted() {
	f.t.Helper()
	end := time.Now().Add(15 * time.Second)
	for accepted := 0; accepted < 6; {
		err := f.write()
		switch {
		case err == nil:
			accepted++
		case time.Now().After(end):
			f.t.Fatalf("15 s after there was room again: %v", err)
		default:
			accepted = 0
			time.Sleep(20 * time.Millisecond)
		}
	}
}

// readBack checks that every acknowledged record can be read. Refused records may be there too: a
// refusal does not promise that nothing was written.
func (f *filling) readBack() {
	f.t.Helper()
	there := map[string]bool{}
	for _, r := range f.b.ReadAll(f.t, fullTopic, 3) {
		there[string(r.Value)] = true
	}
	missing := 0
	for _, value := range f.acked {
		if !there[value] {
			missing++
		}
	}
	if missing > 0 {
		f.t.Fatalf("%d of %d acknowledged records are missing", missing, len(f.acked))
	}
}
