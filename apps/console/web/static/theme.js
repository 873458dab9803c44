// Applies the chosen theme before the page is drawn.
try {
  document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "";
} catch {
  // Without storage the system's theme counts.
}
