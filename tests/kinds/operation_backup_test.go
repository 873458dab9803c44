//go:build integration

package kinds

import "time"

func (r *run) backUpAndRestore() {
	old, backups := r.primary, r.t.TempDir()
	old.troupe("backup", "create", backups)
	r.letWork()
	lost := setback{from: time.Now()}
	old.troupe("backup", "create", backups)
	r.letWork()
	r.stopClients()
	old.kill()
	lost.to = time.Now()

	if _, err := runCommand(r.t.Context(), r.t, old.program, "backup", "verify", backups); err != nil {
		r.t.Error(err)
	}
	restored := startCluster(r.t, old.version)
	// A pause of the retention would outlast the test.
	restored.expect("restore", backups, "--allow-expiry")
	r.resumeAfter(lost, restored)
}
