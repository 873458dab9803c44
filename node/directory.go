package node

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// formatVersion is the format of the data directory that this program writes, and the newest that
// it reads.
const formatVersion = 1

const (
	formatFile = "format"
	lockFile   = "lock"
	secretFile = "cluster.secret"
)

// Format is the identity of a data directory: its node, written when the directory is first used,
// and its cluster, written when that is known.
type Format struct {
	Version int
	Node    message.NodeID
	// Cluster is the cluster's id; empty if it is not known yet, or if the directory is older than
	// this entry.
	Cluster string
	// Founders are the nodes that found the cluster, or some of those that the node joined; nil if
	// it is alone.
	Founders []message.NodeID
	// Directory is the directory's own id (KIP-853): a member that votes with it has the
	// directory's content. It is zero if the directory is older than this entry.
	Directory message.TopicID
	// Directories are the ids of all founders' directories, in the order of Founders. They are in a
	// founder's directory only; nil if the node joined, or if the directory is older than this
	// entry.
	Directories []message.TopicID
	// Promised is set while the cluster does not exist yet: this node has accepted a proposal for
	// it, and the other founders have yet to accept the same.
	Promised bool
}

// ErrInUse reports that another process uses the data directory.
var ErrInUse = errors.New("another process is using it: stop that one, or give this one its own --data")

// Lock locks the data directory against other processes until it is closed.
func Lock(files vfs.FS) (io.Closer, error) {
	lock, err := files.Lock(lockFile)
	if errors.Is(err, vfs.ErrLocked) {
		return nil, ErrInUse
	}
	return lock, err
}

// OpenDirectory creates the data directory if needed, and locks it.
func OpenDirectory(path string) (vfs.FS, io.Closer, error) {
	files, err := makeDirectory(path)
	if err != nil {
		return nil, nil, directoryError(path, err)
	}
	lock, err := Lock(files)
	if err != nil {
		return nil, nil, directoryError(path, err)
	}
	return files, lock, nil
}

func makeDirectory(path string) (vfs.FS, error) {
	if err := os.MkdirAll(path, 0o750); err != nil {
		return nil, err
	}
	return vfs.OS(path)
}

// directoryError adds the path and, where there is one, the remedy to an error about the data
// directory.
func directoryError(path string, err error) error {
	switch {
	case errors.Is(err, vfs.ErrReadOnly), errors.Is(err, syscall.EROFS):
		err = errors.New("its disk is read-only: mount it for writing, or use another --data")
	case errors.Is(err, vfs.ErrDiskFull), errors.Is(err, syscall.ENOSPC):
		err = errors.New("its disk is full: make room there, or use another --data")
	case errors.Is(err, fs.ErrPermission):
		err = fmt.Errorf("this user may not write there%s: give the directory to the user, or use another --data", describeOwner(path))
	case errors.Is(err, syscall.ENOTDIR):
		err = errors.New("it is, or lies in, a file that is no directory: use another --data")
	}
	return fmt.Errorf("the data directory %s: %w", path, err)
}

// diskFreeMin is the free space that the first start needs.
const diskFreeMin = 1 << 20

// refuseFullDisk refuses a new directory on a disk without enough free space. A directory in use
// starts with its ballast, since only a running node can delete records.
func refuseFullDisk(files vfs.FS) error {
	if _, err := files.Stat(formatFile); err == nil {
		return nil
	}
	if _, free, err := files.Usage(); err == nil && free < diskFreeMin {
		return fmt.Errorf("its disk has %d KiB left, and a start needs %d: make room there, or use another --data", free>>10, diskFreeMin>>10)
	}
	return nil
}

// Claim takes a directory for a node. It reads the directory's format, or writes one with this id
// into a new directory.
//
// It refuses directories of another node, of a newer program, or with other content.
func Claim(files vfs.FS, node message.NodeID, id message.TopicID) (Format, error) {
	return claimFor(files, node, nil, id)
}

// claimFor does the same. founders is the proposal for the cluster that the node creates; nil if
// that will be known later.
func claimFor(files vfs.FS, node message.NodeID, founders *proposal, id message.TopicID) (Format, error) {
	f, err := ReadFormat(files)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := refuseForeignFiles(files); err != nil {
			return Format{}, err
		}
		f = Format{Version: formatVersion, Node: node, Directory: id}
		if founders != nil {
			f.setProposal(founders)
		}
		return f, f.write(files)
	case err != nil:
		return Format{}, err
	case f.Node != node:
		return Format{}, fmt.Errorf("it belongs to node %d, and this is node %d: set node.id=%d, or use another --data", f.Node, node, f.Node)
	}
	return f, nil
}

