package chaos

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// adoptOrphans makes this process the parent of every descendant that loses its own. In a container
// without an init process, such a descendant would stay in its group as a zombie.
var adoptOrphans = sync.OnceFunc(func() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) })

// endDescendants kills the processes that are left, such as a daemon that has left its group. The
// children of each become those of this process, so it repeats until there are none.
func endDescendants() {
	own, _ := unix.Getsid(0)
	for hasKilled := true; hasKilled; {
		hasKilled = false
		for _, pid := range children() {
			// A child in this session was inherited from a shell that ran "exec troupe".
			if session, _ := unix.Getsid(pid); session != own && unix.Kill(pid, unix.SIGKILL) == nil {
				_, _ = unix.Wait4(pid, nil, 0, nil)
				hasKilled = true
			}
		}
	}
}

func children() (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	self := strconv.Itoa(os.Getpid())
	for _, file := range files {
		stat, _ := os.ReadFile(file) // the process may have ended
		// The state and the parent follow the name, which can have any character.
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err == nil && len(fields) > 1 && fields[1] == self {
			pids = append(pids, pid)
		}
	}
	return pids
}
