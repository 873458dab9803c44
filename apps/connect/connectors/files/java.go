package files

import (
	"errors"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	sourceClass = "org.apache.kafka.connect.file.FileStreamSourceConnector"
	sinkClass   = "org.apache.kafka.connect.file.FileStreamSinkConnector"
)

func javaSource() connect.JavaClass {
	return connect.JavaClass{Name: sourceClass, IsComplete: true,
		Differences: func(connect.Config) []string {
			return []string{"the source follows a file that is rotated",
				"Java's position counts characters, so a file that is not ASCII repeats some text, as after a restart of Java's connector"}
		},
		Offsets: func(_ connect.Config, java []connect.Offset) (_ []connect.Offset, err error) {
			for _, o := range java {
				err = errors.Join(err, checkOffset(o))
			}
			return java, err
		}}
}

func javaSink() connect.JavaClass {
	return connect.JavaClass{Name: sinkClass, IsComplete: true, Defaults: map[string]string{"struct.format": "java"},
		Differences: func(connect.Config) []string {
			return []string{"the sink has one task, and keeps a hidden journal beside the file", "bytes are written as they are"}
		}}
}
