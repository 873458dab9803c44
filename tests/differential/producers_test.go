//go:build integration

package differential

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

// produce has clients write a few records with each codec. They act as clients of several versions
// of Kafka.
func (g *seedRun) produce(old bool) {
	g.t.Helper()
	g.produceFranz("franz-go", 2, kversion.Stable(), 4)
	g.produceSarama(sarama.V2_8_0_0, 2, 4)
	if old {
		g.produceFranz("franz-go as of 0.10.2", 1, kversion.V0_10_2(), 3)
		g.produceSarama(sarama.V0_10_2_0, 1, 3)
		g.produceSarama(sarama.V0_8_2_0, 0, 2)
	}
}

// as returns the record as the broker stores it if the client writes the given message format.
func (s stored) as(format int8) stored {
	if format < 2 {
		s.headers = nil
	}
	if format < 1 {
		s.time = -1
	}
	return s
}

// produceFranz writes records with franz-go, with each codec up to the given one.
func (g *seedRun) produceFranz(name string, format int8, versions *kversion.Versions, codecs int) {
	g.t.Helper()
	all := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for codec := range codecs + 1 {
		opts := []kgo.Opt{kgo.SeedBrokers(g.address), kgo.MaxVersions(versions), kgo.ProducerBatchCompression(all[codec]), kgo.DisableClientMetrics(),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(5 * time.Millisecond)}
		if format < 2 {
			opts = append(opts, kgo.DisableIdempotentWrite())
		}
		client, err := kgo.NewClient(opts...)
		if err != nil {
			g.t.Fatal(err)
		}
		p, records := g.r.IntN(partitions), randomRecords(g.r)[:1]
		var sent []*kgo.Record
		for i := range records {
			records[i] = records[i].as(format)
			s := &records[i]
			r := &kgo.Record{Topic: g.topic, Partition: int32(p), Key: s.key, Value: s.value, Timestamp: time.UnixMilli(max(s.time, 0))}
			for _, h := range s.headers {
				r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
			}
			sent = append(sent, r)
		}
		if err := client.ProduceSync(context.Background(), sent...).FirstErr(); err != nil {
			g.t.Fatalf("%s, codec %d: %v", name, codec, err)
		}
		g.keep(p, sent[0].Offset, fmt.Sprintf("%s, codec %d", name, codec), records)
		client.Close()
	}
}

// produceSarama writes records with sarama, with each codec up to the given one.
func (g *seedRun) produceSarama(version sarama.KafkaVersion, format int8, codecs int) {
	g.t.Helper()
	for codec := range codecs + 1 {
		config := sarama.NewConfig()
		config.Version = version
		config.Producer.Compression = sarama.CompressionCodec(codec)
		config.Producer.Partitioner = sarama.NewManualPartitioner
		config.Producer.Return.Successes = true
		producer, err := sarama.NewSyncProducer([]string{g.address}, config)
		if err != nil {
			g.t.Fatal(err)
		}
		p, records := g.r.IntN(partitions), randomRecords(g.r)[:1]
		var sent []*sarama.ProducerMessage
		for i := range records {
			records[i] = records[i].as(format)
			s := &records[i]
			m := &sarama.ProducerMessage{Topic: g.topic, Partition: int32(p), Timestamp: time.UnixMilli(max(s.time, 0))}
			m.Key = encoder(s.key)
			m.Value = encoder(s.value)
			for _, h := range s.headers {
				m.Headers = append(m.Headers, sarama.RecordHeader{Key: []byte(h.Key), Value: h.Value})
			}
			sent = append(sent, m)
		}
		how := fmt.Sprintf("sarama as of %s, codec %d", version, codec)
		if err := producer.SendMessages(sent); err != nil {
			g.t.Fatalf("%s: %v", how, err)
		}
		slices.SortFunc(sent, func(a, b *sarama.ProducerMessage) int { return int(a.Offset - b.Offset) })
		g.keep(p, sent[0].Offset, how, records)
		producer.Close()
	}
}

// encoder returns an encoder for a value, and nil for null.
func encoder(b []byte) sarama.Encoder {
	if b == nil {
		return nil
	}
	return sarama.ByteEncoder(b)
}
