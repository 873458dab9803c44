package backups

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Latest stands for the id of the newest backup.
const Latest = "latest"

// Summary describes a backup.
type Summary struct {
	ID string `json:"id"`
	// Time is that of the cut.
	Time       time.Time `json:"time,omitzero"`
	Cluster    string    `json:"cluster"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	Groups     int       `json:"groups"`
	// Bytes is the size of its records, also of those that it shares with other backups.
	Bytes    int64    `json:"bytes"`
	Warnings []string `json:"warnings,omitempty"`
	// Selection has the names and patterns of a partial backup's topics; empty for a whole backup.
	Selection []string `json:"selection,omitempty"`
	// Error is why the catalog cannot be read. Only the id is known then.
	Error string `json:"error,omitempty"`
}

func summarize(c *backup.Catalog) Summary {
	s := Summary{ID: c.ID, Time: c.Time, Cluster: c.Cluster, Topics: len(c.Topics), Groups: len(c.Groups) + len(c.ShareGroups()),
		Warnings: c.Warnings, Selection: c.Selection}
	for _, t := range c.Topics {
		s.Partitions += len(t.Partitions)
		s.Bytes += t.Bytes()
	}
	return s
}

// series is the same for the backups that replace each other.
func (s Summary) series() string { return fmt.Sprintf("%s %q", s.Cluster, s.Selection) }

// List returns the finished backups of a store, the oldest first.
func List(store logview.Store) ([]Summary, error) {
	ids, err := backup.Finished.List(store)
	if err != nil {
		return nil, err
	}
	all := []Summary{}
	for _, id := range ids {
		switch c, err := backup.Finished.Read(store, id); {
		case err == nil:
			all = append(all, summarize(c))
		case errors.Is(err, backup.ErrNotFound): // pruned meanwhile
		case isUnreadable(err):
			all = append(all, Summary{ID: id, Error: errors.Unwrap(err).Error()})
		default:
			return nil, err
		}
	}
	return all, nil
}

// Find reads the catalog of the backup with an id, or of the Latest.
func Find(store logview.Store, id string) (*backup.Catalog, error) {
	if id == Latest {
		ids, err := backup.Finished.List(store)
		if err != nil {
			return nil, err
		}
		if len(ids) == 0 {
			return nil, errors.New("there is no backup at this URL: correct it, or make one with 'troupe backup create'")
		}
		id = ids[len(ids)-1]
	}
	c, err := backup.Finished.Read(store, id)
	if isUnreadable(err) {
		err = fmt.Errorf("%w; 'troupe backup list' shows all", err)
	}
	return c, err
}

// FindRestorable reads the catalog of the backup with an id. For the Latest it reads all that a
// restore may take for it: those of the newest whole backup and of each selection's newest.
func FindRestorable(store logview.Store, id string) ([]*backup.Catalog, error) {
	newest, err := Find(store, id)
	if err != nil || id != Latest {
		return []*backup.Catalog{newest}, err
	}
	all, err := List(store)
	if err != nil {
		return nil, err
	}
	found := []*backup.Catalog{newest}
	for _, s := range slices.Backward(all) {
		if s.Error != "" || slices.ContainsFunc(found, func(c *backup.Catalog) bool { return slices.Equal(c.Selection, s.Selection) }) {
			continue
		}
		c, err := Find(store, s.ID)
		if err != nil {
			return nil, err
		}
		found = append(found, c)
	}
	return found, nil
}

// findCovering is Find for a restore of some topics, or of the cluster if there are none. A partial
// backup counts as the Latest only if it has all of these topics.
func findCovering(store logview.Store, id string, topics []string) (*backup.Catalog, error) {
	covers := func(c *backup.Catalog) bool {
		return len(c.Selection) == 0 || len(topics) > 0 && !slices.ContainsFunc(topics, func(name string) bool { return c.Topic(name) == nil })
	}
	newest, err := Find(store, id)
	if err != nil || id != Latest || covers(newest) {
		return newest, err
	}
	ids, err := backup.Finished.List(store)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Backward(ids) {
		if c, err := Find(store, id); err != nil || covers(c) {
			return c, err
		}
	}
	return nil, fmt.Errorf("there are only partial backups at this URL, and the newest has %s: name its topics with --topic, "+
		"or restore all of them with --id %s", text.List(newest.Selection), newest.ID)
}
