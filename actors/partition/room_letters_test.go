package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// TestLettersLeaveRoomForCommits floods a full disk with letters, and then with offset commits.
func TestLettersLeaveRoomForCommits(t *testing.T) {
	const mib, piece = 1 << 20, 16 << 10 // the reserve has 4 MiB, and the ballast 2 MiB
	for name, c := range map[string]struct {
		usual                  vfs.Class
		free, letters, commits int64
	}{
		"leader":                    {vfs.Records, 3 * mib, mib + mib/4, 2*mib + mib/2},
		"follower":                  {vfs.Replication, 3 * mib, 2*mib - piece, mib + mib/2},
		"leader without any room":   {vfs.Records, 0, mib / 4, mib / 2},
		"follower without any room": {vfs.Replication, 0, mib/4 + piece, mib/2 - 2*piece},
	} {
		w := newClusterWith(t, 5, 3, func(*cluster) {})
		m := w.nodes[0]
		m.files.SetCapacity(64 * mib)
		space := vfs.KeepSpace(m.cached, vfs.SpaceOptions{Reserve: -1, Now: m.stage.Now})
		file, err := m.cached.Create("other")
		end := space.State().Free - c.free
		if err != nil || file.Truncate(end) != nil {
			t.Fatal("the disk cannot be filled", err)
		}
		space.Measure()
		write := func(class vfs.Class) bool {
			if space.Admit(class, piece) != nil {
				return false
			}
			n, err := vfs.WriteAs(class, file, make([]byte, piece), end)
			end += int64(n)
			return err == nil
		}
		var room letterRoom
		var letters, commits int64
		for disk := space.State(); write(room.class(c.usual, disk, piece)); disk = space.State() {
			room.written(disk, piece)
			letters += piece
		}
		for write(vfs.State) {
			commits += piece
		}
		if letters < c.letters || commits < c.commits || !write(vfs.Metadata) {
			t.Errorf("%s: letters get %d bytes and commits %d, which leaves %+v", name, letters, commits, space.State())
		}
		w.close()
	}
}
