//go:build integration

package mirror

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// awaitStored waits until each node's data directory has a text, or until none has.
func (r *region) awaitStored(text string, isStored bool) {
	r.t.Helper()
	for _, node := range r.Nodes {
		r.eventually(func() error {
			var found []string
			err := filepath.WalkDir(node.Data, func(path string, d fs.DirEntry, err error) error {
				if err != nil || !d.Type().IsRegular() {
					return err
				}
				content, err := os.ReadFile(path)
				if bytes.Contains(content, []byte(text)) {
					found = append(found, path)
				}
				return err
			})
			return unless(err == nil && (found != nil) == isStored, "%s is in %v: %v", text, found, err)
		})
	}
}

func TestAReplacedOrDeletedPasswordLeavesAllFiles(t *testing.T) {
	t.Parallel()
	const first, second = "the-first-password", "the-second-password"
	east, west := newSecureRegion(t), newRegion(t, 3, "disk.reserve.bytes=1048576",
		"mirror.login.encryption.enable=false")
	east.fill("orders", 1)
	east.allowCopying()
	west.mirror(east.addUser("copier", first), "--skip-acls")
	west.awaitStored(first, true)
	east.troupe("user", "password", "copier", "--new-password-file", east.file(second))
	west.troupe("mirror", "update", "m", "--from", east.as("copier", second).bootstrap)
	west.awaitStored(first, false)
	west.awaitStored(second, true)
	west.awaitCopy(east, "orders")
	west.promote()
	west.troupe("mirror", "delete", "m")
	west.restart()
	west.awaitStored(second, false)
}

// A cluster from before release 0.7.0 has such logins, and its operator has chosen nothing.
func TestAStoredPlainLoginIsEncrypted(t *testing.T) {
	t.Parallel()
	const password, encrypts = "a-stored-password", "mirror.login.encryption.enable"
	east, west := newSecureRegion(t), newRegion(t, 1, "disk.reserve.bytes=1048576", "cluster.secret=a-secret")
	west.troupe("config", "set", "broker", "default", encrypts+"=false")
	east.allowCopying()
	west.mirror(east.addUser("copier", password), "--skip-acls")
	west.awaitStored(password, true)
	west.troupe("config", "set", "broker", "default", encrypts+"=true")
	west.restart()
	west.awaitStored(password, false)
	east.fill("orders", 1)
	west.awaitCopy(east, "orders")
}

func TestRevocationsThatSpareAMovedUserAreReported(t *testing.T) {
	t.Parallel()
	const password = "a-long-password"
	east, west := newSecureRegion(t), newSecureRegion(t)
	east.fill("orders", 5)
	east.commit("billing", "orders", 2)
	east.addUser("anna", password)
	east.troupe("acl", "allow", "anna", "read", "group", "billing")
	west.mirror(east, "--copy-users")
	west.wantLogin("anna", password, true)
	west.awaitCopy(east, "orders")
	west.promote("--group", "billing")

	east.troupe("user", "delete", "anna")
	east.troupe("acl", "remove", "anna")
	west.wantLogin("anna", password, true)
	wantReported := func(isReported bool) {
		verified := west.troupe("mirror", "verify", "m")
		for _, part := range []string{"has deleted the user anna", "has dropped the ACL"} {
			west.wantPrinted(verified, part, isReported)
			west.eventually(func() error {
				out, _ := west.try("doctor", "--json")
				return unless(strings.Contains(out, part) == isReported, "want %q: %t, in\n%s", part, isReported, out)
			})
		}
	}
	wantReported(true)
	west.troupe("user", "delete", "anna")
	west.troupe("acl", "remove", "anna")
	wantReported(false)
	west.wantLogin("anna", password, false)
}
