package kafkaimage

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/node"
)

const (
	// imageMarker is a file that only the images have. The packages have imageConfig too.
	imageMarker = "/usr/share/troupe/image"
	imageConfig = "/etc/troupe/troupe.properties"
)

// ImageConfig returns the file that a node reads without --config: the image's own, or none outside
// of an image. An engine drops the image's --config as soon as a container has any argument.
func ImageConfig() string {
	if c := new(container); c.exists(imageMarker) && c.exists(imageConfig) {
		return imageConfig
	}
	return ""
}

// CheckContainer refuses a node in the production image whose container was written for Kafka's,
// if it would ignore a volume or a file with logins. Other conventions that it ignores get a note.
func CheckContainer(config *node.Config, s node.Sources) error {
	if !new(container).exists(imageMarker) {
		return nil
	}
	return currentContainer().check(config, s)
}

func (c *container) check(config *node.Config, s node.Sources) error {
	const format = "this container was written for Kafka's image: %s; use the image troupe-kafka " +
		"(docs/operate/containers.md)"
	if losses := c.losses(config, s); len(losses) > 0 {
		return fmt.Errorf(format+", or %s", strings.Join(losses, "; "),
			"mount the data at "+ownVolume+" and the settings at "+imageConfig+" instead")
	}
	if given, _ := s.Given(); sharesZooKeeper(given) { // node.Load has reported its error
		config.Notes = append(config.Notes,
			fmt.Sprintf(format, "there is no ZooKeeper, so this broker is a cluster of its own"))
	}
	for _, variable := range []string{"KAFKA_CREATE_TOPICS", "KAFKA_ADVERTISED_HOST_NAME"} {
		if c.env[variable] != "" {
			config.Notes = append(config.Notes, fmt.Sprintf(format, variable+" is ignored"))
		}
	}
	return nil
}

// losses describes each volume and each file of settings that the node would ignore.
func (c *container) losses(config *node.Config, s node.Sources) (found []string) {
	if mount := c.unusedVolume(config.Data); mount != "" {
		found = append(found, fmt.Sprintf("the volume at %s would stay empty, with the records in %s", mount, config.Data))
	}
	files := append(c.mountedConfigs(), "/bitnami/kafka/config/kafka_jaas.conf", "/opt/bitnami/kafka/config/kafka_jaas.conf")
	for _, file := range slices.DeleteFunc(files, func(file string) bool { return !c.exists(file) }) {
		if filepath.Clean(s.File) != c.path(file) && (filepath.Ext(file) != ".conf" || c.env["KAFKA_OPTS"] == "") {
			found = append(found, file+" is not read, so its listeners and logins would not apply")
		}
	}
	return found
}
