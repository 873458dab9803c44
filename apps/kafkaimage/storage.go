package kafkaimage

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/spf13/pflag"
)

// formattedFile carries the arguments of "kafka-storage format" to the node's first start. It lies
// in the volume, because the two may run in different containers.
const formattedFile = "troupe-format.json"

type formatted struct {
	ClusterID string      `json:"cluster_id"`
	Users     []scramUser `json:"users,omitempty"`
}

func readFormatted(file string) (f formatted, err error) {
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &f)
	}
	if err != nil {
		return f, fmt.Errorf("%s: %w: run 'kafka-storage format' again", file, err)
	}
	return f, nil
}

const storageUsage = `usage: kafka-storage random-uuid
       kafka-storage format -t CLUSTER_ID -c FILE [--add-scram 'SCRAM-SHA-256=[name=admin,password=secret]']...
A node formats its directory by itself. format only passes the cluster's ID and first users on to it`

// runStorage is kafka-storage.
func (c *container) runStorage(args []string, out io.Writer) error {
	switch {
	case len(args) == 0:
		return errors.New(storageUsage)
	case args[0] == "random-uuid":
		_, err := fmt.Fprintln(out, randomUUID())
		return err
	case args[0] == "format":
		return c.format(args[1:], out)
	case args[0] == "-h" || args[0] == "--help":
		_, err := fmt.Fprintln(out, storageUsage)
		return err
	}
	return fmt.Errorf("%s is not supported\n%s", args[0], storageUsage)
}

// randomUUID returns one that does not look like a flag.
func randomUUID() string {
	for {
		var id [16]byte
		_, _ = rand.Read(id[:]) // it never fails (crypto/rand)
		if text := base64.RawURLEncoding.EncodeToString(id[:]); text[0] != '-' {
			return text
		}
	}
}

func (c *container) format(args []string, out io.Writer) error {
	var f formatted
	flags := pflag.NewFlagSet("format", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVarP(&f.ClusterID, "cluster-id", "t", "", "")
	file := flags.StringP("config", "c", "", "")
	users := flags.StringArrayP("add-scram", "S", nil, "")
	// The node's settings decide on its quorum, and its release on the features.
	flags.BoolP("ignore-formatted", "g", false, "")
	flags.BoolP("standalone", "s", false, "")
	flags.BoolP("no-initial-controllers", "N", false, "")
	flags.StringP("initial-controllers", "I", "", "")
	flags.StringP("release-version", "r", "", "")
	flags.StringArrayP("feature", "f", nil, "")
	if err := flags.Parse(args); err != nil || flags.NArg() > 0 {
		return errors.Join(err, errors.New(storageUsage))
	}
	for _, value := range *users {
		user, err := parseSCRAMUser(value)
		if err != nil {
			return err
		}
		f.Users = append(f.Users, user)
	}
	s, err := c.readSettings(startLine{file: *file})
	if err != nil {
		return err
	}
	if c.exists(path.Join(c.dataIn(s.logDirectory), formatFile)) {
		_, err := fmt.Fprintln(out, "All of the log directories are already formatted.")
		return err
	}
	fmt.Fprintf(out, "Formatting %s.\n", s.logDirectory)
	return f.write(c.path(s.logDirectory))
}

// write keeps the users of an earlier call, as Kafka keeps its first format.
func (f formatted) write(dir string) error {
	file := path.Join(dir, formattedFile)
	if earlier, err := readFormatted(file); err == nil {
		f.Users = append(earlier.Users, f.Users...)
	}
	content, err := json.Marshal(f)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o600)
}
