package web

import (
	"bytes"
	"cmp"
	"embed"
	"hash/crc32"
	"html/template"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

//go:embed templates
var templateFiles embed.FS

// nameMax is how many bytes of a name a page shows. Kafka allows 32,767 for a group.
const nameMax = 300

// renderer has the templates for the users with one permit, which may be nil.
type renderer struct {
	permit    Permit
	templates *template.Template
}

// renderer returns that of the request's user.
func (r *Request) renderer() *renderer {
	var permit Permit
	if r.User != nil {
		permit = r.User.Permit
	}
	known, ok := r.site.renderers.Load(permit)
	if !ok {
		known, _ = r.site.renderers.LoadOrStore(permit, newRenderer(permit, r.site.sections))
	}
	return known.(*renderer)
}

func (s *renderer) allows(address string) bool {
	path, _, _ := strings.Cut(strings.TrimPrefix(address, "."), "?")
	path, _, _ = strings.Cut(path, "#")
	return s.permit == nil || s.permit.Allows(path)
}

// templateFuncs returns the functions of all templates.
func (s *renderer) templateFuncs() template.FuncMap {
	return template.FuncMap{
		// "name" is for a name or another short text of a stranger, "line" for a sentence that may
		// quote one, and "lines" for a text with several lines.
		"name":  func(s string) string { return text.Escape(text.Clip(s, nameMax)) },
		"line":  func(s string) string { return text.Escape(text.Clip(s, messageMax)) },
		"lines": func(s string) string { return text.EscapeExcept(strings.ReplaceAll(s, "\r\n", "\n"), "\n\t") },
		"url":   URL,
		// "render" shows a Block.
		"render": s.render,
		// "allowed" reports whether the user may follow a link.
		"allowed": s.allows,
		// "version" changes with a block, so that a refresh replaces only those that differ.
		"version": func(h template.HTML) uint32 { return crc32.ChecksumIEEE([]byte(h)) },
	}
}

func newRenderer(permit Permit, sections []Section) *renderer {
	s := &renderer{permit: permit}
	s.templates = template.Must(template.New("").Funcs(s.templateFuncs()).ParseFS(templateFiles, "templates/*.html"))
	for _, section := range sections {
		for _, name := range filesOf(section, "*.html") {
			source, _ := fs.ReadFile(section.Files, name) // it is embedded
			template.Must(s.templates.New(section.Path + "/" + name).Parse(string(source)))
		}
	}
	return s
}

func filesOf(section Section, pattern string) []string {
	if section.Files == nil {
		return nil
	}
	names, _ := fs.Glob(section.Files, pattern) // the pattern is valid
	return names
}

// render returns the markup of a block.
func (s *renderer) render(b Block) (template.HTML, error) {
	var data any = b
	switch b := b.(type) {
	case Custom:
		data = b.Data
	case interface{ view() any }:
		data = b.view()
	}
	var out strings.Builder
	err := s.templates.ExecuteTemplate(&out, b.templateName(), data)
	return template.HTML(out.String()), err
}

// Render returns the markup of a block, for an event that adds to a page.
func (r *Request) Render(b Block) (template.HTML, error) { return r.renderer().render(b) }

// frame is what the template of a whole page gets.
type frame struct {
	*Page
	// User is nil on a page for somebody who has not been let in.
	User     *User
	Place    Place
	Sections []Section
	Section  *Section
	// CurrentTab is the address of the tab that is this page.
	CurrentTab string
	// Result is the message of the change that has led here.
	Result        string
	RefreshMillis int64
	// Base and SlashScript are set on the first page only.
	Base        string
	SlashScript template.HTML
}

func (s *Site) write(w http.ResponseWriter, r *Request, page *Page) {
	f := frame{Page: page, User: r.User, Place: r.place(), Sections: s.sections, Section: r.section, Result: s.changes.resultFor(r),
		RefreshMillis: page.Refresh.Milliseconds()}
	f.anchor(w, r.HTTP)
	if page.Status == http.StatusServiceUnavailable && r.HTTP.Method == http.MethodGet && !r.isQuestion() {
		f.RefreshMillis = retryInterval.Milliseconds()
	}
	isHere := func(l Link) bool { return strings.HasPrefix(l.URL+"?", "."+r.HTTP.URL.Path+"?") }
	if i := slices.IndexFunc(page.Tabs, isHere); i >= 0 {
		f.CurrentTab = page.Tabs[i].URL
	}
	var out bytes.Buffer
	extendDeadline(w)
	if err := r.renderer().templates.ExecuteTemplate(&out, "frame", f); err != nil {
		http.Error(w, "the page cannot be rendered: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(cmp.Or(page.Status, http.StatusOK))
	_, _ = out.WriteTo(w) // it fails only if the browser has left
}

// retryInterval is how often a page is loaded again while the cluster does not answer.
const retryInterval = 5 * time.Second

// extendDeadline gives the browser its time to read, however long the cluster has taken.
func extendDeadline(w http.ResponseWriter) {
	// Not every writer has a deadline.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
}
