//go:build integration

package mirror

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

// followRights has the mirror read the source now, and returns what verify prints.
func (r *region) followRights() string {
	out, _ := r.try("mirror", "verify", "m")
	return out
}

func (r *region) wantLogin(user, password string, works bool) {
	r.t.Helper()
	r.eventually(func() error {
		_, err := r.as(user, password).try("topic", "list")
		return unless((err == nil) == works, "the login of %s with %s ends with %v", user, password, err)
	})
}

func (r *region) wantPrinted(out, part string, isThere bool) {
	r.t.Helper()
	r.must(unless(strings.Contains(out, part) == isThere, "want %q: %t, in\n%s", part, isThere, out))
}

func TestUsersComeAlongAndBack(t *testing.T) {
	t.Parallel()
	const first, second = "the-first-password", "the-second-password"
	east, west := newSecureRegion(t), newSecureRegion(t)
	east.fill("orders", 1)
	for _, user := range []string{"sa-1", "early", "late", "fired", "own"} {
		east.addUser(user, first)
	}
	copier := east.addUser("copier", first)
	east.allowCopying()
	east.troupe("acl", "allow", "sa-1", "read", "topic", "orders")
	east.troupe("quota", "set", "--for-user", "sa-1", "--produce", "10MiB")
	west.addUser("own", second)
	west.refused("Alter on the cluster", "mirror", "create", "m", "--from", copier.bootstrap, "--copy-users")
	east.addUser("admin", adminPassword)
	west.mirror(east, "--copy-users", "--rename-user", "sa-1=anna")
	west.wantLogin("anna", first, true)
	west.wantLogin("own", second, true)
	west.awaitRights("orders:READ")
	west.wantPrinted(west.troupe("quota", "list"), "anna", true)
	west.wantPrinted(west.troupe("user", "list"), "admin", false)

	west.awaitCopy(east, "orders")
	west.restart()
	east.troupe("user", "delete", "early")
	east.troupe("user", "password", "late", "--new-password-file", east.file(second))
	west.followRights()
	west.wantLogin("early", first, false)
	west.wantLogin("late", second, true)

	west.failover()
	east.troupe("user", "delete", "fired")
	west.troupe("user", "delete", "late")
	west.troupe("user", "password", "anna", "--new-password-file", west.file(second))
	const revoked = "This cluster has deleted the user fired, who can still log in at the source"
	east.wantPrinted(strings.Join(east.failback(west).LeftBehind, " "), revoked, true)
	east.wantLogin("sa-1", second, true)
	east.wantLogin("late", second, false)
	east.wantLogin("fired", first, false)
	east.wantLogin("own", first, true)
	east.troupe("acl", "test", "sa-1", "read", "topic", "orders")
	east.wantPrinted(east.followRights(), revoked, true)

	east.promote()
	east.troupe("mirror", "delete", "m")
	west.troupe("mirror", "delete", "m")
	west.wantPrinted(strings.Join(west.mirror(east, "--dry-run", "--no-inherit").Inherited, " "), "--", false)
	west.wantPrinted(strings.Join(west.mirror(east).Inherited, " "), "--copy-users --rename-user", true)
	east.troupe("user", "password", "sa-1", "--new-password-file", east.file(first))
	west.wantPrinted(west.followRights(), "user anna", false)
	west.wantLogin("anna", first, true)
}

func TestAnUpdateTurnsTheCopyingOfUsersOnAndOff(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	const password = "a-long-password"
	east, west := newSecureRegion(t), newSecureRegion(t)
	east.fill("orders", 1)
	east.allowCopying()
	east.addUser("anna", password)
	west.mirror(east.addUser("copier", password))
	west.refused("Alter on the cluster", "mirror", "update", "m", "--copy-users")
	west.troupe("mirror", "update", "m", "--copy-users", "--from", east.bootstrap)
	west.wantLogin("anna", password, true)
	west.troupe("mirror", "update", "m", "--copy-users=false")
	east.addUser("ben", password)
	west.wantPrinted(west.followRights(), "no password for the user ben", true)

	west.failover()
	east.troupe("user", "delete", "anna")
	east.wantPrinted(strings.Join(east.failback(west).LeftBehind, " "), "has deleted the user anna", true)
}

func TestUsersAreCompared(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	const password = "a-long-password"
	east, west := newSecureRegion(t), newSecureRegion(t)
	east.fill("orders", 1)
	west.addUser("own", password)
	west.mirror(east)
	west.awaitCopy(east, "orders")
	east.addUser("anna", password)
	west.wantPrinted(west.followRights(), "no password for the user anna", true)
	west.addUser("anna", password)
	west.troupe("mirror", "verify", "m")
	east.troupe("user", "delete", "anna")
	west.restart()
	west.wantPrinted(west.followRights(), "has deleted the user anna", true)
}

func TestRightsSurviveAMoveAndAFailback(t *testing.T) {
	t.Parallel()
	east, west := newSecureRegion(t), newSecureRegion(t)
	acl := func(r *region, commands ...string) {
		t.Helper()
		for _, command := range commands {
			r.troupe(strings.Fields("acl " + command)...)
		}
	}
	east.fill("orders", 5)
	east.fill("salaries", 1)
	east.commit("billing", "orders", 2)
	acl(east, "allow billing read topic orders", "allow billing read group billing", "allow anna read topic *",
		"deny anna all topic salaries", "allow fired read topic orders")
	west.mirror(east, "--topics", "orders")
	west.awaitCopy(east, "orders")
	west.promote("--group", "billing")
	acl(east, "remove billing", "deny billing all topic *", "allow anna write topic orders")
	west.followRights()
	west.awaitRights("*:READ", "orders:WRITE")
	acl(west, "test billing read topic orders")

	west.failover()
	acl(east, "remove fired")
	acl(west, "allow ben read topic *")
	east.failback(west)
	acl(east, "test ben read topic orders", "test anna read topic orders")
	for user, topic := range map[string]string{"anna": "salaries", "ben": "salaries", "fired": "orders"} {
		if out, err := east.try("acl", "test", user, "read", "topic", topic); err == nil {
			t.Errorf("%s may read %s: %s", user, topic, out)
		}
	}
}

func TestAnOpenStandbyOfAClosedSourceIsReported(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newSecureRegion(t), newRegion(t, 1, "authorizer.class.name=acl",
		"allow.everyone.if.no.acl.found=true", "super.users=User:ANONYMOUS")
	east.fill("orders", 1)
	east.allowCopying()
	plan := west.mirror(east.addUser("copier", "of-the-copier"))
	west.wantPrinted(strings.Join(plan.LeftBehind, " "), "open to everyone", true)
	west.wantPrinted(west.followRights(), "open to everyone", true)
}
