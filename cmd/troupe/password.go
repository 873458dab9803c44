package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/apps/security"
)

// passwordSource reads a password: from a file, a variable, or the terminal without echo. There is
// no flag for the password itself, because other users of the machine can see a command line.
type passwordSource struct {
	flag     string // of the file
	variable string
	// stdin is set if the command reads nothing else from the standard input.
	stdin bool

	file string
}

// read returns the password. The prompt at a terminal names what it is for. With confirm, the
// password must be typed twice.
func (p *passwordSource) read(c *cobra.Command, purpose string, confirm bool) (string, error) {
	if p.file == "-" && !p.stdin {
		return "", usagef("%s -: the standard input is for the command itself: name a file, or set $%s", p.flag, p.variable)
	}
	if p.file != "" && p.file != "-" {
		f, err := os.Open(p.file)
		if err != nil {
			return "", fmt.Errorf("%s: %w", p.flag, err)
		}
		defer f.Close()
		return readPassword(f, p.file)
	}
	if text := os.Getenv(p.variable); text != "" && p.file == "" {
		return text, nil
	}
	in, ok := c.InOrStdin().(*os.File)
	if ok && term.IsTerminal(int(in.Fd())) {
		return promptPassword(c, int(in.Fd()), purpose, confirm)
	}
	if p.stdin {
		return readPassword(c.InOrStdin(), "the standard input")
	}
	return "", usagef("there is no terminal to ask for the %s: name a file with %s, or set $%s", purpose, p.flag, p.variable)
}

// readPassword reads a text whose only line is a password. Its line end, also that of Windows, does
// not count; blanks do.
func readPassword(in io.Reader, name string) (string, error) {
	lines := recordfile.NewLineReader(io.LimitReader(in, 2*security.PasswordBytesMax))
	first, err := lines.Next()
	switch {
	case errors.Is(err, io.EOF), err == nil && len(first) == 0:
		return "", fmt.Errorf("%s: the first line is empty: write the password there", name)
	case errors.Is(err, recordfile.ErrUTF16):
		return "", fmt.Errorf("%s: this is UTF-16 text: save it as UTF-8", name)
	case err != nil:
		return "", fmt.Errorf("%s: %w", name, err)
	}
	password := string(first)
	for {
		more, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return password, nil
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		if len(more) > 0 {
			return "", fmt.Errorf("%s has several lines: write only the password", name)
		}
	}
}

func promptPassword(c *cobra.Command, terminal int, purpose string, confirm bool) (string, error) {
	ask := func(text string) (string, error) {
		printEscaped(c.ErrOrStderr(), "%s: ", text)
		typed, err := term.ReadPassword(terminal)
		fmt.Fprintln(c.ErrOrStderr())
		return string(typed), err
	}
	password, err := ask(purpose)
	if err != nil {
		return "", fmt.Errorf("ask for the %s: %w", purpose, err)
	}
	if password == "" {
		return "", fmt.Errorf("the %s is empty", purpose)
	}
	if confirm {
		again, err := ask(purpose + " again")
		if err != nil {
			return "", fmt.Errorf("ask for the %s: %w", purpose, err)
		}
		if again != password {
			return "", errors.New("the two passwords are different")
		}
	}
	return password, nil
}
