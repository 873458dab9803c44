//go:build integration

package browser

import (
	"context"
	"os"
	"path/filepath"
	"sync"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/troupe-broker/troupe/tests/broker"
)

// Widths of the window.
const (
	Wide  = 1360
	Phone = 360
)

// Hostile is a name that breaks a page which takes it for markup, an address or a formula.
const Hostile = `=1+1"'><img src=x onerror=alert(1) class=injected></script>{{.}}/../?a=b&c#d%20`

// Resize sets the width of the window and the system's theme.
func (b *Tab) Resize(width int64, dark bool) {
	b.t.Helper()
	theme := "light"
	if dark {
		theme = "dark"
	}
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}}}
	b.Run(chromedp.EmulateViewport(width, 800), chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media)
		return err
	}))
}

// axe returns the source of axe-core, which .ci/web-tools installs.
var axe = sync.OnceValues(func() ([]byte, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(cache, "troupe-suites", "web", "node_modules", "axe-core", "axe.min.js"))
})

// audit returns the faults of a page, once its graphs are drawn.
const audit = `async () => {
	if (document.querySelector("troupe-graph")) await customElements.whenDefined("troupe-graph");
	await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
	const faults = [];
	const root = document.documentElement;
	if (root.scrollWidth > root.clientWidth) faults.push("the page is " + root.scrollWidth + " pixels wide");
	for (const link of document.querySelectorAll(".side nav a")) {
		if (link.getBoundingClientRect().right > root.clientWidth) faults.push("the menu hides " + link.textContent.trim());
	}
	if (document.querySelector(".injected")) faults.push("a name has become markup");
	const { violations } = await axe.run({ resultTypes: ["violations"], preload: false });
	for (const v of violations.filter((v) => v.impact === "serious" || v.impact === "critical")) {
		faults.push(v.id + ": " + v.nodes[0].html.slice(0, 200) + ": " + v.nodes[0].failureSummary);
	}
	return faults;
}`

// Audit checks the page wide and light, and as a phone in the dark: it and its menu fit the window,
// no name has become markup, and axe-core finds nothing serious. If TROUPE_SCREENSHOTS names a
// directory, that gets NAME.png and NAME-phone.png.
func (b *Tab) Audit(name string) {
	b.t.Helper()
	source, err := axe()
	broker.Need(b.t, err != nil, "install axe-core with .ci/web-tools")
	b.Run(chromedp.Evaluate[chromedp.Void](string(source) + ";0"))
	for _, width := range []int64{Phone, Wide} {
		b.Resize(width, width == Phone)
		var faults []string
		b.Call(&faults, audit)
		for _, fault := range faults {
			b.t.Errorf("%s, %d pixels wide: %s", name, width, fault)
		}
		if width == Phone {
			b.screenshot(name + "-phone")
		} else {
			b.screenshot(name)
		}
	}
}

func (b *Tab) screenshot(name string) {
	b.t.Helper()
	directory := os.Getenv("TROUPE_SCREENSHOTS")
	if directory == "" {
		return
	}
	picture, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(directory, name+".png"), picture, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
