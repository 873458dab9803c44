package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/segment"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func newMetadata() *cobra.Command {
	return commandGroup("metadata", "Inspect the metadata of a stopped broker", "  troupe metadata dump --data troupe-data", newMetadataDump())
}

func newMetadataDump() *cobra.Command {
	var d dataDirFlags
	c := &cobra.Command{
		Use: "dump", Short: "Print the metadata's snapshot and log as lines of JSON", Args: cobra.NoArgs,
		Long: `Print the metadata's snapshot and then its log as lines of JSON, one for each record: its position, its kind and its fields.

Entries of the log without records are internal to Raft. Entries that a killed broker had only in its journal are not shown: it copies
them to the log when it starts.`,
		Example: "  troupe metadata dump --data troupe-data | jq -c 'select(.kind == \"Partition\")'",
		RunE: func(c *cobra.Command, _ []string) error {
			return d.files(func(files vfs.FS) error { return dumpMetadata(files, c.OutOrStdout(), c.ErrOrStderr()) })
		},
	}
	c.Flags().StringVar(&d.data, "data", "troupe-data", "the data `directory`")
	return c
}

// dumpedMetadata is a metadata record, or an entry of raft's own.
type dumpedMetadata struct {
	From  string `json:"from"` // snapshot or log
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Kind  string `json:"kind"`
	Value any    `json:"value,omitempty"`

	record message.MetadataRecord // nil for an entry of raft's own
}

// Paths of the controller's files in the data directory.
const (
	metadataSnapshot = "metadata/snapshot"
	metadataLog      = "metadata/log"
)

func dumpMetadata(files vfs.FS, out, problems io.Writer) error {
	lines, found := json.NewEncoder(jsonWriter{out}), false
	err := walkMetadata(files, problems, func(line dumpedMetadata) error {
		found = true
		return lines.Encode(line)
	})
	if err == nil && !found {
		return errors.New("the data directory has no metadata: its node has not joined a cluster yet, or the files are lost")
	}
	return err
}

// walkMetadata calls each with the records of the snapshot and then of the log.
func walkMetadata(files vfs.FS, problems io.Writer, each func(dumpedMetadata) error) error {
	if err := dumpSnapshot(files, each); err != nil {
		return fmt.Errorf("%s: %w", metadataSnapshot, err)
	}
	segments, err := segment.ListSegments(files, metadataLog)
	if err != nil {
		return err
	}
	failed := false
	for _, s := range segments {
		err := s.Walk(files, func(_ int64, b record.Batch) error { return dumpEntries(b, each) })
		if flaw, ok := errors.AsType[*segment.Corruption](err); ok {
			// A crash may leave an unfinished batch at the end of the active segment.
			failed = failed || !s.Active
			fmt.Fprintf(problems, "%s: %v\n", s.Path, flaw)
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.Path, err)
		}
	}
	if failed {
		return errors.New("the metadata log is damaged")
	}
	return nil
}

func dumpSnapshot(files vfs.FS, each func(dumpedMetadata) error) error {
	_, b, err := snapshot.Load(files, metadataSnapshot)
	if errors.Is(err, snapshot.ErrMissing) {
		return nil
	}
	s := &raftpb.Snapshot{}
	if err == nil {
		err = proto.Unmarshal(b, s)
	}
	if err != nil {
		return err
	}
	meta := s.GetMetadata()
	line := dumpedMetadata{From: "snapshot", Index: meta.GetIndex(), Term: meta.GetTerm(), Kind: "Members",
		Value: map[string][]int64{"voters": raftNodes(meta.GetConfState().GetVoters()), "learners": raftNodes(meta.GetConfState().GetLearners())}}
	if err := each(line); err != nil {
		return err
	}
	return dumpRecords(s.GetData(), line, each)
}

// dumpEntries prints raft's entries in a batch of the log. A record's offset is the entry's index,
// the leader epoch is its term, and the value is the entry's type followed by its data.
func dumpEntries(b record.Batch, each func(dumpedMetadata) error) error {
	for r, err := range record.All(b, segment.DecompressedBytesMax) {
		if err != nil {
			return err
		}
		line := dumpedMetadata{From: "log", Index: uint64(b.BaseOffset() + int64(r.OffsetDelta)), Term: uint64(b.LeaderEpoch())}
		if len(r.Value) == 0 {
			return fmt.Errorf("the entry at %d is empty", line.Index)
		}
		if err := dumpEntry(raftpb.EntryType(r.Value[0]), r.Value[1:], line, each); err != nil {
			return err
		}
	}
	return nil
}

func dumpEntry(kind raftpb.EntryType, data []byte, line dumpedMetadata, each func(dumpedMetadata) error) error {
	line.Kind = kind.String()
	if kind == raftpb.EntryNormal && len(data) > 0 {
		return dumpRecords(data, line, each)
	}
	if kind == raftpb.EntryConfChange {
		var change raftpb.ConfChange
		if err := proto.Unmarshal(data, &change); err != nil {
			return fmt.Errorf("the change of members at %d: %w", line.Index, err)
		}
		line.Value = map[string]any{"change": change.GetType().String(), "node": raftNodes([]uint64{change.GetNodeId()})[0]}
	}
	return each(line)
}

// raftNodes returns the nodes of raft ids. The lower half of an id is the node plus 1, the upper
// half belongs to its directory.
func raftNodes(ids []uint64) []int64 {
	nodes := make([]int64, len(ids))
	for i, id := range ids {
		nodes[i] = int64(uint32(id)) - 1
	}
	return nodes
}

func dumpRecords(data []byte, line dumpedMetadata, each func(dumpedMetadata) error) error {
	records, err := message.DecodeMetadata(data)
	if err != nil {
		return fmt.Errorf("the records at %d: %w", line.Index, err)
	}
	for _, r := range records {
		line.Kind = strings.TrimSuffix(reflect.TypeOf(r).Elem().Name(), "Record")
		line.record = r
		line.Value = jsonValue(reflect.ValueOf(withoutSecrets(r)).Elem())
		if err := each(line); err != nil {
			return err
		}
	}
	return nil
}

// withoutSecrets returns a record with its passwords and keys hidden.
func withoutSecrets(r message.MetadataRecord) message.MetadataRecord {
	switch r := r.(type) {
	case *message.ConfigRecord:
		if r.Value != nil {
			return &message.ConfigRecord{Resource: r.Resource, Key: r.Key, Value: new(setting.Shown(r.Key, *r.Value))}
		}
	case *message.SCRAMRecord:
		shown := *r
		shown.Salt = setting.Hidden
		shown.StoredKey = setting.Hidden
		shown.ServerKey = setting.Hidden
		return &shown
	case *message.MirrorRecord:
		shown := *r
		shown.Definition = setting.Hidden
		return &shown
	}
	return r
}

// jsonValue returns a record as JSON should show it, with ids as text and not as bytes.
func jsonValue(v reflect.Value) any {
	switch at := v.Interface().(type) {
	case message.TopicID:
		return at.String()
	case message.PartitionID:
		return at.String()
	}
	switch v.Kind() {
	case reflect.Struct:
		fields := map[string]any{}
		for i := range v.NumField() {
			fields[v.Type().Field(i).Name] = jsonValue(v.Field(i))
		}
		return fields
	case reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = jsonValue(v.Index(i))
		}
		return list
	}
	return v.Interface()
}
