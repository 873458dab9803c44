//go:build integration

package differential

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
)

var (
	seeds  = flag.Int("seeds", 1, "number of seeds")
	first  = flag.Uint64("seed", 1, "the first seed")
	target = flag.String("broker", "", "HOST:PORT of a running broker; empty: start one of this checkout")
)

const (
	partitions = 3
	requests   = 150 // per seed
)

// TestAcknowledgedRecordsAreReadBack runs each seed against the broker.
func TestAcknowledgedRecordsAreReadBack(t *testing.T) {
	address := *target
	if address == "" {
		address = broker.Serve(t, nil)
	}
	for i := range *seeds {
		seed := *first + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runSeed(t, address, seed) })
	}
}

// runSeed sends the requests of one seed and has every client read the acknowledged records.
func runSeed(t *testing.T, address string, seed uint64) {
	g := &seedRun{t: t, r: rand.New(rand.NewPCG(seed, 1)), address: address, topic: fmt.Sprintf("differential-%d-%d", seed, now), wire: dial(t, address)}
	g.createTopic()
	old := g.servesOldClients()
	for range requests {
		if old && g.r.IntN(3) == 0 {
			g.sendOld()
		} else {
			g.send()
		}
	}
	g.produce(old)
	for _, reader := range readers(old) {
		t.Run(reader.name, func(t *testing.T) {
			for p, want := range g.log {
				found := reader.read(t, address, g.topic, int32(p), len(want))
				if why := difference(found, want, reader.format); why != "" {
					t.Errorf("partition %d: %s", p, why)
				}
			}
		})
	}
}

// seedRun is the run of one seed. log has the acknowledged records of each partition.
type seedRun struct {
	t       *testing.T
	r       *rand.Rand
	address string
	topic   string
	wire    *wire
	log     [partitions][]stored
}

// createTopic creates the seed's topic. It accepts large batches.
func (g *seedRun) createTopic() {
	g.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(g.address), kgo.DisableClientMetrics())
	if err != nil {
		g.t.Fatal(err)
	}
	defer client.Close()
	most := "10000000"
	if _, err := kadm.NewClient(client).CreateTopic(context.Background(), partitions, 1, map[string]*string{"max.message.bytes": &most}, g.topic); err != nil {
		g.t.Fatal(err)
	}
}

// servesOldClients reports whether the broker serves message formats 0 and 1. The versions of Fetch
// show that. Those of Produce do not: Kafka 4 announces versions that it refuses.
func (g *seedRun) servesOldClients() bool {
	g.t.Helper()
	resp := kmsg.NewPtrApiVersionsResponse()
	g.wire.request(kmsg.NewPtrApiVersionsRequest(), resp)
	fetch := slices.IndexFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == 1 })
	return fetch >= 0 && resp.ApiKeys[fetch].MinVersion == 0
}

// send sends a batch of format 2.
func (g *seedRun) send() {
	g.t.Helper()
	k := &kinds[0]
	if g.r.IntN(2) == 0 {
		k = &kinds[g.r.IntN(len(kinds))]
	}
	codec, records := int8(g.r.IntN(5)), randomRecords(g.r)
	version := int16(7 + g.r.IntN(5)) // zstd is allowed from 7 on
	g.produceRaw(fmt.Sprintf("%s, codec %d, Produce %d", k.name, codec, version), k.codes, version, k.batch(g.r, codec, records), records)
}

// sendOld sends a message set of format 0 or 1.
func (g *seedRun) sendOld() {
	g.t.Helper()
	k := &oldKinds[0]
	if g.r.IntN(2) == 0 {
		k = &oldKinds[g.r.IntN(len(oldKinds))]
	}
	format, codec, version := int8(g.r.IntN(2)), int8(g.r.IntN(4)), int16(g.r.IntN(3))
	set, kept := k.set(g.r, format, codec, randomRecords(g.r))
	g.produceRaw(fmt.Sprintf("%s, format %d, codec %d, Produce %d", k.name, format, codec, version), k.codes, version, set, kept)
}

// produceRaw sends bytes to a random partition. If they are acknowledged, it records what must be
// stored.
func (g *seedRun) produceRaw(how string, codes []int16, version int16, bytes []byte, records []stored) {
	g.t.Helper()
	p := g.r.IntN(partitions)
	code, offset := g.wire.produce(version, g.topic, int32(p), bytes)
	if len(codes) == 0 {
		codes = []int16{ok}
	}
	if !slices.Contains(codes, code) {
		g.t.Errorf("%s: error code %d, want one of %v", how, code, codes)
	}
	if code == ok && len(bytes) > 0 { // Kafka also acknowledges an empty record set
		g.keep(p, offset, how, records)
	}
}

// keep adds acknowledged records to the log and checks their offset.
func (g *seedRun) keep(partition int, offset int64, how string, records []stored) {
	g.t.Helper()
	log := &g.log[partition]
	if want := int64(len(*log)); offset != want {
		g.t.Errorf("%s: offset %d, want %d", how, offset, want)
		if offset < 0 || offset > want+1_000_000 {
			return
		}
		// Continue at that offset, so that the error is reported once.
		*log = append(*log, make([]stored, max(offset-want, 0))...)[:offset]
	}
	for _, s := range records {
		s.offset = int64(len(*log))
		s.how = how
		*log = append(*log, s)
	}
}

// difference describes the first difference between the records that a client has read and those
// that were acknowledged. It is empty if there is none.
func difference(found, want []stored, format int8) string {
	for i, s := range want {
		if format < 2 {
			s.headers = nil
		}
		if format < 1 {
			s.time = -1
		}
		if i == len(found) {
			return fmt.Sprintf("read only %d of %d records", i, len(want))
		}
		if got := found[i].String(); got != s.String() {
			return fmt.Sprintf("%s\nwas sent as (%s)\n%s", got, s.how, s)
		}
	}
	if len(found) > len(want) {
		return fmt.Sprintf("%s was never acknowledged", found[len(want)])
	}
	return ""
}
