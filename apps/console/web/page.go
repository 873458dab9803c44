package web

import (
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Page is what a route shows. All texts in it may come from strangers: they are shown as text, with
// their control characters escaped.
type Page struct {
	Title string
	// Parents lead up to the page, the farthest first.
	Parents []Link
	// Badges stand beside the title, and Lead is a sentence below it.
	Badges []Cell
	Lead   string
	// Actions are buttons that lead to a form or a question.
	Actions []Link
	// Tabs are pages of the same thing. That with the path of this page is the current one.
	Tabs   []Link
	Blocks []Block

	// Refresh is how often a visible page loads its blocks again; 0: never.
	Refresh time.Duration
	// Forward is an address to which the browser continues at once; empty: it stays.
	Forward string
	// Scripts are the names of modules among [Section.Files].
	Scripts []string
	// Status is that of the response; 0: 200.
	Status int
}

// Add appends blocks to the page.
func (p *Page) Add(blocks ...Block) { p.Blocks = append(p.Blocks, blocks...) }

// Link is an address from [URL] or [Request.Here] with its text.
type Link struct {
	Text, URL string
	// Tone is Info for the main button of a page, and Bad for one that destroys.
	Tone Tone
}

// Tone is the colour of a state. A text always names the state, too.
type Tone string

// Tones.
const (
	Neutral Tone = "neutral"
	Good    Tone = "good"
	Info    Tone = "info"
	Warning Tone = "warning"
	Bad     Tone = "bad"
)

// Block is a part of a page.
type Block interface{ templateName() string }

// Row has blocks side by side, if the screen is wide enough.
type Row []Block

// Stats are the few numbers at the top of a page.
type Stats []Stat

// Stat is one of [Stats]. Note is a few words below the value.
type Stat struct {
	Label, Value, Note, URL string
	Tone                    Tone
}

// Facts are labelled values.
type Facts struct {
	Title string
	Items []Fact
}

// Add appends a fact.
func (f *Facts) Add(label string, value Cell) { f.Items = append(f.Items, Fact{label, value}) }

// Fact is one of [Facts].
type Fact struct {
	Label string
	Value Cell
}

// Notice is a message that stands out. Detail is the text of an error, or other evidence.
type Notice struct {
	Tone                Tone
	Title, Text, Detail string
	Commands            []string
	Links               []Link
}

// Code is a text in which spaces and lines matter, with a button to copy it.
type Code struct{ Title, Text string }

// Commands returns the block for commands that do what the page does.
func Commands(title string, commands ...text.Command) Code {
	code := Code{Title: title}
	for i, c := range commands {
		if i > 0 {
			code.Text += "\n"
		}
		code.Text += c.String()
	}
	return code
}

// Custom is a block with a template of a section. Templates have the functions in templateFuncs,
// and may use "cell", "button", "command" and "field" of the frame.
type Custom struct {
	Template string
	Data     any
}

func (Row) templateName() string      { return "row" }
func (Stats) templateName() string    { return "stats" }
func (Facts) templateName() string    { return "facts" }
func (Notice) templateName() string   { return "notice" }
func (Code) templateName() string     { return "code" }
func (c Custom) templateName() string { return c.Template }
