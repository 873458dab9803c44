package record

import (
	"errors"
	"fmt"
)

// ProduceError is why a producer's batch is refused, for the Produce response.
type ProduceError struct {
	Code    int16 // Kafka's error code
	Message string
	Records []RecordError // the invalid records, if they are the reason (KIP-467)
}

// RecordError is what is wrong with one record.
type RecordError struct {
	Index   int32 // from 0, within the batch
	Message string
}

// Kafka's error codes for invalid batches.
const (
	corruptMessage   = 2
	messageTooLarge  = 10
	invalidTimestamp = 32
	unsupportedCodec = 76
	invalidRecord    = 87
	zstdMinVersion   = 7 // of Produce (KIP-110)
	maxRecordErrors  = 100
)

// Error is the message.
func (r *ProduceError) Error() string { return r.Message }

func newProduceError(code int16, format string, values ...any) *ProduceError {
	return &ProduceError{Code: code, Message: fmt.Sprintf(format, values...)}
}

// CheckProduced checks the header and the checksum of the bytes that a client has sent for one
// partition in a Produce request of this version. They must be exactly one whole batch of format 2
// with at least one record, one record per offset, no control batch, and no flag that only the
// broker sets. The base offset may be anything, since the broker sets it. Validator.Validate reads
// the records.
func CheckProduced(b []byte, produceVersion int16) (Batch, *ProduceError) {
	batch, refusal := checkOneBatch(b)
	if refusal == nil {
		refusal = batch.checkProduceHeader(produceVersion)
	}
	if refusal != nil {
		return nil, refusal
	}
	return batch, nil
}

func checkOneBatch(b []byte) (Batch, *ProduceError) {
	if len(b) == 0 {
		return nil, newProduceError(invalidRecord, "the request has no record batch: send exactly one for each partition")
	}
	if len(b) > 16 && b[16] < 2 {
		return nil, newProduceError(invalidRecord, "messages of format %d need Produce version 2 or earlier: send a record batch of format 2", b[16])
	}
	batch, err := Check(b)
	if errors.Is(err, ErrCount) && checksumMatches(b) {
		return nil, newProduceError(invalidRecord, "%v", err)
	}
	if err != nil {
		return nil, newProduceError(corruptMessage, "%v", err)
	}
	if len(batch) != len(b) {
		return nil, newProduceError(invalidRecord, "%d bytes follow the record batch: send exactly one for each partition", len(b)-len(batch))
	}
	return batch, nil
}

func (b Batch) checkProduceHeader(produceVersion int16) *ProduceError {
	a := b.Attributes()
	switch {
	case b.Count() == 0:
		return newProduceError(invalidRecord, "the record batch has no records")
	case b.Count() != b.LastOffsetDelta()+1:
		return newProduceError(invalidRecord, "the record batch has %d records for %d offsets", b.Count(), int64(b.LastOffsetDelta())+1)
	case a.Has(Control):
		return newProduceError(invalidRecord, "clients may not write control batches")
	case a.Has(LogAppendTime):
		return newProduceError(invalidTimestamp, "clients may not set the log append time flag")
	case a.Has(DeleteHorizon):
		return newProduceError(invalidRecord, "clients may not set the delete horizon flag")
	case !a.Codec().Known():
		return newProduceError(unsupportedCodec, "unknown compression codec %d", a.Codec())
	case a.Codec() == Zstd && produceVersion < zstdMinVersion:
		return newProduceError(unsupportedCodec, "zstd needs Produce version %d or later, this is %d", zstdMinVersion, produceVersion)
	case b.ProducerID() >= 0 && b.BaseSequence() < 0:
		return newProduceError(invalidRecord, "producer %d sent the sequence number %d", b.ProducerID(), b.BaseSequence())
	case a.Has(Transactional) && b.ProducerID() < 0:
		return newProduceError(invalidRecord, "a transactional record batch needs a producer id")
	}
	return nil
}

// checksumMatches reports whether the bytes are as they were sent: then another try would not help.
func checksumMatches(b Batch) bool {
	size := b.Size()
	return size >= HeaderSize && size <= len(b) && b[:size].Checksum() == b.CRC()
}

