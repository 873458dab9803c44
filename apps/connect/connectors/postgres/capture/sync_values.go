package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// The slot has one stream for all tables. If the server fails to send a value, it fails there in
// every later session too, even after the row is corrected. A sync gets past that in three ways:
//
//   - A SQL_ASCII database converts nothing, and only checks that a text is UTF-8. The sync takes
//     its texts raw, and checks them itself.
//   - In another encoding, the sync receives the transaction again without conversion. Only ASCII
//     is then certain, so a change with other characters ends its table's generation.
//   - After any other failure, the rest of the transaction is unknown. That is a gap.
//
// In each case the table is read again, and stops if it still has the value.

// findBadText returns a column whose text fails a test, or -1. The row can be nil.
func (t *table) findBadText(row []cell, isGood func(string) bool) int {
	if row == nil {
		return -1
	}
	for _, i := range t.Fields {
		if !isGood(row[i].Text) {
			return i
		}
	}
	return -1
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}

// checkTexts returns a [tablesync.Refusal] for rows that an event cannot represent.
func (t *table) checkTexts(rows [][]cell) error {
	for _, row := range rows {
		i := t.findBadText(row, utf8.ValidString)
		if i < 0 {
			continue
		}
		place := "a row"
		if t.Key != nil {
			place = fmt.Sprintf("the row %q", text.Clip(strings.Join(keyTexts(t.Key, row), ", "), 100))
		}
		return tablesync.Refuse("%s is not UTF-8 in %s"+badTextRemedy, t.columns[i].Name, place)
	}
	return nil
}

const badTextRemedy = ": correct the text, or leave its column out"

// describeUnreadable returns the cause for a table that stops after a query has failed.
func describeUnreadable(failure error) string {
	if isUntranslatable(failure) {
		return "it cannot be read: " + failure.Error() + badTextRemedy
	}
	return "it cannot be read: " + withRemedy(failure).Error()
}

// describeUndecodable returns the gap if a value has ended the stream, or "". It leaves out the
// server's message, which can have the value of a masked column.
func describeUndecodable(failure error) string {
	const dataException, limitExceeded, internalError = "22", "54", "XX"
	d, isOfDecoding := errors.AsType[*decodingError](failure)
	if !isOfDecoding || !slices.ContainsFunc([]string{dataException, limitExceeded, internalError},
		func(class string) bool { return strings.HasPrefix(postgres.SQLState(d), class) }) {
		return ""
	}
	return "the server cannot decode a transaction: see SQLSTATE " + postgres.SQLState(d) + " in its log"
}

// passUntranslated streams without conversion until the position is past a commit.
func (s *syncer) passUntranslated(ctx, life context.Context, commit pglogrepl.LSN) error {
	if err := s.openReceiver(ctx, true); err != nil {
		return err
	}
	defer s.receiver.close()
	s.receiver.wait(idleTick)
	for m, err := range s.receiver.receive(ctx) {
		if err == nil {
			err = s.apply(ctx, m)
		}
		if err == nil && s.events.IsFull() {
			err = s.sendBatch(ctx)
		}
		if err != nil {
			return s.receiver.explain(err)
		}
		// After a restart, the proof of the history can need a commit that the position is past.
		if life.Err() != nil || (s.feedback.isProven.Load() && s.at.LSN > commit) {
			break
		}
		if m == (timeout{}) {
			s.receiver.wait(idleTick)
		}
	}
	return context.Cause(life)
}
