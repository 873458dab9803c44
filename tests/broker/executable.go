package broker

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// sources are the folders of the module from which the command is built.
var sources = []string{
	"actors", "apps", "cmd", "deploy", "docs", "internal", "node", "persistence", "sdk", "sim", "transport",
}

// Executable returns the path of the command. All test packages of a checkout share one build in
// the user's cache directory, which Go links again only if its source has changed. If
// TROUPE_TEST_BINARY names a build with the file name troupe, that is used instead.
var Executable = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("TROUPE_TEST_BINARY"); path != "" {
		return path, nil
	}
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return "", fmt.Errorf("go list: %w", err)
	}
	checkout := strings.TrimSpace(string(out))
	if err := listSources(checkout); err != nil {
		return "", err
	}
	return build(checkout)
})

// listSources reads the folders of the command's source. "go test" notes that, and drops a test's
// cached result when a file in one of them changes.
func listSources(checkout string) error {
	for _, folder := range sources {
		if err := filepath.WalkDir(filepath.Join(checkout, folder), func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			return err
		}
	}
	_, err := os.Stat(filepath.Join(checkout, "go.mod"))
	return err
}

func build(checkout string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "troupe-tests", fmt.Sprintf("%.6x", sha256.Sum256([]byte(checkout))))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	unlock, err := lockedfile.MutexAt(filepath.Join(dir, "lock")).Lock()
	if err != nil {
		return "", err
	}
	defer unlock()
	path := filepath.Join(dir, "troupe")
	if out, err := exec.Command("go", "-C", checkout, "build", "-o", path, "./cmd/troupe").CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return path, nil
}
