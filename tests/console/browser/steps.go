//go:build integration

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chromedp/chromedp"
)

// Visit loads a relative address, such as "topics", and returns the status.
func (b *Tab) Visit(address string) int {
	b.t.Helper()
	return b.Navigate(chromedp.Navigate(b.base + strings.TrimPrefix(address, "./")))
}

// call returns the action that calls a function of JavaScript, and waits for its result.
func call(result any, function string, arguments ...any) Action {
	list, _ := json.Marshal(append([]any{}, arguments...)) // tests pass texts and numbers
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		value, err := chromedp.Evaluate[[]byte](fmt.Sprintf("(%s)(...%s)", function, list), chromedp.EvalAwaitPromise)(ctx, t)
		if err != nil || result == nil {
			return err
		}
		return json.Unmarshal(value, result)
	})
}

// Call calls a function of JavaScript in the page. result may be nil.
func (b *Tab) Call(result any, function string, arguments ...any) {
	b.t.Helper()
	b.Run(call(result, function, arguments...))
}

// click presses the first link or button with a text, in the content if there is one. With row, it
// must be in a row or an item that has that text.
const click = `(text, row) => {
	const all = ["main", "body"].flatMap((part) => [...document.querySelectorAll(part + " :is(a, button, summary)")]);
	const isInRow = (e) => !row || e.closest("tr, li, article")?.textContent.includes(row);
	const found = all.find((e) => e.checkVisibility() && (e.ariaLabel ?? e.textContent.trim()) === text && isInRow(e));
	if (!found) throw new Error("there is no link or button " + text + " in:\n" + document.body.innerText);
	found.click();
}`

// Follow presses a link or a button that loads a page, and returns the status.
func (b *Tab) Follow(text string) int {
	b.t.Helper()
	return b.FollowIn("", text)
}

// FollowIn is Follow for a link in the row that has a text.
func (b *Tab) FollowIn(row, text string) int {
	b.t.Helper()
	return b.Navigate(call(nil, click, text, row))
}

// Press presses a button that loads no page.
func (b *Tab) Press(text string) {
	b.t.Helper()
	b.Call(nil, click, text, "")
}

// Confirm agrees to the question on the page, and returns the status of the next one.
func (b *Tab) Confirm() int {
	b.t.Helper()
	b.Expect("Equivalent command")
	return b.Navigate(call(nil, `() => document.getElementById("confirm").click()`))
}

// Fill sets fields, given as names and values in turn. A checkbox takes "on" or "".
func (b *Tab) Fill(pairs ...string) {
	b.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		b.Call(nil, `(name, value) => {
			const field = [...document.getElementsByName(name)].find((e) => e.type !== "hidden");
			if (!field) throw new Error("there is no field " + name);
			if (field.type === "checkbox") field.checked = value !== ""; else field.value = value;
			if (field.type === "select-one" && field.value !== value) throw new Error(name + " has no option " + value);
			for (const kind of ["input", "change"]) field.dispatchEvent(new Event(kind, { bubbles: true }));
		}`, pair[0], pair[1])
	}
}

const textOf = `(selector) => [...document.querySelectorAll(selector)].map((e) => e.innerText).join("\n")`

// Text returns the visible text of the elements that a selector matches, such as "main". Cells are
// separated by tabs.
func (b *Tab) Text(selector string) (text string) {
	b.t.Helper()
	b.Call(&text, textOf, selector)
	return text
}

// Expect waits until the page shows all texts. It does not load the page again.
func (b *Tab) Expect(texts ...string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience/2)
	defer cancel()
	var shown string
	for {
		_ = chromedp.Do(ctx, call(&shown, textOf, "body")) // it fails while a page is being replaced
		missing := slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return strings.Contains(shown, text) })
		if len(missing) == 0 {
			return
		}
		if ctx.Err() != nil {
			b.t.Fatalf("the page lacks %q:\n%.6000s", missing, shown)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// ExpectNot fails if the page's markup or text has one of the texts now.
func (b *Tab) ExpectNot(texts ...string) {
	b.t.Helper()
	var all string
	b.Call(&all, `() => document.documentElement.outerHTML + document.body.innerText`)
	for _, text := range texts {
		if strings.Contains(all, text) {
			b.t.Fatalf("the page has %q:\n%.6000s", text, b.Text("body"))
		}
	}
}

// Download returns the file behind the link with a text.
func (b *Tab) Download(text string) (content string) {
	b.t.Helper()
	b.Call(&content, `async (text) => {
		const link = [...document.querySelectorAll("a")].find((e) => e.textContent.trim() === text);
		return (await fetch(link.href)).text();
	}`, text)
	return content
}
