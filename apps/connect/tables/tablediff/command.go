package tablediff

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
)

// The defaults of --wait. A sink commits to a catalog once a minute.
const usualWait, catalogWait = 30 * time.Second, 2 * time.Minute

// ErrDiffers ends a command that has printed differences.
var ErrDiffers = errors.New("the tables differ")

// UsageError is an error in the command line.
type UsageError struct{ error }

// Command returns the command "diff".
func Command() *cobra.Command {
	var flags tableaddress.Flags
	var isJSON bool
	o := Options{Progress: &Progress{}}
	c := &cobra.Command{
		Use:   "diff SOURCE TARGET",
		Short: "Compare the tables of a database with their copies",
		Long: `Compare the tables of PostgreSQL, MySQL or MariaDB with their copies in such a database or in Iceberg.
It names missing, extra and different rows and columns. It changes nothing, and needs no broker.

Writes can go on: a row is reported only if the target has not caught up with it after --wait.

The exit code is 0 if all tables are equal, 4 if some differ, and 1 if a table cannot be compared.`,
		Example: `  troupe table diff postgres://app@localhost/shop mysql://app@localhost/copy
  troupe table diff mysql://app@localhost/shop ./lake --tables 'order*' --wait 0 --json`,
		Args: cobra.ExactArgs(2),
	}
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		o.Pair, err = flags.Parse(args[0], args[1])
		if err != nil {
			return UsageError{err}
		}
		if o.Samples < 0 || o.Wait < 0 {
			return UsageError{errors.New("--samples and --wait cannot be negative")}
		}
		if o.Target.Kind == tableaddress.Catalog && !c.Flags().Changed("wait") {
			o.Wait = catalogWait
		}
		stop := o.Progress.show(c.Context(), c.ErrOrStderr())
		report, err := Compare(c.Context(), o)
		stop()
		if err != nil {
			return err
		}
		return printReport(c.OutOrStdout(), report, isJSON)
	}
	set := c.Flags()
	flags.Add(set)
	set.Var(when.Flag(&o.Wait, usualWait), "wait",
		"how far the target may lag; 0 reports at once, and an Iceberg catalog gets 2m")
	set.IntVar(&o.Samples, "samples", 10, "the most rows to name for each table and kind of difference")
	set.StringVar(&o.TargetName, "target-name", "",
		"a `pattern` for the names of the copies, such as shop_{schema}_{table} or archive.{table}")
	set.StringSliceVar(&o.IgnoredColumns, "ignore-columns", nil,
		"leave out these `columns`: COLUMN, TABLE.COLUMN or SCHEMA.TABLE.COLUMN, with * for any text")
	set.BoolVar(&isJSON, "json", false, "print JSON")
	return c
}

// printReport returns the error for the report's exit code.
func printReport(out io.Writer, r *Report, isJSON bool) (err error) {
	if isJSON {
		err = r.printJSON(out)
	} else {
		_, err = fmt.Fprint(out, r)
	}
	switch {
	case err != nil, r.IsEqual:
		return err
	case r.count(Failed) > 0:
		return fmt.Errorf("%s could not be compared", text.Plural(r.count(Failed), "table"))
	}
	return ErrDiffers
}
