package kafka

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/oldformat"
)

// checkBatch checks the header and the checksum of a client's batch (S14 to S17). The partition
// verifies later that the batch belongs to an open transaction (S92).
func checkBatch(records []byte, version int16, named bool) (record.Batch, *record.ProduceError) {
	batch, refusal := record.CheckProduced(records, version)
	if refusal == nil && batch.Attributes().Has(record.Transactional) && !named {
		refusal = &record.ProduceError{Code: int16(message.TransactionalIDAuthorizationFailed), Message: "a transactional record batch requires a transactional id"}
	}
	return batch, refusal
}

// isTransactional reports whether a client's batch belongs to a transaction. The batch need not be
// valid.
func isTransactional(records []byte) bool {
	return len(records) >= record.HeaderSize && record.Batch(records).Attributes().Has(record.Transactional)
}

// batchRules is what a topic's configuration requires of a batch.
type batchRules struct {
	recompress    bool
	codec         record.Codec
	level         int
	keyRequired   bool // cleanup.policy=compact: every record needs a key
	maxBytes      int  // max.message.bytes
	logAppendTime bool // the broker sets the timestamps
	// how far timestamps may be before and after now, in milliseconds
	timestampBeforeMax, timestampAfterMax int64
	expiry                                setting.Expiry
	stream                                streamRules
	schemas                               *validation.Rules // nil: none are validated
	// takesOnlyDeletes is set for a compacted topic whose budget is full.
	takesOnlyDeletes bool
}

// batchRules returns a topic's rules for batches. They are cached until the metadata changes.
func (k *connection) batchRules(img *image.Image, t *image.Topic) batchRules {
	s := k.resolveSettings(img)
	if d, ok := s.batchRules[t]; ok {
		return d
	}
	config := (&Request{conn: k, Image: img}).Topic(t)
	d := newBatchRules(config)
	d.schemas = validation.NewRules(t.Name, config.Schemas)
	d.takesOnlyDeletes = config.CleanupCompact && img.FullBudget(t.Name) != ""
	s.batchRules[t] = d
	return d
}

// maxDecompressedBytes bounds the decompressed size of a batch. Compaction and searches by time
// read that much.
const maxDecompressedBytes = 1 << 30

// inlineValidationBytesMax is the largest compressed batch that the connection actor reads itself.
// Reading a larger one costs more than sending it elsewhere.
const inlineValidationBytesMax = 16 << 10

// readRecordsCost estimates how long it takes to read so many compressed bytes.
func readRecordsCost(bytes int) time.Duration { return time.Duration(bytes) * 20 }

// batchValidation is the validation of one batch: the topic's rules and the batch.
type batchValidation struct {
	batchRules
	batch        record.Batch
	messageSet   []byte // instead of batch, from a client of the old format
	topic        string
	partition    int32
	now          int64 // milliseconds since 1970
	needsRewrite bool  // the records have shown that the batch has to be rewritten
	hasMemory    bool  // memory is reserved for the new batch
	plainBytes   int64 // the size of the decompressed records, once needsRewrite is set
	// earlySchemas checks schemas while the records are decompressed; nil: nothing does.
	earlySchemas *validation.Check
	// schemasPassed is set if that has accepted all of them.
	schemasPassed bool
	// onlyDeletes is set if the topic takesOnlyDeletes, and all records are tombstones.
	onlyDeletes bool
}

// mayNeedRewrite reports whether the batch is rewritten, as far as that is known before its
// records are read.
func (r *batchValidation) mayNeedRewrite() bool {
	return r.needsRewrite || r.messageSet != nil || r.recompress && r.codec != r.batch.Attributes().Codec()
}

// rewriteBytes returns the most that the new batch can take. It is 0 if none is needed, and until
// the records of a compressed batch have been read.
func (r *batchValidation) rewriteBytes() int64 {
	plain := r.plainBytes
	switch {
	case r.messageSet != nil:
		return int64(max(r.maxBytes, 1))
	case r.needsRewrite:
	case r.mayNeedRewrite() && r.batch.Attributes().Codec() == record.None:
		plain = int64(len(r.batch))
	default:
		return 0
	}
	// A new offset adds up to 5 bytes to a record of at least 7. Snappy then adds a sixth at worst.
	return min(2*plain+1<<10, int64(r.maxBytes))
}

