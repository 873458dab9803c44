package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/shared/tabular"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Source returns the connector that follows files.
func Source() *connect.Connector {
	return &connect.Connector{
		Class: sourceClass,
		Java:  []connect.JavaClass{javaSource()},
		Settings: append([]connect.Setting{
			{Name: "file", IsRequired: true, Doc: "The file to read, or a pattern with *, ? and [...]."},
			{Name: "topic", IsRequired: true, Doc: "The topic for the records."},
			{Name: "format", Default: "lines", Choices: []string{"lines", "csv", "jsonl"}, Doc: "How a file is divided into records."},
			{Name: "stop.at.end", Kind: connect.Boolean, Default: "false", Doc: "With true, the connector is finished at the end of the files."},
			{Name: "finish.idle.ms", Kind: connect.Integer, Default: "0",
				Doc: "A last line without a line end is read once its file has not changed for this long; 0 waits for the line end."},
			{Name: "batch.size", IsIgnored: true},
		}, tabular.Settings()...),
		OpenSource:  openSource,
		Check:       checkSource,
		CheckOffset: checkOffset,
	}
}

// Sink returns the connector that appends lines to a file.
func Sink() *connect.Connector {
	return &connect.Connector{
		Class: sinkClass,
		Java:  []connect.JavaClass{javaSink()},
		Settings: []connect.Setting{{Name: "file", Doc: "The file to append to. The default is the worker's standard output."},
			{Name: "struct.format", Default: "json", Choices: []string{"json", "java"}, Doc: "Whether structs are written as JSON, or as Struct{id=1}."}},
		TasksMax: 1,
		OpenSink: openSink,
		Check:    checkSink,
	}
}

func checkSource(_ context.Context, t *connect.Task) error {
	_, err := tabular.NewOptions(tabular.Format(t.Config.Text("format")), t)
	if fileErr := checkPattern(t.Directories, t.Config.Text("file")); fileErr != nil {
		return errors.Join(err, connect.Invalid("file", "%v", fileErr))
	}
	return err
}

// checkPattern accepts files that do not exist yet.
func checkPattern(d connect.Directories, pattern string) error {
	root, _, err := d.Root(pattern)
	if err != nil {
		return err
	}
	root.Close()
	file, _, err := openRegular(d, pattern, os.O_RDONLY)
	if err == nil {
		return file.Close()
	}
	if canBeName(pattern) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := filepath.Match(pattern, ""); err != nil || strings.Contains(pattern, "**") {
		return errors.New("the pattern is not valid: it can have *, ? and [...], each within one name")
	}
	return nil
}

func checkOffset(o connect.Offset) error {
	if len(o.Partition) != 1 || nameIn(o.Partition, "filename") == "" {
		return errors.New(`the partition must be {"filename": NAME}`)
	}
	position, has := o.Position["position"]
	if n := o.Position.Int("position"); o.Position != nil && (!has || n < 0 || fmt.Sprint(position) != fmt.Sprint(n)) {
		return errors.New(`the offset must be {"position": BYTES}, with a whole number from 0`)
	}
	if _, isText := position.(string); isText {
		return errors.New("the position must be a number without quotes")
	}
	return nil
}

func checkSink(_ context.Context, t *connect.Task) error {
	name := t.Config.Text("file")
	if name == "" {
		return nil
	}
	file, _, err := openRegular(t.Directories, name, os.O_WRONLY|os.O_APPEND)
	if err == nil {
		return file.Close()
	}
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(filepath.Dir(name))
	}
	if err != nil {
		return connect.Invalid("file", "%v", err)
	}
	return nil
}

// openRegular opens a file within the allowed directories. It never waits for a FIFO or a device.
func openRegular(d connect.Directories, name string, flags int) (*os.File, fs.FileInfo, error) {
	root, within, err := d.Root(name)
	if err != nil {
		return nil, nil, err
	}
	defer root.Close()
	info, err := root.Stat(within)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		// A root follows no absolute link, and none to another allowed directory.
		if target, linkErr := filepath.EvalSymlinks(name); linkErr == nil && target != filepath.Clean(name) {
			return openRegular(d, target, flags)
		}
	}
	if err == nil && !info.Mode().IsRegular() {
		return nil, nil, notRegular(name)
	}
	file, err := root.OpenFile(within, flags|nonBlocking, 0o666)
	if err != nil {
		return nil, nil, err
	}
	info, err = file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = notRegular(name)
	}
	if err != nil {
		file.Close()
		return nil, nil, err
	}
	return file, info, nil
}

func notRegular(name string) error {
	return fmt.Errorf("%s is a directory, pipe or device: name a regular file", name)
}
