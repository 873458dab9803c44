// Keeps a visible page up to date, without disturbing somebody who reads or types in it.
import { wallClock, zoneName } from "./zone.js";

/**
 * Loads this page again. If the console does not answer, it shows that and returns null.
 * @param {AbortSignal} signal
 * @returns {Promise<Document | null>}
 */
export async function loadPage(signal) {
  const banner = document.getElementById("offline");
  const address = location.href;
  try {
    const response = await fetch(address, { signal, headers: { "Troupe-Refresh": "1" } });
    if (response.redirected || response.status === 401) location.reload();
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (!page.getElementById("blocks")) throw new Error(response.statusText);
    if (banner) banner.hidden = true;
    return address === location.href ? page : null;
  } catch (error) {
    if (banner?.hidden && !(error instanceof DOMException && error.name === "AbortError")) {
      const now = new Date();
      const since = `${wallClock(now).slice(11, 19)} ${zoneName(now)}`;
      banner.textContent = `The node that serves this page has not answered since ${since}. The page shows what was known before.`;
      banner.hidden = false;
    }
    return null;
  }
}

/**
 * Reports whether somebody types, selects or looks at something in a block.
 * @param {Element} block
 */
function isInUse(block) {
  const selection = getSelection();
  const isSelected = selection !== null && !selection.isCollapsed && selection.containsNode(block, true);
  return isSelected || block.querySelector(":is(input, select, textarea):focus, details[open], troupe-graph:hover") !== null;
}

const focusable = "a, button, summary, [tabindex]";

/**
 * Replaces a block, and keeps the focus and the scrolling in it.
 * @param {Element} old
 * @param {Element} fresh
 */
function replace(old, fresh) {
  const focused = document.activeElement;
  const twin = focused && old.contains(focused) && [...fresh.querySelectorAll(focusable)].find((one) => isTwin(one, focused));
  const scrolled = [...old.querySelectorAll(".scroll")].map((one) => one.scrollLeft);
  old.replaceWith(fresh);
  for (const [i, one] of [...fresh.querySelectorAll(".scroll")].entries()) one.scrollLeft = scrolled[i] ?? 0;
  if (twin instanceof HTMLElement) twin.focus({ preventScroll: true });
}

/**
 * @param {Element} a
 * @param {Element} b
 */
function isTwin(a, b) {
  return a.tagName === b.tagName && ["href", "aria-label", "class"].every((name) => a.getAttribute(name) === b.getAttribute(name));
}

/**
 * Replaces the blocks that have changed. The heading has no version.
 * @param {Element} blocks
 * @param {Element} fresh
 */
function update(blocks, fresh) {
  const [old, next] = [[...blocks.children], [...fresh.children]];
  if (old.length !== next.length) {
    if (!isInUse(blocks)) replace(blocks, fresh);
    return;
  }
  for (const [i, block] of old.entries()) {
    const version = block.getAttribute("data-version");
    const isSame = version === null ? block.isEqualNode(next[i]) : version === next[i].getAttribute("data-version");
    if (!isSame && !isInUse(block)) replace(block, next[i]);
  }
}

/** @param {(part: ParentNode) => void} prepare is called for new content before it is shown */
export function startRefreshing(prepare) {
  const interval = Number(document.querySelector("main")?.dataset.refresh);
  const live = document.getElementById("live");
  if (!interval || !live) return;
  live.hidden = false;
  live.addEventListener("click", () => {
    live.ariaPressed = String(live.ariaPressed !== "true");
  });
  const refresh = async () => {
    const page = document.hidden || live.ariaPressed !== "true" ? null : await loadPage(AbortSignal.timeout(15_000));
    const [blocks, fresh] = [document.getElementById("blocks"), page?.getElementById("blocks")];
    if (page?.querySelector("main")?.dataset.refresh === "0") {
      location.reload(); // it has become another kind of page, which may have other scripts
    } else if (page && blocks && fresh) {
      document.title = page.title;
      prepare(fresh);
      update(blocks, fresh);
    }
    setTimeout(refresh, interval);
  };
  setTimeout(refresh, interval);
}
