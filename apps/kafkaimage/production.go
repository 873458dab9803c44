package kafkaimage

import (
	"fmt"
	"path/filepath"
	"slices"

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

// NoteLosses adds warnings to a node in the production image, if its container was written for
// Kafka's and would lose its data, its cluster or its logins.
func NoteLosses(config *node.Config, s node.Sources) {
	if new(container).exists(imageMarker) {
		config.Notes = append(config.Notes, currentContainer().losses(config, s)...)
	}
}

func (c *container) losses(config *node.Config, s node.Sources) (notes []string) {
	var found []string
	if mount := c.unusedVolume(config.Data); mount != "" {
		found = append(found, fmt.Sprintf("the volume at %s stays empty, and the records are in %s", mount, config.Data))
	}
	files := append(c.mountedConfigs(), "/bitnami/kafka/config/kafka_jaas.conf", "/opt/bitnami/kafka/config/kafka_jaas.conf")
	for _, file := range slices.DeleteFunc(files, func(file string) bool { return !c.exists(file) }) {
		if filepath.Clean(s.File) != c.path(file) && (filepath.Ext(file) != ".conf" || c.env["KAFKA_OPTS"] == "") {
			found = append(found, file+" is not read, so its listeners and logins do not apply")
		}
	}
	if given, _ := s.Given(); sharesZooKeeper(given) { // node.Load has reported its error
		found = append(found, "there is no ZooKeeper, so this broker is a cluster of its own")
	}
	for _, variable := range []string{"KAFKA_CREATE_TOPICS", "KAFKA_ADVERTISED_HOST_NAME"} {
		if c.env[variable] != "" {
			found = append(found, variable+" is ignored")
		}
	}
	for _, loss := range found {
		notes = append(notes, fmt.Sprintf("this container was written for Kafka's image: %s; use the image troupe-kafka (docs/operate/containers.md)", loss))
	}
	return notes
}
