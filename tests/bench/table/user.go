package main

import (
	"cmp"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// asNobody runs the binary beside it as the user nobody. That user first gets the directory of its
// run, which is the one in data/ that an argument lies in.
const asNobody = `#!/bin/sh
data=${0%/*}/data
for argument; do
  case $argument in "$data"/*) own=${argument#"$data"/}; chown -fR nobody "$data/${own%%/*}" ;; esac
done
cd / && exec setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups "${0%.sh}" "$@"
`

// makeWork creates the directory for programs and data. It is not in the home directory, which may
// be closed to other users, nor in /tmp, which may be in memory.
func (b *bench) makeWork() error {
	parent, err := filepath.Abs(cmp.Or(os.Getenv("TROUPE_PEERS_DATA"), "/var/tmp"))
	if err := errors.Join(err, os.MkdirAll(parent, 0o755)); err != nil {
		return err
	}
	b.work, err = os.MkdirTemp(parent, "troupe-table-")
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(b.work, 0o755), os.Mkdir(b.data(), 0o755))
}

func (b *bench) data() string { return filepath.Join(b.work, "data") }

// install copies a binary of Troupe, and returns a program that runs it as an ordinary user.
func (b *bench) install(binary, name string) (string, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return "", err
	}
	for _, setting := range info.Settings {
		if setting.Key == "CGO_ENABLED" {
			fmt.Printf("%s: %s, built by %s with CGO_ENABLED=%s\n", name, binary, info.GoVersion, setting.Value)
		}
	}
	path := filepath.Join(b.work, name)
	content, err := os.ReadFile(binary)
	if err == nil {
		err = os.WriteFile(path, content, 0o755)
	}
	if err != nil || os.Geteuid() != 0 {
		return path, err
	}
	return path + ".sh", os.WriteFile(path+".sh", []byte(asNobody), 0o755)
}
