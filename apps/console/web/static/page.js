// What every page has: local times, copying, the theme, filters and keys. Pages work without it.
import { loadPage, startRefreshing } from "./refresh.js";
import { isUTC, switchZone, wallClock, zoneName } from "./zone.js";

/**
 * Shows times in the chosen zone, and loads the code for graphs if there is one.
 * @param {ParentNode} part
 */
export function prepare(part) {
  for (const time of part.querySelectorAll("time")) {
    const at = new Date(time.dateTime);
    const shown = wallClock(at);
    if (!shown) continue;
    time.title = time.dateTime;
    time.textContent = `${"millis" in time.dataset ? shown : shown.slice(0, -4)} ${zoneName(at)}`;
  }
  if (part.querySelector("troupe-graph")) void import("./graph.js");
}

/** @param {HTMLElement} button */
async function copy(button) {
  const code = button.parentElement?.querySelector("code");
  if (!code) return;
  try {
    await navigator.clipboard.writeText(code.textContent ?? "");
    button.textContent = "Copied";
  } catch {
    // Only HTTPS and localhost have a clipboard.
    getSelection()?.selectAllChildren(code);
    button.textContent = "Selected";
  }
  setTimeout(() => button.replaceChildren("Copy"), 1500);
}

function showZone() {
  const button = document.getElementById("zone");
  button?.replaceChildren(isUTC() ? "UTC" : "Local time");
  button?.removeAttribute("hidden");
  prepare(document);
}

function switchTheme() {
  const root = document.documentElement;
  const isDark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  root.dataset.theme = isDark ? "light" : "dark";
  document.dispatchEvent(new Event("troupe:theme"));
  localStorage.setItem("theme", root.dataset.theme);
}

/** The newest request of a filter. A further letter ends it. */
let filtering = new AbortController();

/**
 * Replaces the rows of a table while somebody types into its filter.
 * @param {HTMLInputElement} input
 */
async function filter(input) {
  filtering.abort();
  filtering = new AbortController();
  const { signal } = filtering;
  await new Promise((resolve) => setTimeout(resolve, 150));
  const table = input.closest("section");
  if (signal.aborted || !table) return;
  const address = new URL(location.href);
  address.searchParams.delete(`${table.id}.page`);
  address.searchParams.set(input.name, input.value);
  if (input.value === "") address.searchParams.delete(input.name);
  history.replaceState(null, "", address);
  const rows = (await loadPage(signal))?.getElementById(table.id)?.querySelector(".rows");
  if (!rows) return;
  prepare(rows);
  table.querySelector(".rows")?.replaceWith(rows);
}

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element)) return;
  if (target instanceof HTMLElement && "copy" in target.dataset) void copy(target);
  if (target.closest("#theme")) switchTheme();
  if (target.closest("#zone")) switchZone();
});

document.addEventListener("input", ({ target }) => {
  if (target instanceof HTMLInputElement && target.closest(".filter")) void filter(target);
});

document.addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof Element && event.target.matches("input, textarea, select");
  const search = document.querySelector(".filter input[type=search], .query input[type=text]");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || isTyping || !(search instanceof HTMLElement)) return;
  event.preventDefault();
  search.focus();
});

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => document.dispatchEvent(new Event("troupe:theme")));

// The result of a change is no part of an address that is shared.
const here = new URL(location.href);
if (here.searchParams.has("done")) {
  here.searchParams.delete("done");
  history.replaceState(null, "", here);
}
const current = document.querySelector(".side [aria-current]");
if (current instanceof HTMLElement && current.parentElement) current.parentElement.scrollLeft = current.offsetLeft - 100;
document.addEventListener("troupe:zone", showZone);
showZone();
startRefreshing(prepare);
