package kafkaimage

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// kafkaDirectories are the default log.dirs of Kafka's images.
var kafkaDirectories = []string{
	"/var/lib/kafka/data", "/bitnami/kafka/data", "/kafka/kafka-logs", "/tmp/kraft-combined-logs", "/tmp/kafka-logs",
}

const (
	// ownVolume is the volume of both images.
	ownVolume = "/var/lib/troupe"
	// dataName is Troupe's directory within Kafka's. A node refuses a directory with other files,
	// and one from a repository often has a .gitkeep.
	dataName = "troupe-data"
	// formatFile marks a data directory of Troupe.
	formatFile = "format"
)

// mountedDirectories returns Kafka's directories that a mount holds, the likeliest first.
// A mount at /tmp is rarely meant for data, so it comes last.
func (c *container) mountedDirectories() []string {
	mounted := slices.DeleteFunc(slices.Clone(kafkaDirectories), func(dir string) bool { return c.mountOf(dir) == "" })
	rank := func(dir string) int {
		switch {
		case c.exists(path.Join(c.dataIn(dir), formatFile)):
			return 0
		case c.mountOf(dir) != "/tmp":
			return 1
		}
		return 2
	}
	slices.SortStableFunc(mounted, func(a, b string) int { return rank(a) - rank(b) })
	return mounted
}

// dataIn returns Troupe's directory for one of Kafka's. The production image uses that itself.
func (c *container) dataIn(dir string) string {
	if c.exists(path.Join(dir, formatFile)) {
		return dir
	}
	return path.Join(dir, dataName)
}

// logDirectory returns where Kafka would keep its data, or else the image's volume.
func (c *container) logDirectory(given map[string]string) (dir string, notes []string, err error) {
	named := setting.Elements(cmp.Or(given["log.dirs"], given["log.dir"]))
	mounted := c.mountedDirectories()
	used := named
	if len(named) == 0 {
		used = mounted
	}
	for _, candidate := range used {
		if err := c.refuseKafkasFiles(candidate); err != nil {
			return "", nil, err
		}
	}
	dir = append(slices.Clone(used), ownVolume)[0]
	if len(named) > 1 {
		notes = append(notes, fmt.Sprintf("log.dirs names several directories: all data is kept in %s", dir))
	}
	if unused := c.unusedVolume(dir); unused != "" {
		notes = append(notes, fmt.Sprintf("the volume at %s stays empty, because log.dirs is %s: "+
			"remove that setting, or the records go with the container", unused, dir))
	}
	return dir, notes, nil
}

// unusedVolume returns a mount at one of Kafka's data paths, if no other mount of the user holds a
// directory.
func (c *container) unusedVolume(dir string) string {
	if mount := c.mountOf(dir); mount != "" && mount != ownVolume {
		return ""
	}
	for _, kafkas := range c.mountedDirectories() {
		if mount := c.mountOf(kafkas); mount != "/tmp" {
			return mount
		}
	}
	return ""
}

// refuseKafkasFiles refuses to start empty beside the records that Kafka has left. The directory of
// wurstmeister's image ends with the container's host name.
func (c *container) refuseKafkasFiles(dir string) error {
	found := c.firstFile(dir+"/meta.properties", dir+"/__cluster_metadata-0")
	if dir == "/kafka/kafka-logs" && found == "" {
		others, _ := filepath.Glob(c.path(dir) + "-*/meta.properties") // the pattern is valid
		found = strings.Join(others[:min(len(others), 1)], "")
	}
	if found == "" {
		return nil
	}
	return fmt.Errorf("%s has Kafka's own files, which Troupe cannot read: use an empty volume, and copy the topics as docs/operate/from-kafka.md describes",
		filepath.Dir(found))
}
