// Ranks the entries of index.py with BM25. The generator's own search needs every word to match,
// so it finds nothing for most questions and log lines.
globalThis.searchManual = (() => {
  const weights = { title: 2.5, about: 1.5, page: 0.7, body: 0.6, name: 0.7, pair: 0.3, reference: 0.7, row: 0.55 };
  const saturation = 1.2;
  const typicalLength = 70;
  const excerptLength = 240;

  const sum = (items, measure) => [...items].reduce((total, item) => total + measure(item), 0);
  const pairsOf = (terms) => terms.slice(1).map((term, i) => `${terms[i]} ${term}`);

  function analyze(entry) {
    const title = searchTerms(entry.title);
    const about = searchTerms(entry.about ?? "");
    const body = entry.texts.flatMap(searchTerms);
    const counts = new Map();
    const count = (terms, weight) => {
      for (const term of terms) counts.set(term, (counts.get(term) ?? 0) + weight);
    };
    count(new Set(title), weights.title);
    count(new Set(searchTerms(`${entry.page} ${entry.table ?? ""}`)), weights.page);
    count(new Set(about), weights.about);
    count(body, weights.body / (0.5 + (0.5 * body.length) / typicalLength));
    const names = entry.names.map((name) => new Set(searchTerms(name)));
    const sequence = [title, about, body].map((terms) => ` ${terms.join(" ")} `).join("|");
    return { entry, counts, names, sequence };
  }

  const documents = searchEntries.map(analyze);
  const frequency = new Map();
  for (const { counts } of documents) {
    for (const term of counts.keys()) frequency.set(term, (frequency.get(term) ?? 0) + 1);
  }
  // The root keeps an incidental rare word from outweighing "topic" and "partition".
  const rarity = (term) => Math.sqrt(Math.log(1 + documents.length / (5 + (frequency.get(term) ?? 0))));

  // The last word may be unfinished.
  function termsOf(question) {
    const terms = searchTerms(question);
    const last = terms.at(-1);
    if (!last || frequency.has(last)) return terms;
    const completions = [...frequency.keys()].filter((term) => term.startsWith(last));
    return terms.with(-1, completions.sort((a, b) => rarity(a) - rarity(b))[0] ?? last);
  }

  const overlap = (terms, wanted) => sum(terms, (term) => (wanted.has(term) ? rarity(term) : 0));

  function score({ entry, counts, names, sequence }, wanted, pairs) {
    const words = sum(wanted, (term) => {
      const count = counts.get(term) ?? 0;
      return (rarity(term) * count * (saturation + 1)) / (count + saturation);
    });
    if (words === 0) return 0;
    // A heading or an error message counts by how much of it the question contains.
    const name = Math.max(...names.map((terms) => overlap(terms, wanted) ** 2 / (sum(terms, rarity) || 1)));
    const phrases = sum(pairs, (pair) => (sequence.includes(` ${pair} `) ? sum(pair.split(" "), rarity) / 2 : 0));
    const total = words + weights.name * name + weights.pair * phrases;
    if (entry.table) return total * weights.row;
    return entry.isReference ? total * weights.reference : total;
  }

  function excerptOf(entry, wanted) {
    const scores = entry.texts.map((text) => overlap(new Set(searchTerms(text)), wanted));
    const text = entry.texts.slice(scores.indexOf(Math.max(...scores))).join(" ");
    return text.length > excerptLength ? text.slice(0, excerptLength).replace(/\s\S*$/, " …") : text;
  }

  // A text fragment scrolls to a row, which has no anchor.
  function linkTo({ url, title, table }) {
    if (!table) return url;
    return `${url}${url.includes("#") ? "" : "#"}:~:text=${encodeURIComponent(title).replaceAll("-", "%2D")}`;
  }

  return (question, limit) => {
    const terms = termsOf(question);
    const wanted = new Set(terms);
    const pairs = new Set(pairsOf(terms));
    const seen = new Set();
    return documents
      .map((each) => ({ entry: each.entry, score: score(each, wanted, pairs) }))
      .filter((hit) => hit.score > 0)
      .sort((a, b) => b.score - a.score)
      .filter(({ entry }) => !seen.has(entry.url) && seen.add(entry.url))
      .slice(0, limit)
      .map(({ entry }) => ({
        url: linkTo(entry),
        title: entry.title,
        place: entry.table ? `${entry.page} › ${entry.table}` : entry.page,
        excerpt: excerptOf(entry, wanted),
      }));
  };
})();
