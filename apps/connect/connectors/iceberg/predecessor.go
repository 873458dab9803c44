package iceberg

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A task of Apache's sink announces its files in a control topic, and commits its offsets in the
// same transaction. A coordinator later commits the files to the tables, and then its own offsets
// in the control topic. Files that are announced after those can be missing from the tables.

var errUnfinished = errors.New("it was stopped during a commit")

// checkPredecessor fails if the task would continue after records that Apache's sink has read, but
// not committed to their tables.
func (s *sink) checkPredecessor(ctx context.Context) error {
	task := s.session.task
	var isInherited, hasPredecessor, followsOwn bool
	for _, c := range task.Checkpoints {
		isInherited = isInherited || (c.Next > 0 && c.State == "")
	}
	if !isInherited || !task.Config.Bool(controlCheckSetting) {
		return nil
	}
	for _, t := range s.targets {
		isContinued := t.table != nil && t.hasPredecessor()
		hasPredecessor = hasPredecessor || isContinued
		followsOwn = followsOwn ||
			(!isContinued && t.table != nil && t.table.Metadata().Properties[t.offsetsKey()] != "")
	}
	if !hasPredecessor && !s.session.options.behavior.expectsPredecessor {
		return nil
	}
	topic, group := controlTopic(&task.Task)
	err := task.ReadBacklog(ctx, topic, group+"-coord", func(event []byte) error { return checkEvent(event, group) })
	isUnrelated := !hasPredecessor && errors.Is(err, connect.ErrNoTopic)
	if err == nil || isUnrelated || (followsOwn && !errors.Is(err, errUnfinished)) {
		return nil
	}
	return fmt.Errorf("the tables may lack records that Apache's sink has read (control topic %s: %w): "+
		"stop this connector, run Java's until it completes a commit, and stop it before the next; "+
		"or set the offsets to the first records that the tables lack, if any, and set %s=false",
		topic, err, controlCheckSetting)
}

// hasPredecessor reports whether Apache's sink has committed to the table since this connector.
func (t *target) hasPredecessor() bool {
	for _, s := range table.Ancestors(t.table.Metadata(), t.table.Snapshot()) {
		if isOwn := s.Summary[t.offsetsKey()] != ""; isOwn || s.Summary["kafka.connect.commit-id"] != "" {
			return !isOwn
		}
	}
	return false
}

// checkEvent fails if an event announces files of a group. An event has a magic number, a schema
// after its length, and an Avro record. That begins with a UUID and a type, and includes the group.
func checkEvent(event []byte, group string) error {
	const headBytes, uuidBytes, dataWritten = 4, 16, 1
	start := len(event)
	if len(event) > headBytes && bytes.HasPrefix(event, []byte{0xc2, 1}) {
		start = headBytes + int(binary.BigEndian.Uint16(event[2:])) + uuidBytes
	}
	if start >= len(event) {
		return errors.New("an event has an unknown format")
	}
	kind, _ := binary.Varint(event[start:])
	name := append(binary.AppendVarint(nil, int64(len(group))), group...)
	if kind == dataWritten && bytes.Contains(event[start:], name) {
		return errUnfinished
	}
	return nil
}