// validator returns the checks for the batch's records.
func (r *batchValidation) validator(most int64) record.Validator {
	d := record.Validator{RequireKey: r.keyRequired, CheckTimestamps: !r.logAppendTime, MinTimestamp: r.now - r.timestampBeforeMax, MaxTimestamp: r.now + r.timestampAfterMax, MaxDecompressedBytes: most}
	if d.MaxTimestamp < r.now {
		d.MaxTimestamp = math.MaxInt64
	}
	if r.keyRequired {
		d.TopicPartition = fmt.Sprintf("%s-%d", r.topic, r.partition)
	}
	return d
}

// validateInline validates the batch if that is quick and changes nothing but the header. Otherwise
// done is false, also for compressed batches that validate will refuse.
func (r *batchValidation) validateInline() (refusal *record.ProduceError, done bool) {
	plain := r.batch.Attributes().Codec() == record.None
	if !plain && len(r.batch) > inlineValidationBytesMax || r.mayNeedRewrite() {
		return nil, false
	}
	d := r.validator(record.StreamBufferBytes)
	if r.earlySchemas != nil {
		d.Passes = r.earlySchemas.WhileDecompressing(validation.OnActor)
		if d.Passes == nil {
			return nil, false
		}
	}
	contents, refusal := d.Validate(r.batch)
	r.schemasPassed = contents.Passed
	if refusal != nil {
		return refusal, plain
	}
	if contents.NonSequential || !r.batch.Portable() {
		return nil, false
	}
	r.batch.SetMaxTimestamp(contents.MaxTimestamp)
	r.findTombstones(record.StreamBufferBytes)
	return r.stream.check(r.topic, r.batch, record.StreamBufferBytes), true
}

// validate reads the records (S139). It rewrites the batch if the topic has a compression of its
// own (S25) or if consumers could not read the batch as it is. Without memory for that it only sets
// needsRewrite.
func (r *batchValidation) validate() (refusal *record.ProduceError) {
	if r.needsRewrite {
		return r.rewrite()
	}
	if r.messageSet != nil {
		r.batch, refusal = oldformat.ToBatch(r.messageSet, r.maxBytes, maxDecompressedBytes)
		if refusal != nil {
			return refusal
		}
	}
	d := r.validator(maxDecompressedBytes)
	if r.earlySchemas != nil {
		d.Passes = r.earlySchemas.WhileDecompressing(validation.OffActor)
	}
	contents, refusal := d.Validate(r.batch)
	r.schemasPassed = contents.Passed
	if refusal == nil {
		refusal = r.stream.check(r.topic, r.batch, maxDecompressedBytes)
	}
	if refusal != nil {
		return refusal
	}
	r.findTombstones(maxDecompressedBytes)
	if !contents.NonSequential && r.batch.Portable() && (!r.recompress || r.codec == r.batch.Attributes().Codec()) {
		r.batch.SetMaxTimestamp(contents.MaxTimestamp)
		return nil
	}
	r.needsRewrite = true
	r.plainBytes = contents.Bytes
	if !r.hasMemory {
		return nil
	}
	return r.rewrite()
}

// rewrite replaces a valid batch.
func (r *batchValidation) rewrite() *record.ProduceError {
	o := record.RewriteOptions{Codec: r.batch.Attributes().Codec(), MaxBytes: r.maxBytes,
		MaxDecompressedBytes: maxDecompressedBytes, Renumber: true}
	if r.recompress {
		o.Codec = r.codec
		o.Level = r.level
	}
	var room []byte
	if o.Codec == record.None {
		room = make([]byte, 0, min(record.HeaderSize+int(r.plainBytes), r.maxBytes))
	}
	again, err := record.Rewrite(room, r.batch, o)
	switch {
	case errors.Is(err, record.ErrTooLarge):
		return tooLarge(fmt.Sprintf("as %s the batch has", o.Codec), r.maxBytes)
	case err != nil:
		return &record.ProduceError{Code: int16(message.UnknownServerError), Message: err.Error()}
	}
	r.batch = again
	return nil
}

func tooLarge(what string, most int) *record.ProduceError {
	return &record.ProduceError{Code: int16(message.MessageTooLarge), Message: fmt.Sprintf("%s more than the %d bytes of max.message.bytes", what, most)}
}
