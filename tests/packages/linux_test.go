//go:build integration

package packages

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// packageManager has the commands for a format. Those that install are followed by a file.
type packageManager struct {
	format, builder          string
	install, upgrade, remove string
}

// TestPackageLife installs, uses, upgrades and removes each package under real systemd.
func TestPackageLife(t *testing.T) {
	for _, p := range []packageManager{
		{"deb", "dpkg-deb", "dpkg --install", "dpkg --install", "dpkg --purge troupe"},
		// The database of rpm knows none of Debian's programs.
		{"rpm", "rpmbuild", "rpm --dbpath /var/lib/rpm --nodeps --install", "rpm --dbpath /var/lib/rpm --nodeps --upgrade",
			"rpm --dbpath /var/lib/rpm --erase troupe; rm -rf /etc/troupe/troupe.properties.rpmsave; rmdir /etc/troupe || true"},
	} {
		t.Run(p.format, func(t *testing.T) {
			needSandbox(t)
			tool(t, p.builder)
			t.Parallel()
			files := t.TempDir()
			first := " /packages/" + makePackage(t, p.format, executable(t), "v1.0.0-rc1", files)
			second := " /packages/" + makePackage(t, p.format, executable(t), "v1.0.0", files)
			m := bootMachine(t, files)
			// On a system with rpm, other packages own these directories.
			m.sh("mkdir -p /usr/share/licenses; install -D /dev/null /usr/share/fish/vendor_completions.d/other.fish")
			before := changes(t, m)
			contains(t, m.sh(p.install+first), "systemctl enable --now troupe")
			checkInstalled(t, m)
			checkService(t, m)
			checkWorker(t, m)
			checkUpgrade(t, m, p.upgrade+second)
			checkRemoval(t, m, p.remove, before)

			m.sh(p.install + second + "\nsystemctl start troupe")
			checkRecords(t, m)
		})
	}
}

func makePackage(t *testing.T, format, binary, version, to string) string {
	t.Helper()
	c := exec.Command(deploy+"linux/package", format, binary, version, to)
	c.Env = append(os.Environ(), "GZIP_LEVEL=0")
	return strings.TrimSpace(output(t, c))
}

// bootMachine returns a sandbox with systemd, in which files is the directory /packages.
func bootMachine(t *testing.T, files string) *sandbox {
	tool(t, "/lib/systemd/systemd")
	root, group := t.TempDir(), "troupe-test-"+rand.Text()
	t.Cleanup(func() {
		output(t, exec.Command("unshare", "--mount", "sh", "-c", `mount -t cgroup2 none "$0" &&
			find "$0$(sed -n 's/^0:://p' /proc/self/cgroup)/$1" -depth -type d -delete`, root, group))
	})
	m := newSandbox(t, read(t, "testdata/machine.sh"), root, files, group)
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := m.command("sh", "-c", "tail -20 /dev/console; journalctl --lines 40").CombinedOutput()
			t.Logf("the journal:\n%s", log)
		}
	})
	wait.NoError(t, patience, func() error { return m.command("systemctl", "is-active", "multi-user.target").Run() })
	return m
}

func changes(t *testing.T, m *sandbox) []string {
	return strings.Split(m.sh(read(t, "testdata/changes.sh")), "\n")
}

func checkInstalled(t *testing.T, m *sandbox) {
	contains(t, m.sh("systemctl show troupe --property ActiveState,UnitFileState"), "=inactive", "=disabled")
	contains(t, m.sh("stat -c '%a %U:%G' /etc/troupe"), "750 root:troupe")
	contains(t, m.sh("find /usr/share/doc/troupe /usr/share/licenses/troupe -name LICENSES -exec grep ^==== {} + || true"),
		"Troupe: LICENSE", "uPlot: LICENSE", "Go: LICENSE", "franz-go@")
	m.sh("troupe config check /etc/troupe/troupe.properties")
	if problems := m.sh("systemd-analyze verify troupe.service troupe-connect.service"); problems != "" {
		t.Errorf("systemd-analyze verify: %s", problems)
	}
	// The threshold is an exposure of 1.5 on the scale to 10.
	m.sh("systemd-analyze security --offline=true --threshold=15 /lib/systemd/system/troupe{,-connect}.service")
}

