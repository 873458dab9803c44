package main

import (
	"fmt"
	"os/exec"
	"strings"
)

// git returns the output of a git command, or nothing if it fails. The gate also runs without a
// repository.
func git(args ...string) string {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

// recentChanges returns the files of each recent commit, the newest first. Only commits with one
// parent count: the first commit of a shallow clone seems to add every file.
func recentChanges() (changes [][]string) {
	log := git("-c", "core.quotePath=false", "log", "-200", "--min-parents=1", "--max-parents=1", "--no-renames",
		"--name-only", "--format=%x00")
	for _, files := range strings.Split(log, "\x00")[1:] {
		changes = append(changes, strings.Split(strings.TrimSpace(files), "\n"))
	}
	return changes
}

// committedTree returns the hash of the checkout's files, or nothing if they differ from HEAD.
func committedTree() string {
	if git("--no-optional-locks", "status", "--porcelain") != "" {
		return ""
	}
	return git("rev-parse", "HEAD^{tree}")
}

// lineage has the versions of the code that HEAD descends from. A version is a tree and not a
// commit, so a reworded or empty commit changes no result.
type lineage struct {
	// trees are ordered from the newest to the oldest.
	trees []string
	// recent has the trees on which a pass still counts.
	recent []string
}

func lineageSince(commit string) (lineage, error) {
	first := git("rev-parse", "--verify", "--end-of-options", commit+"^{commit}")
	if first == "" || git("merge-base", first, "HEAD") != first {
		return lineage{}, fmt.Errorf("%s is not a commit in the history of HEAD: %w", commit, errUsage)
	}
	later := strings.Fields(git("log", "--format=%T", "--ancestry-path", first+"..HEAD"))
	return lineage{
		trees:  strings.Fields(git("log", "--format=%T", "--topo-order")),
		recent: append(later, git("rev-parse", first+"^{tree}")),
	}, nil
}
