// The time zone of all pages: the browser's, or UTC if the user has chosen that.

let utc = false;
try {
  utc = localStorage.getItem("zone") === "UTC";
} catch {
  // Without storage the browser's zone counts.
}

export function isUTC() {
  return utc;
}

export function switchZone() {
  utc = !utc;
  document.dispatchEvent(new Event("troupe:zone"));
  localStorage.setItem("zone", utc ? "UTC" : "");
}

/** @param {Date} at */
function offsetMillis(at) {
  return utc ? 0 : -at.getTimezoneOffset() * 60_000;
}

/**
 * Returns the zone at a time, such as "UTC" or "UTC+05:30".
 * @param {Date} at
 */
export function zoneName(at) {
  const offset = offsetMillis(at);
  return offset === 0 ? "UTC" : `UTC${offset < 0 ? "-" : "+"}${new Date(Math.abs(offset)).toISOString().slice(11, 16)}`;
}

/**
 * Returns a time such as "2026-11-20 12:00:00.000" in the zone, or "" if it is out of range.
 * @param {Date} at
 */
export function wallClock(at) {
  const shifted = new Date(at.getTime() + offsetMillis(at));
  return Number.isNaN(shifted.getTime()) ? "" : shifted.toISOString().replace("T", " ").slice(0, -1);
}
