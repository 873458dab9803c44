//go:build integration

// Package manual runs the commands of the README and of the pages under docs in a fresh shell, as a
// reader would paste them.
package manual

import (
	_ "embed"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

//go:embed run.sh
var driver string

// TestDocumentedCommands runs the commands of each page in a shell of its own. The shell has an
// empty home directory and its own network, where every port is free.
//
// docs/design/manual.md describes which blocks are run, saved as files, or expected as output. A
// page of the same name in testdata sets up what the reader has already, and has Kafka's tools.
func TestDocumentedCommands(t *testing.T) {
	ran := 0
	for _, page := range pagesIn(t, "docs", "README.md") {
		commands := commandsOf(read(t, page))
		if len(commands) == 0 {
			continue
		}
		ran++
		// The jobs in tests/ci select pages by this name, which must have no slash.
		t.Run(filepath.Base(page), func(t *testing.T) {
			if page != "../../README.md" {
				long.Skip(t)
			}
			t.Parallel()
			if err := runCommands(t, slices.Concat(packagesOf(t, page, commands), preludeOf(t, page), commands)); err != nil {
				t.Error(err)
			}
		})
	}
	if ran == 0 {
		t.Fatal("no page has a command in a block marked sh")
	}
}

func TestOutputMustComeFromTheLastCommand(t *testing.T) {
	for line, want := range map[string]bool{"second": true, "first": false, "sec": false, "sec...": true,
		"fir...": false, "sec.*": false} {
		err := runCommands(t, commandsOf("```sh\necho first\necho second\n```\n\n```output\n"+line+"\n```\n"))
		if (err == nil) != want {
			t.Errorf("a page with the output %q ends with the error %v", line, err)
		}
	}
}

func TestHiddenCommandsRunInTheirPlace(t *testing.T) {
	for file, want := range map[string]bool{"before": true, "after": false} {
		page := "```sh\ntouch before\n```\n\n<!-- test: ls " + file + " -->\n\n```sh\ntouch after\n```\n"
		if err := runCommands(t, commandsOf(page)); (err == nil) != want {
			t.Errorf("a check for the file %s ends with the error %v", file, err)
		}
	}
}

// preludeOf returns the commands that come before those of a page.
func preludeOf(t *testing.T, page string) []string {
	prelude := filepath.Join("testdata", filepath.Base(page))
	if _, err := os.Stat(prelude); err != nil {
		return nil
	}
	return append([]string{"export KAFKA_TOOLS='" + broker.KafkaTools(t) + "'"}, commandsOf(read(t, prelude))...)
}

// runCommands runs the commands in order until one fails, and logs their output.
func runCommands(t *testing.T, commands []string) error {
	if err := exec.Command("unshare", "-rn", "true").Run(); err != nil {
		broker.Need(t, true, "unshare cannot create a network namespace: run the test as root, or allow unshare -rn")
	}
	home := t.TempDir()
	script := filepath.Join(home, "run.sh")
	if err := os.WriteFile(script, []byte(driver), 0o600); err != nil {
		t.Fatal(err)
	}
	transcript, err := os.Create(filepath.Join(t.TempDir(), "transcript"))
	if err != nil {
		t.Fatal(err)
	}
	defer transcript.Close()
	c := exec.Command("unshare", "-rnpf", "--mount-proc", "--kill-child", "bash", script, transcript.Name())
	c.Stdout = transcript
	c.Stderr = transcript
	c.Dir = home
	c.Env = []string{"HOME=" + home, "PATH=" + filepath.Dir(executable(t)) + ":" + os.Getenv("PATH")}
	c.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	err = c.Run()
	t.Log(read(t, transcript.Name()))
	return err
}

// installer matches a command that would download packages.
var installer = regexp.MustCompile(`^mvn |\b(pip|npm) install `)

// costlyPages need the packages of ".ci/docs-tools all".
var costlyPages = []string{
	"flink.md", "spark.md", "spring-boot.md", "testing-java.md", "testing-python.md", "testing-javascript.md",
	"chaos.md", // it takes minutes
}

// packagesOf returns the commands that point pip, npm, Maven and Spark at the packages that
// .ci/docs-tools has downloaded for a page.
func packagesOf(t *testing.T, page string, commands []string) []string {
	if !slices.ContainsFunc(commands, installer.MatchString) {
		return nil
	}
	name := filepath.Base(page)
	if slices.Contains(costlyPages, name) && os.Getenv("TROUPE_FULL") != "all" {
		t.Skip("a costly test: run it with TROUPE_FULL=all")
	}
	tools := toolsFor(t, name)
	return []string{
		"export COMMAND_SECONDS=600 PYTHONUNBUFFERED=1 JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1",
		"export PIP_NO_INDEX=1 PIP_FIND_LINKS='" + tools + "/wheels'",
		"export npm_config_offline=true npm_config_cache='" + tools + "/npm'",
		"export npm_config_ignore_scripts=true",
		"export SPARK_LOCAL_IP=127.0.0.1 SPARK_CONF_DIR='" + tools + "'",
		"export MAVEN_OPTS='-Duser.home=" + os.Getenv("HOME") + "'",
		"mkdir .mvn && echo --offline > .mvn/maven.config",
	}
}

// toolsFor returns the directory of .ci/docs-tools, which must have installed the named part.
func toolsFor(t *testing.T, part string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	tools := filepath.Join(cache, "troupe-suites", "docs")
	_, err = os.Stat(filepath.Join(tools, "installed", part))
	broker.Need(t, err != nil, "the packages for "+part+" are missing: run .ci/docs-tools "+part)
	return tools
}

// fileName matches the comment with which a block names its file.
var fileName = regexp.MustCompile(`^(?:#|//|<!--) ([\w./-]+)(?: -->)?\n`)

// hiddenCommand matches a comment with a wait or a check, which a reader does not need.
var hiddenCommand = regexp.MustCompile(`(?m)^<!-- test: (.+) -->$`)

// commandsOf returns the input of run.sh for a page, or nothing if the page has no block marked sh.
func commandsOf(page string) (commands []string) {
	if !strings.Contains(page, "```sh\n") {
		return nil
	}
	page = hiddenCommand.ReplaceAllString(page, "```sh\n$1\n```")
	for _, block := range fencedCode.FindAllStringSubmatch(page, -1) {
		language, content := block[1], block[2]
		switch language {
		case "sh":
			commands = append(commands, shellLines(content)...)
		case "output":
			for line := range strings.Lines(content) {
				pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(line)), `\.\.\.`, ".*")
				commands = append(commands, "# Expect "+pattern)
			}
		case "properties", "java", "javascript", "python", "xml":
			if name := fileName.FindStringSubmatch(strings.TrimLeft(content, " ")); name != nil {
				commands = append(commands, "base64 -d >>"+name[1]+" <<<"+base64.StdEncoding.EncodeToString([]byte(content)))
			}
		}
	}
	return commands
}

// shellLines returns the commands of a block, and the comments that stop a program.
func shellLines(block string) (commands []string) {
	for line := range strings.Lines(block) {
		line = strings.TrimSpace(line)
		isRemark := strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "# Stop ")
		// The program is built from this clone already, and the tests are running.
		if line != "" && !isRemark && !strings.HasPrefix(line, "go test ") {
			commands = append(commands, strings.Replace(line, "go run ./cmd/troupe ", "troupe ", 1))
		}
	}
	return commands
}

func executable(t *testing.T) string {
	troupe, err := broker.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return troupe
}

func read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
