// Package tabular reads lines, CSV and JSON Lines as people save them, for the sources of files and
// objects. A reader continues at a position, and follows a file that grows.
//
// # Accepted input
//
// All formats take a byte order mark, and LF, CRLF or CR. In the format "lines", an empty line is a
// record too. JSON Lines can have empty lines, an array of objects, and objects over several lines.
//
// CSV can have commas, semicolons, tabs, pipes or a line with sep=. It can have a title or comments
// above the header, also PowerShell's #TYPE, a Markdown fence, blanks around names, empty rows and
// trailing columns. Line breaks in quotes become LF.
//
// UTF-32 is refused by its byte order mark.
//
// # Finding the header
//
// The first 50 rows decide the separator and the header. If two separators or two headers fit, or
// the header looks like values, the task fails with the line and the setting that decides. Every
// row below the header is a record, also one with units or totals. An empty row is skipped, unless
// it has all columns and quotes, as "" has in a file of one column.
//
//   - A title is a comment, or lines that are narrower than the header. It needs an empty row below
//     it, or else a column of numbers or dates that sets the header apart. The log and the status
//     ("title", for the latest file) name the lines that are left out.
//   - A first line that is as wide as the table, with an empty row and a row of names below it,
//     needs csv.header.line.
//   - In a file with only text columns, the source cannot detect a missing header, or a title of
//     several lines that is as wide as the table. Its first line is taken as the header, so set
//     csv.columns or csv.header.line.
//
// A row with a misplaced quote has no certain end, so only its first line is skipped: a further
// line of it that fits the columns becomes a record.
package tabular
