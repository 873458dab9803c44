//go:build integration

package packages

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// startShop runs a node with names to complete, and returns the variables that name it.
func startShop(t *testing.T) (address string, env []string) {
	ports, err := freeport.Find(1)
	must(t, err)
	b := broker.New(t, t.TempDir(), "--registry", ports[0])
	b.Start()
	output(t, broker.Command(t, "topic", "create", "orders", "order-lines", "payments", "-b", b.Addr))
	register := broker.Command(t, "schema", "register", "orders-value", "--type", "avro", "--registry", ports[0], "-b", b.Addr)
	register.Stdin = strings.NewReader(`"string"`)
	output(t, register)
	admin := kadm.NewClient(b.NewClient(t))
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", LeaderEpoch: -1})
	for _, group := range []string{"billing", "two words", "$(echo a)", "a\nb", "a\tb", "\x1b[2J", "--all", "_activeHelp_ a", "*"} {
		must(t, admin.CommitAllOffsets(t.Context(), group, offsets))
	}
	return b.Addr, []string{"TROUPE_BOOTSTRAP=" + b.Addr, "TROUPE_REGISTRY=" + ports[0]}
}

// offered returns the words for the end of a line, and ":DIRECTIVE".
func offered(t *testing.T, line string, env ...string) string {
	c := broker.Command(t, append([]string{"__completeNoDesc"}, strings.Split(line, " ")...)...)
	c.Env = append(c.Env, env...)
	return strings.Join(strings.Fields(output(t, c)), " ")
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	address, env := startShop(t)
	const none, files, directories, noSpace = ":4", ":0", ":16", ":6"
	for line, want := range map[string]string{
		"consume ord":                          "order-lines orders " + none,
		"consume orders ":                      none,
		"consume orders --group ":              "billing " + none,
		"consume orders --ca ":                 files,
		"produce orders ":                      files,
		"produce orders -z l":                  "lz4 " + none,
		"topic create ord":                     none,
		"topic create a -c retention.m":        "retention.ms= " + noSpace,
		"topic delete orders ord":              "order-lines " + none,
		"group describe ":                      "billing " + none,
		"group reset billing --topic pay":      "payments " + none,
		"schema get ":                          "orders-value " + none,
		"schema check ":                        "orders-value " + files,
		"config set ":                          "topic group broker " + none,
		"config set topic pay":                 "payments " + none,
		"config unset topic orders segment.ms": "segment.ms " + none,
		"config describe broker ":              "1 " + none,
		"acl allow anna read group ":           "billing " + none,
		"node drain ":                          "1 " + none,
		"server --data ":                       directories,
		"compl":                                "completion " + none,
		"completion z":                         "zsh " + none,
	} {
		if got := offered(t, line, env...); got != want {
			t.Errorf("troupe %s<Tab> offers %q, want %q", line, got, want)
		}
	}
	t.Run("shells", func(t *testing.T) { checkShells(t, address) })
}

// checkShells presses Tab in real shells, which have loaded the files of the packages.
func checkShells(t *testing.T, address string) {
	scripts, err := filepath.Abs(deploy + "linux/completion")
	must(t, err)
	home := t.TempDir()
	must(t, os.Symlink(scripts+"/troupe.zsh", home+"/_troupe"))
	env := []string{"HOME=" + home, "TERM=dumb", "PATH=" + filepath.Dir(executable(t)) + ":" + os.Getenv("PATH")}
	line := "troupe group describe -b " + address + " "
	for shell, setup := range map[string]string{
		"bash": "source /usr/share/bash-completion/bash_completion; source " + scripts + "/troupe.bash",
		"zsh":  "fpath=(~ $fpath); autoload compinit; compinit -u; bindkey -e",
		"fish": "source " + scripts + "/troupe.fish",
	} {
		t.Run(shell, func(t *testing.T) {
			_, err := os.Stat("/usr/share/bash-completion/bash_completion")
			broker.Need(t, err != nil && shell == "bash", "install bash-completion")
			c := exec.Command(tool(t, shell), "-c", fmt.Sprintf("%s; echo completed (complete -C '%s') end", setup, line))
			if shell != "fish" {
				// After the Tab, Ctrl-A moves to the start of the line, so that echo prints it.
				c = atTerminal(t, map[string]string{"bash": "bash --norc", "zsh": "zsh -f"}[shell])
				c.Stdin = strings.NewReader(setup + "\n" + line + "\tend\x01echo completed \nexit\n")
			}
			c.Env = env
			contains(t, strings.ReplaceAll(output(t, c), "completed "+line, "completed "), "completed billing end")
		})
	}
}

// TestCompletionEndsWithoutNames has a server that never answers, a password that nobody has given,
// and a file that cannot be read yet.
func TestCompletionEndsWithoutNames(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	start := "consume -b " + silent.Addr().String()
	for _, flags := range []string{" ", " --user anna --password-file " + pipe + " "} {
		if got := offered(t, start+flags); got != ":4" {
			t.Errorf("troupe %s<Tab> offers %q", start+flags, got)
		}
	}
	printed := output(t, atTerminal(t, executable(t)+" __complete "+start+" --user anna ''"))
	if strings.Contains(printed, "password") || !strings.Contains(printed, ":4") {
		t.Errorf("the completion prints %q at a terminal", printed)
	}
}

func atTerminal(t *testing.T, line string) *exec.Cmd {
	return exec.Command(tool(t, "script"), "--quiet", "--command", line, "/dev/null")
}
