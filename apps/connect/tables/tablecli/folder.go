package tablecli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// usualParent has the folders of syncs without --dir.
const usualParent = "troupe-sync"

// The entries of a folder. Other commands reach a sync only through these files, so the password of
// its broker never leaves its process.
const (
	summaryFile = "sync.json"
	lockFile    = "lock"
	brokerDir   = "broker"
	// requestsDir has an empty file with the topic's name for each table that is to be read again.
	requestsDir = "requests"
	// draftEnding marks a file that is still being written.
	draftEnding = ".new"
)

// folder is the path of an embedded sync's state.
type folder string

func (f folder) path(entry string) string { return filepath.Join(string(f), entry) }

// folderVersion is the format of a folder. A summary without a version has this first format.
const folderVersion = 1

// summary is the content of the summaryFile, and a stored format.
type summary struct {
	Version int       `json:"version"`
	Name    syncName  `json:"name"`
	Source  string    `json:"source"`
	Target  string    `json:"target"`
	Time    time.Time `json:"time"`
	// ExcludedColumns has the entries of the last --exclude-columns.
	ExcludedColumns []string `json:"excluded_columns,omitempty"`
	// Errors are from the tasks that are failed.
	Errors []string `json:"errors,omitempty"`
	// Notes say what the tasks are waiting for.
	Notes []string `json:"notes,omitempty"`
	// Tables has the form of a task's details.
	Tables map[string]string `json:"tables,omitempty"`
}

func (s summary) tables() *tablestatus.Syncs {
	all := &tablestatus.Syncs{}
	all.Add(s.Tables)
	return all
}

// haltedTables returns the tables of a sync that has not run since the summary.
func (s summary) haltedTables(phase tablestatus.Phase, cause string) *tablestatus.Syncs {
	all := s.tables()
	for name, t := range all.Tables {
		if !t.Phase.NeedsOperator() && t.Phase != tablestatus.Dropped {
			all.Set(tablestatus.Sync{Name: name, Phase: phase, Cause: cause, Since: cmp.Or(t.Since, s.Time)})
		}
	}
	unlisted := all.Unlisted
	all.Unlisted = nil
	for _, tables := range unlisted {
		all.Count(phase, tables)
	}
	return all
}

// load returns a summary without a name if the folder has no sync.
func (f folder) load() (s summary, err error) {
	content, err := os.ReadFile(f.path(summaryFile))
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	// The version is decoded even if other fields have changed their types.
	switch err := json.Unmarshal(content, &s); {
	case s.Version > folderVersion:
		return s, fmt.Errorf("%s is from a later release of troupe: use that release", f)
	case err != nil || s.Name == "":
		return s, fmt.Errorf("%s is damaged, or not from troupe table sync", f.path(summaryFile))
	}
	return s, nil
}

func (f folder) save(s summary) error {
	s.Version = folderVersion
	content, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return replaceFile(f.path(summaryFile), content)
}

// replaceFile leaves the old content or the new after a crash.
func replaceFile(path string, content []byte) error {
	file, err := os.OpenFile(path+draftEnding, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

// checkEmpty keeps a new sync away from other files, which --remove might delete.
func (f folder) checkEmpty() error {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		if !slices.Contains([]string{lockFile, summaryFile + draftEnding, "lost+found"}, entry.Name()) {
			return fmt.Errorf("%s has other files: choose a new or empty folder with --dir", f)
		}
	}
	return err
}

// remove deletes the summary after the data, so that it can be repeated after an error.
func (f folder) remove() error {
	for _, entry := range []string{brokerDir, requestsDir, summaryFile + draftEnding, summaryFile, lockFile} {
		if err := os.RemoveAll(f.path(entry)); err != nil {
			return err
		}
	}
	// Directories with other files stay.
	if os.Remove(string(f)) == nil && filepath.Dir(string(f)) == usualParent {
		_ = os.Remove(usualParent)
	}
	return nil
}

// addRequest leaves a request for the sync.
func (f folder) addRequest(topic string) error {
	return os.WriteFile(filepath.Join(f.path(requestsDir), topic), nil, 0o600)
}

// forwardRequests sends the requests so far, and reports whether there were any.
func (f folder) forwardRequests(ctx context.Context, cluster *state.Cluster) (bool, error) {
	entries, err := os.ReadDir(f.path(requestsDir))
	for _, entry := range entries {
		if err := sendRequest(ctx, cluster, entry.Name()); err != nil {
			return false, err
		}
		err = cmp.Or(err, os.Remove(filepath.Join(f.path(requestsDir), entry.Name())))
	}
	return len(entries) > 0, err
}

// findFolder returns the folder of an existing sync: by --dir, by --name, or the only folder.
func (p *place) findFolder() (folder, summary, error) {
	f := folder(cmp.Or(p.dir, filepath.Join(usualParent, p.name)))
	if p.dir == "" && p.name == "" {
		found, _ := filepath.Glob(filepath.Join(usualParent, "*", summaryFile)) // the pattern is valid
		var names []string
		for _, path := range found {
			f = folder(filepath.Dir(path))
			names = append(names, filepath.Base(string(f)))
		}
		if len(names) > 1 {
			return "", summary{}, usagef("%s has the syncs %s: choose with --name", usualParent, text.List(names))
		}
	}
	s, err := f.load()
	isOther := p.name != "" && string(s.Name) != p.name
	if err == nil && (s.Name == "" || isOther) {
		err = fmt.Errorf("the sync is not in %s: name its folder with --dir; a sync on a cluster has none", f)
	}
	return f, s, err
}
