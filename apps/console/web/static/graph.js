// The element troupe-graph, which draws the JSON in its attribute data-graph with uPlot.
import { wallClock, zoneName } from "./zone.js";

/** @typedef {{unit: string, names: string[], columns: import("uplot").AlignedData}} Graph */

/** @type {typeof import("uplot")} */
const Plot = await new Promise((resolve) => {
  const script = document.createElement("script");
  script.src = new URL("uPlot.iife.min.js", import.meta.url).href;
  script.onload = () => resolve(Reflect.get(window, "uPlot"));
  document.head.append(script);
});

/** Colours that differ on light and on dark ground. */
const colours = ["#7c62f5", "#12a594", "#e08a00", "#e5488a", "#2f8fe8", "#7d9a1e", "#b0693f", "#8a909d"];
const height = 168;

/**
 * @param {number} value
 * @param {number} step
 * @param {string[]} units
 */
function scaled(value, step, units) {
  const power = Math.min(Math.max(Math.floor(Math.log(Math.abs(value) || 1) / Math.log(step) + 1e-9), 0), units.length - 1);
  return `${Number((value / step ** power).toPrecision(3))}${units[power]}`;
}

/**
 * @param {number | null} value
 * @param {string} unit
 * @returns {string}
 */
function format(value, unit) {
  if (value === null) return "–";
  if (unit.endsWith("/s")) return `${format(value, unit.slice(0, -2))}/s`;
  if (unit === "bytes") return scaled(value, 1024, [" B", " KiB", " MiB", " GiB", " TiB", " PiB"]);
  if (unit !== "seconds") return scaled(value, 1000, ["", "k", "M", "G", "T"]);
  return value > 0 && value < 1 ? scaled(value * 1000, 1000, [" ms"]) : scaled(value, 60, [" s", " min", " h"]);
}

/**
 * Returns the distances between ticks that are round in a unit; undefined for powers of ten.
 * @param {string} unit
 */
function steps(unit) {
  if (unit.startsWith("bytes")) return Array.from({ length: 60 }, (_, i) => 2 ** i);
  if (unit === "count") return Array.from({ length: 54 }, (_, i) => [1, 2, 5][i % 3] * 10 ** Math.floor(i / 3));
  if (unit !== "seconds") return undefined;
  const small = [1e-4, 1e-3, 1e-2, 1e-1, 1].flatMap((power) => [power, 2 * power, 5 * power]);
  return [...small, 10, 30, 60, 120, 300, 600, 1800, ...Array.from({ length: 24 }, (_, i) => 3600 * 2 ** i)];
}

/**
 * @param {number | null} seconds since 1970
 * @param {boolean} withSeconds
 */
function clock(seconds, withSeconds) {
  return seconds === null ? "–" : wallClock(new Date(seconds * 1000)).slice(11, withSeconds ? 19 : 16);
}

class TroupeGraph extends HTMLElement {
  /** @type {import("uplot") | undefined} */
  #plot;
  #resizes = new ResizeObserver(() => this.#plot?.setSize({ width: this.clientWidth, height }));
  #redraw = () => this.#plot?.redraw(false, true);
  #rebuild = () => {
    this.disconnectedCallback();
    this.connectedCallback();
  };

  connectedCallback() {
    /** @type {Graph} */
    const graph = JSON.parse(this.dataset.graph ?? "");
    this.#plot = new Plot(this.#options(graph), graph.columns, this);
    this.#resizes.observe(this);
    document.addEventListener("troupe:zone", this.#rebuild);
    document.addEventListener("troupe:theme", this.#redraw);
  }

  disconnectedCallback() {
    document.removeEventListener("troupe:zone", this.#rebuild);
    document.removeEventListener("troupe:theme", this.#redraw);
    this.#resizes.disconnect();
    this.#plot?.destroy();
  }

  /**
   * @param {Graph} graph
   * @returns {import("uplot").Options}
   */
  #options({ unit, names }) {
    const style = getComputedStyle(this);
    const axis = { stroke: () => style.color, font: `11px ${style.fontFamily}`, ticks: { show: false }, gap: 4 };
    const colour = (/** @type {number} */ i) => colours[i % colours.length];
    return {
      width: this.clientWidth,
      height,
      padding: [10, 28, 0, 0],
      cursor: { y: false, drag: { x: false } },
      legend: { markers: { width: 0, fill: (_, i) => colour(i - 1) } },
      scales: { y: { range: (_, __, most) => [0, most > 0 ? most * 1.15 : 1] } },
      axes: [
        { ...axis, size: 26, space: 80, grid: { show: false }, values: (_, ticks, __, ___, step) => ticks.map((t) => clock(t, step < 60)) },
        {
          ...axis,
          size: 68,
          space: 28,
          incrs: steps(unit),
          grid: { stroke: () => style.borderTopColor, width: 1 },
          values: (_, ticks) => ticks.map((t) => format(t, unit)),
        },
      ],
      series: [
        { label: `Time (${zoneName(new Date())})`, value: (_, t) => clock(t, true) },
        ...names.map((label, i) => ({
          label,
          stroke: colour(i),
          fill: names.length <= 2 ? `${colour(i)}1f` : undefined,
          width: 1.75,
          points: { show: false },
          value: (/** @type {unknown} */ _, /** @type {number | null} */ v) => format(v, unit),
        })),
      ],
    };
  }
}

customElements.define("troupe-graph", TroupeGraph);
