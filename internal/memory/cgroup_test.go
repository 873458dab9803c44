package memory

import (
	"io/fs"
	"math"
	"os"
	"syscall"
	"testing"
	"testing/fstest"
)

const (
	version2 = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n"
	version1 = "25 20 0:20 / /proc rw - proc proc rw\n" +
		"33 30 0:30 / /sys/fs/cgroup/cpu,cpuacct rw shared:13 - cgroup cgroup rw,cpu,cpuacct\n" +
		"35 30 0:31 / /sys/fs/cgroup/memory rw shared:14 - cgroup cgroup rw,memory\n"
)

func TestTheSmallestLimitOfTheControlGroupsCounts(t *testing.T) {
	for name, c := range map[string]struct {
		groups, mounts string
		limits         map[string]string
		want           int64
	}{
		"none": {"0::/", version2, nil, math.MaxInt64},
		"the service's own": {"0::/system.slice/troupe.service\n", version2, map[string]string{
			"system.slice/troupe.service/memory.max": "1073741824\n", "system.slice/memory.max": "max\n"}, 1 << 30},
		"a group above it": {"0::/kubepods/pod1/box\n", version2, map[string]string{
			"kubepods/pod1/box/memory.max": "max\n", "kubepods/pod1/memory.max": "536870912\n", "kubepods/memory.max": "1073741824\n"}, 1 << 29},
		"throttled from there on":  {"0::/troupe\n", version2, map[string]string{"troupe/memory.max": "1073741824\n", "troupe/memory.high": "268435456\n"}, 1 << 28},
		"a container's own root":   {"0::/\n", version2, map[string]string{"memory.max": "268435456\n"}, 1 << 28},
		"outside of the namespace": {"0::/../other\n", version2, map[string]string{"memory.max": "268435456\n", "other/memory.max": "1\n"}, 1 << 28},
		"version 1": {"4:memory:/user/troupe\n3:cpu,cpuacct:/\n0::/\n", version1, map[string]string{
			"memory/user/troupe/memory.limit_in_bytes": "9223372036854771712\n", "memory/user/memory.limit_in_bytes": "1048576\n"}, 1 << 20},
		"version 1, only the container's group is mounted": {"4:memory:/docker/abc\n", "35 30 0:31 /docker/abc /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n",
			map[string]string{"memory/memory.limit_in_bytes": "2097152\n"}, 1 << 21},
		"version 1, a group above what is mounted": {"4:memory:/ecs/task/box\n",
			"35 30 0:31 /ecs/task/box /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n",
			map[string]string{"memory/memory.limit_in_bytes": "9223372036854771712\n",
				"memory/memory.stat": "cache 7\nhierarchical_memory_limit 4194304\nhierarchical_memsw_limit 9\n"},
			1 << 22},
	} {
		files := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for at, limit := range c.limits {
			files["sys/fs/cgroup/"+at] = &fstest.MapFile{Data: []byte(limit)}
		}
		if got := cgroupMemoryLimit(files); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
	if cgroupMemoryLimit(fstest.MapFS{}) != math.MaxInt64 {
		t.Error("a system without control groups has a limit")
	}
	if Available() < 1<<20 || cgroupMemoryLimit(os.DirFS("/")) < 1<<20 {
		t.Error("this machine has less than a megabyte")
	}
}

// noDescriptors is a file system in a process that cannot open more files.
type noDescriptors struct{}

func (noDescriptors) Open(string) (fs.File, error) { return nil, syscall.EMFILE }

func TestALimitThatChangesIsFollowed(t *testing.T) {
	defer Refresh()
	limited := func(bytes string) fs.FS {
		return fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/")}, "proc/self/mountinfo": {Data: []byte(version2)},
			"sys/fs/cgroup/memory.max": {Data: []byte(bytes)}}
	}
	for i, step := range []struct {
		files fs.FS
		want  int64
	}{{limited("2000"), 2000}, {limited("500"), 500}, {noDescriptors{}, 500}, {limited("3000"), 3000}} {
		if got := refresh(step.files); got != step.want || Available() != step.want {
			t.Errorf("step %d: %d bytes are available, want %d", i, got, step.want)
		}
	}
}