// checkService runs the node with every port, and a filter that kills it for a forbidden system
// call.
func checkService(t *testing.T, m *sandbox) {
	m.sh(`printf '%s\n' num.partitions=3 nats.listener=localhost:4222 registry.listener=localhost:8081 \
			cluster.listen=localhost:6222 >>/etc/troupe/troupe.properties
		mkdir -p /run/systemd/system/troupe.service.d
		printf '[Service]\nSystemCallErrorNumber=\n' >/run/systemd/system/troupe.service.d/kill.conf
		systemctl daemon-reload
		systemctl enable --now troupe
		seq 1000 | troupe produce numbers -b localhost:9092
		echo '"string"' | troupe schema register numbers-value --type avro --registry localhost:8081 -b localhost:9092`)
	status := m.sh(`pid=$(systemctl show troupe --property MainPID --value); stat -c user=%U /proc/$pid; cat /proc/$pid/status`)
	contains(t, status, "user=troupe", "Seccomp:\t2", "NoNewPrivs:\t1", "CapBnd:\t0000000000000000")
	contains(t, m.sh(`exec 3<>/dev/tcp/127.0.0.1/9644; printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; cat <&3`),
		"process_start_time_seconds", "process_open_fds", "troupe_disk_free_bytes")
	must(t, m.get("127.0.0.1:9644", "localhost:9644", consolePage))
	m.sh("systemctl restart troupe")
	checkRecords(t, m)
	if log := m.sh("journalctl --unit troupe"); !strings.Contains(log, "ready kafka=") || strings.Contains(log, "level=ERROR") ||
		strings.Contains(log, "Failed with result") {
		t.Errorf("the journal has no ready line, or a failure:\n%s", log)
	}
	m.sh("systemctl kill --signal KILL troupe\ntroupe ready localhost:9644 --wait 3m")
	checkRecords(t, m)
}

// checkWorker copies a topic to a file, and leaves the worker running.
func checkWorker(t *testing.T, m *sandbox) {
	m.sh(`echo 'WORKER_FLAGS=--set value.converter=StringConverter' >/etc/troupe/connect.env
		cp -r /run/systemd/system/troupe{,-connect}.service.d
		systemctl enable --now troupe-connect
		troupe ready --worker localhost:8083 --wait 3m
		rm /etc/troupe/connect.env
		echo '{"name": "copy", "connector.class": "FileStreamSink", "topics": "numbers", "file": "numbers.txt"}' |
			troupe connect create - --url localhost:8083`)
	wait.NoError(t, patience, func() error {
		return m.command("bash", "-c", "sort -nu /var/lib/troupe-connect/numbers.txt | diff - <(seq 1000)").Run()
	})
	if files := m.sh("ls /proc/$(systemctl show troupe-connect --property MainPID --value)/root/var/lib/troupe"); files != "" {
		t.Errorf("the worker sees the node's data: %s", files)
	}
}

func checkRecords(t *testing.T, m *sandbox) {
	m.sh("troupe consume numbers --from start --until-end -b localhost:9092 | sort -n | diff - <(seq 1000)")
}

// checkUpgrade checks that an upgrade leaves the settings and the running node alone.
func checkUpgrade(t *testing.T, m *sandbox, upgrade string) {
	const state = "systemctl show troupe --property MainPID,ActiveState,UnitFileState; cat /etc/troupe/troupe.properties"
	before := m.sh(state)
	contains(t, m.sh(upgrade), "still the old version")
	if after := m.sh(state); after != before {
		t.Errorf("before the upgrade:\n%s\nafter it:\n%s", before, after)
	}
	m.sh("systemctl restart troupe")
	checkRecords(t, m)
}

func checkRemoval(t *testing.T, m *sandbox, remove string, before []string) {
	contains(t, m.sh(remove), "The data in /var/lib/troupe is kept")
	contains(t, m.sh("systemctl show troupe --property ActiveState,LoadState"), "=inactive", "=not-found")
	contains(t, m.sh("systemctl show troupe-connect --property ActiveState,LoadState"), "=inactive", "=not-found")
	data := 0
	for _, change := range changes(t, m) {
		switch {
		case strings.HasPrefix(change, "/var/lib/troupe") && strings.Contains(change, " 0:0"):
			data++
		case !slices.Contains(before, change):
			t.Errorf("the package has left %s", change)
		}
	}
	if data == 0 {
		t.Error("the data is gone")
	}
}

// TestPackagesNameTheProcessorOfTheirBinary uses a small program, which compiles quickly for arm64.
func TestPackagesNameTheProcessorOfTheirBinary(t *testing.T) {
	long.Skip(t)
	rpm, deb := tool(t, "rpm"), tool(t, "dpkg-deb")
	t.Parallel()
	to := t.TempDir()
	must(t, os.WriteFile(filepath.Join(to, "small.go"), []byte("package main\nfunc main() {}\n"), 0o600))
	build := exec.Command("go", "build", "small.go")
	build.Dir = to
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	output(t, build)
	file := func(format string) string {
		return filepath.Join(to, makePackage(t, format, filepath.Join(to, "small"), "0.3.0-dev", to))
	}
	contains(t, output(t, exec.Command(deb, "--field", file("deb"))), "Architecture: arm64", "Version: 0.3.0~dev")
	contains(t, output(t, exec.Command(rpm, "--dbpath", to, "--query", "--package", file("rpm"))), "troupe-0.3.0~dev-1.aarch64")
}
