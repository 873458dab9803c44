// Package aside keeps committed records that a replica had to give up, because its leader lacks
// them. Each file has whole batches, like a segment, and its name describes it:
//
//	aside/<topic>/<partition>-<first offset>-<next offset>-<last leader epoch>-<topic id>.log
//
// Only an operator deletes these files.
//
// # Salvaging
//
//   - After a kill or a power failure, a node's newest records may be only in its journal until it
//     starts again. troupe salvage produce, troupe log dump and troupe log verify read them from
//     there, and skip records that the journal has truncated. A dump shows such batches with
//     "at":-1. A partition without any segment file is not shown.
//   - Without a journal, these commands warn. If the journal is unreadable, they report it and exit
//     with 1, but salvage produce still writes the records in the segments.
//   - Salvage compresses records that are larger than the topic's max.message.bytes, and stops if
//     one still does not fit.
package aside

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"strings"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Dir is the directory of these files, within the data directory.
const Dir = "aside"

const (
	extension = ".log"
	tempExt   = ".tmp"
)

// File describes the records in one file.
type File struct {
	Topic     string `json:"topic"`
	TopicID   string `json:"topic_id"`
	Partition int32  `json:"partition"`
	// First and Next are the range of offsets. Compaction and transactions leave gaps in it.
	First     int64 `json:"first_offset"`
	Next      int64 `json:"next_offset"`
	LastEpoch int32 `json:"last_leader_epoch"`
}

// Path returns the file's path within the data directory.
func (f File) Path() string {
	return fmt.Sprintf("%s/%s/%d-%d-%d-%d-%s%s", Dir, f.Topic, f.Partition, f.First, f.Next, f.LastEpoch, f.TopicID, extension)
}

// Write writes the file durably, or leaves none. batches yields runs of whole batches.
func Write(files vfs.FS, f File, batches iter.Seq2[[]byte, error]) error {
	name := f.Path()
	if err := files.MkdirAll(path.Dir(name)); err != nil {
		return err
	}
	if err := writeWhole(files, name, batches); err != nil {
		return err
	}
	return f.syncDirs(files)
}

func writeWhole(files vfs.FS, name string, batches iter.Seq2[[]byte, error]) error {
	if err := writeBatches(files, name+tempExt, batches); err != nil {
		return errors.Join(err, files.RemoveAll(name+tempExt))
	}
	return files.Rename(name+tempExt, name)
}

func (f File) syncDirs(files vfs.FS) error {
	for _, dir := range []string{path.Dir(f.Path()), Dir, "."} {
		if err := files.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

func writeBatches(files vfs.FS, name string, batches iter.Seq2[[]byte, error]) (err error) {
	file, err := files.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	size := int64(0)
	for raw, err := range batches {
		if err == nil {
			_, err = file.WriteAt(raw, size)
		}
		if err != nil {
			return err
		}
		size += int64(len(raw))
	}
	return file.Sync()
}

// List returns the files of a data directory, by topic. It skips those with other names.
func List(files vfs.FS) (all []File, err error) {
	topics, err := files.List(Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, topic := range topics {
		if info, err := files.Stat(Dir + "/" + topic); err != nil || !info.IsDir() {
			continue
		}
		names, err := files.List(Dir + "/" + topic)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if f, ok := Parse(topic, name); ok {
				all = append(all, f)
			}
		}
	}
	return all, err
}

// Parse returns what the name of a topic's file describes; false if it is another name.
func Parse(topic, name string) (f File, ok bool) {
	name, ok = strings.CutSuffix(name, extension)
	f.Topic = topic
	_, err := fmt.Sscanf(name, "%d-%d-%d-%d-%s", &f.Partition, &f.First, &f.Next, &f.LastEpoch, &f.TopicID)
	return f, ok && err == nil
}
