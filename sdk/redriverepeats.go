package sdk

import (
	"context"
	"errors"
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// digest stands for bytes. It is so long that two of them never collide in practice.
type digest [2]uint64

var digestSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func digestOf(b []byte) digest {
	return digest{maphash.Bytes(digestSeeds[0], b), maphash.Bytes(digestSeeds[1], b)}
}

// identityOf returns the same for all letters of one failed record. It includes the content, since
// a topic that was created again uses its offsets again. Spring serializes the content anew for
// each letter, and has the record's timestamp in its place.
func identityOf(l foundLetter) digest {
	id := struct {
		topic, timestamp, letters string
		partition                 int32
		offset                    int64
		key, value                digest
	}{topic: l.Topic, partition: l.Partition, offset: l.Offset}
	if l.Offset < 0 { // the letter names no record, so it has no repeats
		id.letters = l.DeadLetters
		id.partition = l.LetterPartition
		id.offset = l.LetterOffset
	}
	if l.headers.isSpring {
		id.timestamp = lastHeader(l.from, l.headers.timestamp)
	}
	if id.timestamp == "" {
		id.key = digestOf(l.from.Key)
		id.value = digestOf(l.from.Value)
	}
	return digest{maphash.Comparable(digestSeeds[0], id), maphash.Comparable(digestSeeds[1], id)}
}

// failedRecords finds the repeated letters of a round. Spring appends a letter again whenever its
// handler for dead letters throws, and any writer does so after a crash.
//
// One letter stands for each record: the first that a redrive takes. The others are passed, even if
// that one cannot be returned. It then stays among the left letters, and must not be taken for a
// repeat of the passed letters, or the record would never return.
type failedRecords struct{ byIdentity map[digest]takenLetter }

// takenLetter is the letter that stands for a record. The zero value is none.
type takenLetter struct {
	millis int64
	// topicID is a hash of the id of the record's topic; 0 if the letter has none.
	topicID uint32
	// isTaken is set for any letter, and isOfRound for a letter of this round.
	isTaken, isOfRound bool
	// isFound is set once a letter without a copy has found the record in its topic.
	isFound bool
}

func takenFrom(l foundLetter) takenLetter {
	taken := takenLetter{millis: l.Time.UnixMilli(), isTaken: true}
	if id := lastHeader(l.from, protocol.DeadTopicIDHeader); id != "" {
		taken.topicID = uint32(digestOf([]byte(id))[0]) | 1
	}
	return taken
}

func newFailedRecords() failedRecords { return failedRecords{map[digest]takenLetter{}} }

func (f failedRecords) count() int { return len(f.byIdentity) }

// expect adds the record of one of the round's letters.
func (f failedRecords) expect(l foundLetter) { f.byIdentity[identityOf(l)] = takenLetter{} }

// noteEarlier notes a letter that was taken before the round.
func (f failedRecords) noteEarlier(l foundLetter) {
	id := identityOf(l)
	if _, isExpected := f.byIdentity[id]; isExpected {
		f.byIdentity[id] = takenFrom(l)
	}
}

// rival returns the letter that already stands for the record of another. isLeft is set if an
// earlier call could not return that other letter.
func (f failedRecords) rival(l foundLetter, isLeft bool) (rival takenLetter, exists bool) {
	rival, own := f.byIdentity[identityOf(l)], takenFrom(l)
	isOfSameTopic := rival.topicID == own.topicID || rival.topicID == 0 || own.topicID == 0
	return rival, isOfSameTopic && rival.stands(isLeft)
}

// stands reports whether a taken letter stands for a later one of its record.
func (t takenLetter) stands(isLaterLeft bool) bool { return t.isTaken && (t.isOfRound || !isLaterLeft) }

// take makes a letter stand for its record.
func (f failedRecords) take(l foundLetter) {
	id, taken := identityOf(l), takenFrom(l)
	taken.isOfRound = true
	taken.isFound = f.byIdentity[id].isFound
	f.byIdentity[id] = taken
}

// findsAgain notes that a letter without a copy has found its record, and reports whether another
// has done so before. Their topic ids differ if the topic was restored between them.
func (f failedRecords) findsAgain(l foundLetter) bool {
	id := identityOf(l)
	taken := f.byIdentity[id]
	wasFound := taken.isFound
	taken.isFound = true
	f.byIdentity[id] = taken
	return wasFound
}

// isRepeat reports whether another letter stands for a letter's record. Otherwise this one does.
func (r *redrive) isRepeat(ctx context.Context, l foundLetter, isLeft bool) (bool, error) {
	rival, isRepeat := r.failed.rival(l, isLeft)
	isOfOtherTopic := !isRepeat && rival.stands(isLeft)
	// After a topic was created again, an equal record can fail at the same offset. It was then
	// written between the two letters.
	after, before := rival.millis+clockSlack.Milliseconds(), l.Time.UnixMilli()
	if isRepeat && after < before && !r.isOfShareGroup && !l.headers.isSpring {
		original, err := r.source(ctx, &l.Letter)
		if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return false, err
		}
		isRepeat = original == nil || original.Timestamp.UnixMilli() <= after || original.Timestamp.UnixMilli() > before
	}
	if isOfOtherTopic {
		var err error
		isRepeat, err = r.isOfRestoredRecord(ctx, l, rival)
		if err != nil {
			return false, err
		}
	}
	if !isRepeat {
		r.failed.take(l)
	}
	return isRepeat, nil
}

// isOfRestoredRecord reports whether a restore has brought back the record of an earlier letter. A
// queue writes a letter again if the backup was taken before it had saved the first one's success.
func (r *redrive) isOfRestoredRecord(ctx context.Context, l foundLetter, earlier takenLetter) (bool, error) {
	original, err := r.source(ctx, &l.Letter)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return false, err
	}
	if original == nil || original.Timestamp.UnixMilli() > earlier.millis {
		return false, nil
	}
	return r.isRestored(ctx, l.Topic, l.Partition, original.LeaderEpoch)
}
