package cli

import (
	"log/slog"
	"os"
	"strings"
	"testing"
)

func TestConnectorsCannotReachTheWorkersSecrets(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, err := range []error{os.Mkdir("data", 0o700), os.Mkdir("data/keys", 0o700), os.Symlink("data/keys", "keys")} {
		if err != nil {
			t.Fatal(err)
		}
	}
	protect := func(allowed []string, secrets, users string) ([]string, error) {
		var w workerFlags
		w.options.Log = slog.New(slog.DiscardHandler)
		w.options.Directories = allowed
		w.options.SecretDirectories = strings.Fields(secrets)
		w.rest.UsersFile = users
		err := w.protectFiles()
		return w.options.Directories, err
	}
	if allowed, err := protect(nil, "", "users.txt"); err != nil || allowed == nil || len(allowed) > 0 {
		t.Errorf("beside a file of users, connectors get %#v, %v", allowed, err)
	}
	if allowed, err := protect([]string{"data"}, "", "users.txt"); err != nil || len(allowed) != 1 {
		t.Errorf("with a directory of their own, connectors get %#v, %v", allowed, err)
	}
	if _, err := protect([]string{"other"}, "keys", "keys/users.txt"); err == nil {
		t.Error("a file of users among the connectors' secrets is accepted")
	}
	if _, err := protect([]string{"data"}, "keys", ""); err == nil {
		t.Error("a link to secrets within an allowed directory is accepted")
	}
}
