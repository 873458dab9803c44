//go:build integration

// Package browser drives headless Chromium for the tests of the console. All tabs share one
// process, which reaches loopback only. A method that fails ends the test.
package browser

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// patience is how long a step may take on a busy machine.
const patience = time.Minute

// stop ends Chromium, if it was started.
var stop = func() {}

var chromium = sync.OnceValues(func() (context.Context, error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.WSURLReadTimeout(patience), chromedp.IgnoreCertErrors, chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"))
	allocator, end := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, _ := chromedp.NewContext(allocator)
	stop = end
	return ctx, chromedp.Do(ctx)
})

// Close ends Chromium. TestMain calls it.
func Close() { stop() }

// Need skips a test unless long tests run and the machine has Chromium.
func Need(t *testing.T) {
	t.Helper()
	long.Skip(t)
	_, err := exec.LookPath("chromium")
	broker.Need(t, err != nil, "install Debian's package chromium")
}

// Tab is a tab with cookies of its own. The test fails if a script of the page fails, a dialog
// opens, or the page breaks its content security policy.
type Tab struct {
	t    *testing.T
	ctx  context.Context
	base string

	mu     sync.Mutex
	faults []string
}

// Open returns an empty tab for the console at an address such as http://127.0.0.1:9644.
func Open(t *testing.T, base string) *Tab {
	t.Helper()
	Need(t)
	parent, err := chromium()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := chromedp.NewContext(parent, chromedp.WithNewBrowserContext())
	tab := &Tab{t: t, ctx: ctx, base: strings.TrimSuffix(base, "/") + "/"}
	t.Cleanup(func() {
		cancel()
		tab.mu.Lock()
		defer tab.mu.Unlock()
		for _, fault := range tab.faults {
			t.Error(fault)
		}
	})
	if err := chromedp.Listen(ctx, tab.observe); err != nil {
		t.Fatal(err)
	}
	tab.Resize(Wide, false)
	return tab
}

// requested has the method and the path of each request of any tab, such as "GET /topics".
var requested sync.Map

// HasRequested reports whether any tab has sent a request with a method to a path.
func HasRequested(method, path string) bool {
	_, has := requested.Load(method + " " + path)
	return has
}

func (b *Tab) observe(event any) {
	fault := ""
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		if path, ours := strings.CutPrefix(e.Request.URL, b.base); ours {
			path, _, _ = strings.Cut(path, "?")
			requested.Store(e.Request.Method+" /"+path, true)
		}
	case *runtime.EventExceptionThrown:
		fault = fmt.Sprintf("a script has failed: %s %+v", e.ExceptionDetails.Text, e.ExceptionDetails.Exception)
	case *page.EventJavascriptDialogOpening:
		fault = "a dialog has opened: " + e.Message
	case *log.EventEntryAdded:
		if e.Entry.Source == log.EntrySourceSecurity && e.Entry.Level == log.EntryLevelError {
			fault = fmt.Sprintf("%s: %s", e.Entry.URL, e.Entry.Text)
		}
	}
	if fault != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.faults = append(b.faults, fault)
	}
}

// Action is a step of chromedp without a result.
type Action = chromedp.Action[chromedp.Void]

// Run runs actions of chromedp.
func (b *Tab) Run(actions ...Action) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		b.t.Fatal(err)
	}
}

// Navigate runs actions that load a page, and returns its status.
func (b *Tab) Navigate(actions ...Action) int {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	response, err := chromedp.RunResponse(ctx, actions...)
	if err != nil || response == nil {
		b.t.Fatalf("no page was loaded: %v", err)
	}
	return int(response.Status)
}
