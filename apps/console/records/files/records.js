// A list of records: rows that open, a search that goes on, and the live tail.
import { prepare } from "./page.js";
import { isUTC } from "./zone.js";

/**
 * An event of the server. Its markup comes from the server's templates, which escape all texts.
 * @typedef {{rows: string, notices: string, footer?: string, skipped?: number, resume?: string, last?: boolean}} ListEvent
 */

/** The number of rows that a tail keeps. */
const tailRowsMax = 500;
const retryMillis = 2000;

/** @param {string} markup */
function parse(markup) {
  const { body } = new DOMParser().parseFromString(markup, "text/html");
  prepare(body);
  return body;
}

/**
 * Loads the content of a row that has been opened.
 * @param {HTMLDetailsElement} row
 */
async function expand(row) {
  const [body, link] = [row.querySelector(".records-body"), row.querySelector("a.records-open")];
  if (!body || !(link instanceof HTMLAnchorElement) || body.ariaBusy || body.querySelector(".records-detail")) return;
  body.ariaBusy = "true";
  const markup = await fetch(link.href)
    .then((response) => response.text())
    .catch(() => "");
  const content = parse(markup).querySelector(".records-detail, #blocks .notice");
  body.ariaBusy = null;
  if (!content) return;
  body.replaceChildren(content);
  (content.querySelector(".records-actions") ?? body).prepend(link);
}

/**
 * @param {string} id
 * @param {string} text
 */
function show(id, text) {
  const element = document.getElementById(id);
  if (element && element.textContent !== text) element.textContent = text;
}

/** Feed adds the server's events to a list. A tail is connected only while somebody can see it. */
class Feed {
  /** @type {EventSource | null} */
  #source = null;
  #isPaused = false;
  /**
   * The notices of a search from before this connection. Its events do not know them.
   * @type {Element[]}
   */
  #earlier = [];
  #notices = "";
  #shown = 0;
  #skipped = 0;
  /** The address of the next events; empty after the last one. */
  #address;
  #isLive;
  #prepends;

  /** @param {HTMLElement} list */
  constructor(list) {
    this.#address = list.dataset.events ?? "";
    this.#isLive = "live" in list.dataset;
    this.#prepends = "prepends" in list.dataset;
  }

