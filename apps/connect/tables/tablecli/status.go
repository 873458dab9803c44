package tablecli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Status returns the command "status".
func Status(program Program) *cobra.Command {
	p := &place{Program: program}
	c := &cobra.Command{
		Use: "status", Short: "Show the tables of a sync with an embedded broker", Args: cobra.NoArgs,
		Long: `Show each table of a sync with an embedded broker: its phase, the cause, and how far behind it is. The exit
code is 1 if the sync is not running, or a table is stopped or blocked. For workers, use "troupe connect status".`,
		Example: "  troupe table status\n  troupe table status --dir /var/lib/shop-sync --json",
		RunE:    func(c *cobra.Command, _ []string) error { return p.printStatus(c.OutOrStdout()) },
	}
	p.addFlags(c, "the `name` of the sync, if there are several")
	return c
}

func (p *place) isRunning(f folder) (bool, error) {
	lock, err := p.Lock(string(f))
	if errors.Is(err, ErrLocked) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return false, lock.Close()
}

func (p *place) printStatus(out io.Writer) error {
	const silenceMax = 6 * trimInterval
	f, s, err := p.findFolder()
	if err != nil {
		return err
	}
	isRunning, err := p.isRunning(f)
	if err != nil {
		return err
	}
	tables := s.tables()
	if !isRunning || time.Since(s.Time) > silenceMax {
		s.Errors = []string{"the sync is not running"}
		if isRunning {
			s.Errors = []string{"the sync's process does not report"}
		}
		s.Notes = nil
		tables = s.haltedTables(tablestatus.Stopped, s.Errors[0])
	}
	if p.isJSON {
		err = printJSON(out, map[string]any{"name": s.Name, "source": s.Source, "target": s.Target,
			"running": isRunning, "errors": append([]string{}, s.Errors...), "phases": tables.Counts(),
			"tables": tables.Rows(time.Now()), "notes": append([]string{}, s.Notes...)})
	} else {
		phases := cmp.Or(tables.Counts().String(), "no tables")
		head := fmt.Sprintf("%s: %s to %s, %s", s.Name, s.Source, s.Target, phases)
		for _, line := range append([]string{head}, s.Notes...) {
			fmt.Fprintln(out, text.Escape(line))
		}
		fmt.Fprintln(out)
		err = tables.Print(out, time.Now())
	}
	if trouble := cmp.Or(strings.Join(s.Errors, "\n"), tables.Trouble()); trouble != "" {
		return errors.New(trouble)
	}
	return err
}
