// The form for a reset: it shows the fields that the choice needs, and proposes the chosen zone.
import { isUTC } from "./zone.js";

const to = /** @type {HTMLSelectElement} */ (document.getElementById("field-to"));
const zone = /** @type {HTMLInputElement} */ (document.getElementById("field-zone"));

function showFields() {
  for (const [name, choice] of Object.entries({ time: "time", zone: "time", offset: "offset", shift: "shift" })) {
    document.getElementById(`field-${name}`)?.parentElement?.toggleAttribute("hidden", to.value !== choice);
  }
}

zone.value ||= isUTC() ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone;
to.addEventListener("change", showFields);
showFields();