  /** Opens or closes the connection, as the state demands. */
  update() {
    if (!this.#address || this.#isPaused || (this.#isLive && document.hidden)) {
      this.close();
    } else if (!this.#source) {
      if (!this.#isLive) this.#earlier = [...document.querySelectorAll("#records-notices > *")];
      this.#source = new EventSource(this.#address);
      this.#source.onmessage = ({ data }) => this.#apply(JSON.parse(data));
      this.#source.onerror = () => {
        this.close();
        this.#showState("Connecting", "warning");
        setTimeout(() => void this.#reconnect(), retryMillis);
      };
    }
  }

  /** A stream does not report why it has failed. Without a session, the page asks for a login. */
  async #reconnect() {
    const response = await fetch(this.#address, { method: "HEAD", redirect: "manual", headers: { "Troupe-Refresh": "1" } }).catch(() => null);
    if (response?.type === "opaqueredirect" || response?.status === 401) location.reload();
    else this.update();
  }

  close() {
    this.#source?.close();
    this.#source = null;
  }

  /** @param {boolean} [isPaused] */
  pause(isPaused = !this.#isPaused) {
    this.#isPaused = isPaused;
    show("records-pause", isPaused ? "Resume" : "Pause");
    show("records-stop", isPaused ? "Continue" : "Stop");
    this.#showState(isPaused ? "Paused" : "Live", isPaused ? "neutral" : "good");
    this.update();
  }

  /** A row that somebody reads must not move away. */
  rowOpened() {
    if (this.#isLive) this.pause(true);
  }

  /**
   * @param {string} text
   * @param {string} tone
   */
  #showState(text, tone) {
    show("records-state", text);
    document.getElementById("records-state")?.setAttribute("class", `badge tone-${tone}`);
  }

  /** @param {ListEvent} event */
  #apply(event) {
    this.#address = event.resume ?? "";
    this.#addRows([...parse(event.rows).children], event.skipped ?? 0);
    if (event.notices !== this.#notices) {
      this.#notices = event.notices;
      const added = [...parse(event.notices).children].filter((one) => !this.#earlier.some((old) => old.isEqualNode(one)));
      document.getElementById("records-notices")?.replaceChildren(...this.#earlier, ...added);
    }
    if (event.footer) this.#replaceFooter(parse(event.footer));
    this.#showState(this.#address ? "Live" : "Stopped", this.#address ? "good" : "bad");
    if (event.last) this.close();
    this.update();
  }

  /**
   * The button Stop stays, so that it keeps the focus and a click in progress.
   * @param {HTMLElement} fresh
   */
  #replaceFooter(fresh) {
    const footer = document.getElementById("records-footer");
    const [stop, status] = [document.getElementById("records-stop"), fresh.querySelector(".records-status")];
    if (!stop || !status || !fresh.querySelector("#records-stop")) {
      footer?.replaceChildren(...fresh.children);
      return;
    }
    footer?.querySelector(".records-status")?.replaceWith(status);
    while (stop.nextSibling) stop.nextSibling.remove();
    stop.after(...fresh.querySelectorAll(".foot a"));
  }

  /**
   * @param {Element[]} added
   * @param {number} skipped
   */
  #addRows(added, skipped) {
    const rows = document.getElementById("records-rows");
    if (!rows) return;
    this.#shown += added.length;
    this.#skipped += skipped;
    if (skipped > 0) {
      const gap = document.createElement("p");
      gap.className = "records-gap";
      gap.textContent = `${skipped.toLocaleString("en")} skipped`;
      added.unshift(gap);
    }
    if (this.#prepends) rows.prepend(...added.reverse());
    else rows.append(...added);
    while (rows.childElementCount > tailRowsMax) rows.lastElementChild?.remove();
    const limit = this.#skipped > 0 ? `, ${this.#skipped.toLocaleString("en")} skipped: a tail shows up to 50 records a second` : "";
    show("records-tally", `${this.#shown.toLocaleString("en")} new${limit}`);
  }
}

/**
 * Adds the chosen zone to a time that has none, since the list shows times in that zone.
 * @param {string} typed
 */
function withZone(typed) {
  const match = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?$/.exec(typed.trim());
  const at = new Date(`${match?.[1]}T${match?.[2] ?? "00:00"}${isUTC() ? "Z" : ""}`);
  return !match || Number.isNaN(at.getTime()) ? typed : at.toISOString();
}

// The address has only the choices that were made.
document.querySelector("form.records-query")?.addEventListener("formdata", (event) => {
  const { formData } = /** @type {FormDataEvent} */ (event);
  formData.set("from", withZone(String(formData.get("from"))));
  for (const [name, value] of [...formData]) if (value === "") formData.delete(name);
});

const list = document.getElementById("records");
const feed = list && new Feed(list);
feed?.update();
document.addEventListener("visibilitychange", () => feed?.update());
addEventListener("pagehide", () => feed?.close());
addEventListener("pageshow", () => feed?.update());

list?.addEventListener(
  "toggle",
  ({ target }) => {
    if (!(target instanceof HTMLDetailsElement) || !target.open || !target.matches(".records-row")) return;
    feed?.rowOpened();
    void expand(target);
  },
  true,
);

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element)) return;
  if (target.closest("#records-pause, #records-stop")) feed?.pause();
  const [example, field] = [target.closest("[data-example]"), document.getElementById("field-filter")];
  if (example && field instanceof HTMLInputElement) {
    field.value = example.textContent ?? "";
    field.focus();
  }
});