// Validator has a topic's requirements for each record.
type Validator struct {
	// RequireKey: compacted topics accept no null keys. TopicPartition is for the error message.
	RequireKey     bool
	TopicPartition string
	// CheckTimestamps: timestamps must lie between MinTimestamp and MaxTimestamp, in milliseconds
	// since 1970. -1 is no timestamp and always allowed.
	CheckTimestamps            bool
	MinTimestamp, MaxTimestamp int64
	// MaxDecompressedBytes is the largest size of the decompressed records.
	MaxDecompressedBytes int64
	// Passes is a check of whole records that would otherwise decompress them again; nil: there is
	// none. It refuses nothing: Contents.Passed reports its result.
	Passes func(*Record) bool
}

// Validate reads every record of a batch that has passed CheckProduced, and lists the invalid ones.
// One invalid record refuses the whole batch. It allocates only for errors.
func (d *Validator) Validate(b Batch) (Contents, *ProduceError) {
	if refusal := checkDecoderMemory(b); refusal != nil {
		return Contents{}, refusal
	}
	c, err := d.inspect(b)
	if err != nil {
		refusal := newProduceError(invalidRecord, "%v", err)
		refusal.Records = []RecordError{{c.Count, refusal.Message}}
		return c, refusal
	}
	if d.RequireKey && c.HasNullKey || d.CheckTimestamps && (c.MinTimestamp < d.MinTimestamp || c.MaxTimestamp > d.MaxTimestamp) {
		return c, d.findInvalid(b)
	}
	return c, nil
}

// checkDecoderMemory refuses a snappy batch that this process could not read without risking its
// life. One decoder may exceed the share of all, up to half of a node's limit.
func checkDecoderMemory(b Batch) *ProduceError {
	const expansionMax = 32 // see decodedSize
	most := 4 * decoderMemory.BytesMax()
	if b.Attributes().Codec() != Snappy || int64(len(b))*expansionMax <= most {
		return nil
	}
	if needed := snappyMemory(b.Records()); needed > most {
		return newProduceError(messageTooLarge, "the batch needs %d bytes of memory to be decompressed, and the "+
			"node allows %d: send smaller batches, use another compression.type, or raise memory.limit.bytes",
			needed, most)
	}
	return nil
}

func (d *Validator) inspect(b Batch) (Contents, error) {
	if d.Passes != nil {
		if c, ok := inspectWhole(b, d.MaxDecompressedBytes, d.Passes); ok {
			return c, nil
		}
	}
	return Inspect(b, d.MaxDecompressedBytes)
}

// findInvalid lists the records that break a requirement; nil if none does.
func (d *Validator) findInvalid(b Batch) *ProduceError {
	var bad ProduceError
	var e Entry
	s := OpenStream(b, d.MaxDecompressedBytes)
	defer s.Close()
	for i := int32(0); s.Next(&e); i++ {
		switch {
		case d.RequireKey && !e.HasKey:
			// Tools compare this text.
			bad.addRecord(invalidRecord, i, "Compacted topic cannot accept message without key in topic partition "+d.TopicPartition+".")
		case d.CheckTimestamps && e.Timestamp != -1 && (e.Timestamp < d.MinTimestamp || e.Timestamp > d.MaxTimestamp):
			bad.addRecord(invalidTimestamp, i, fmt.Sprintf("the timestamp %d is not between %d and %d", e.Timestamp, d.MinTimestamp, d.MaxTimestamp))
		}
	}
	if bad.Code == 0 {
		return nil
	}
	return &bad
}

// addRecord adds an invalid record. A wrong timestamp decides the error code.
func (r *ProduceError) addRecord(code int16, index int32, message string) {
	if r.Code == 0 || r.Code != invalidTimestamp && code == invalidTimestamp {
		r.Code = code
		r.Message = "one or more records have been rejected: " + message
	}
	if len(r.Records) < maxRecordErrors {
		r.Records = append(r.Records, RecordError{index, message})
	}
}
