package rights

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/author"
	"github.com/troupe-broker/troupe/actors/message"
)

// mayBeInBatch reports whether the line of a message allows that it is part of a stream's batch.
// The server takes no header from a client that has not announced them, so such clients share their
// fast batches with each other.
func (s *Session) mayBeInBatch(to string, fields [][]byte, e envelope) bool {
	return (e.header > 0 || s.sendsHeaders && isFast(fields, e)) && s.client.rules.stores(to)
}

func isFast(fields [][]byte, e envelope) bool {
	return e.reply != 0 && bytes.HasSuffix(fields[e.reply], []byte(server.FastBatchSuffix))
}

// appendOwned appends a held message. If it is part of a batch or claims an owner, it gets the
// client's user as its owner, so that nobody else can continue or end that batch. A schedule gets
// the client as its author.
func (s *Session) appendOwned(dst []byte, q *heldMessage) []byte {
	block := q.bytes[q.header:q.body]
	isOwned := q.fast || bytes.Contains(block, []byte(server.JSBatchId)) ||
		bytes.Contains(block, []byte(message.BatchOwnerHeader))
	isAuthored := s.client != nil && isSchedule(block)
	if !isOwned && !isAuthored {
		return append(dst, q.bytes...)
	}
	if isAuthored {
		block = withAuthor(block, author.Encode(s.client.rules.image, s.client.who))
	}
	if isOwned {
		owner := sha256.Sum256([]byte(s.client.who.Principal))
		block = message.WithBatchOwner(block, hex.EncodeToString(owner[:16]))
	}
	fields := splitFields(nil, q.bytes[:q.header-len(lineEnd)])
	e, _ := parseEnvelope(fields, 2) // the session has written the line
	fields = append(fields[:max(2, e.reply+1)], []byte(strconv.Itoa(len(block))), []byte(strconv.Itoa(len(block)+e.size-e.header)))
	fields[0] = []byte("HPUB")
	return append(append(appendLine(dst, fields...), block...), q.bytes[q.body:]...)
}