// refuseForeignFiles refuses a directory with files that are not Troupe's.
func refuseForeignFiles(files vfs.FS) error {
	names, err := files.List(".")
	if err != nil {
		return err
	}
	for _, name := range names {
		if name == vfs.BallastFile || name == vfs.SpareDir {
			continue
		}
		if name != lockFile && name != "lost+found" && name != formatFile+".new" && name != secretFile {
			return fmt.Errorf("it has no file %q and is not empty (%s): use an empty directory, or the one that was meant", formatFile, name)
		}
	}
	return nil
}

// ReadFormat reads the format of a data directory; fs.ErrNotExist if it was never used.
func ReadFormat(files vfs.FS) (Format, error) {
	content, err := readAll(files, formatFile)
	if err != nil {
		return Format{}, err
	}
	return parseFormat(string(content))
}

func parseFormat(content string) (Format, error) {
	values := map[string]string{}
	for line := range strings.Lines(content) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			values[name] = value
		}
	}
	version, err := strconv.Atoi(values["format"])
	if err != nil {
		return Format{}, fmt.Errorf("%w: it should say format=%d", errFormatDamaged, formatVersion)
	}
	if version > formatVersion {
		return Format{}, fmt.Errorf("it has format %d, written by a newer Troupe, and this one knows formats up to %d: use the newer program", version, formatVersion)
	}
	id, err := strconv.ParseInt(values["node.id"], 10, 32)
	if err != nil {
		return Format{}, fmt.Errorf("%w: it should say node.id=NUMBER", errFormatDamaged)
	}
	f := Format{Version: version, Node: message.NodeID(id), Cluster: values["cluster.id"], Promised: values["cluster.founded"] == "false"}
	for _, e := range setting.Elements(values["cluster.founders"]) {
		n, err := strconv.ParseInt(e, 10, 32)
		if err != nil || n < 0 {
			return Format{}, fmt.Errorf("%w: it should say cluster.founders=NUMBER,NUMBER", errFormatDamaged)
		}
		f.Founders = append(f.Founders, message.NodeID(n))
	}
	return f, f.parseDirectories(values)
}

func (f *Format) parseDirectories(values map[string]string) (err error) {
	if id := values["directory.id"]; id != "" {
		f.Directory, err = parseID(id)
	}
	for _, e := range setting.Elements(values["cluster.directories"]) {
		id, wrong := parseID(e)
		f.Directories, err = append(f.Directories, id), errors.Join(err, wrong)
	}
	if err != nil || f.Directories != nil && len(f.Directories) != len(f.Founders) {
		return fmt.Errorf("%w: it should say directory.id=ID and cluster.directories=ID,ID with 22 letters each",
			errFormatDamaged)
	}
	return nil
}

// setProposal records the proposal that the node has accepted.
func (f *Format) setProposal(p *proposal) {
	f.Cluster = p.Cluster
	f.Founders = p.Voters
	f.Directories = p.Directories
	f.Promised = true
}

// write replaces the format file atomically: after a crash there is either no new file or all of
// it.
func (f Format) write(files vfs.FS) error { return replaceFile(files, formatFile, f.text()) }

// replaceFile writes a file in the data directory, durably and all at once.
func replaceFile(files vfs.FS, name, content string) error {
	file, err := files.Create(name + ".new")
	if err != nil {
		return err
	}
	_, err = file.WriteAt([]byte(content), 0)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := files.Rename(name+".new", name); err != nil {
		return err
	}
	return files.SyncDir(".")
}

func (f Format) text() string {
	text := fmt.Sprintf("# Troupe's data directory. Not to be edited.\nformat=%d\nnode.id=%d\n", f.Version, f.Node)
	if !f.Directory.IsZero() {
		text += "directory.id=" + idText(f.Directory) + "\n"
	}
	if f.Cluster != "" {
		text += "cluster.id=" + f.Cluster + "\n"
	}
	if f.Founders != nil {
		text += fmt.Sprintf("cluster.founders=%s\n", strings.ReplaceAll(strings.Trim(fmt.Sprint(f.Founders), "[]"), " ", ","))
	}
	if f.Directories != nil {
		texts := make([]string, len(f.Directories))
		for i, d := range f.Directories {
			texts[i] = idText(d)
		}
		text += "cluster.directories=" + strings.Join(texts, ",") + "\n"
	}
	if f.Promised {
		text += "cluster.founded=false\n"
	}
	return text
}

func readAll(files vfs.FS, path string) ([]byte, error) {
	file, err := files.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	content := make([]byte, size)
	if _, err := file.ReadAt(content, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return content, nil
}
