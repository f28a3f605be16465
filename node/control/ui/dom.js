// DOM helpers. Elements are built from text and never from markup, so user-supplied names cannot inject HTML.
const SVG = "http://www.w3.org/2000/svg";

function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) if (value != null && value !== false) node.setAttribute(name, value);
  node.append(...children.filter((child) => child != null && child !== false));
  return node;
}

export const el = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);
export const svg = (tag, attributes = {}, ...children) => fill(document.createElementNS(SVG, tag), attributes, children);
export const $ = (id) => document.getElementById(id);

// Renders one row per item, in order. A row is kept while its item is unchanged, which preserves focus, selection and
// expanded details. `make` returns one row.
const shown = new WeakMap();
export function rows(parent, items, key, make) {
  const before = shown.get(parent) ?? new Map();
  const now = new Map();
  let place = parent.firstElementChild;
  for (const item of items) {
    const name = key(item);
    const text = JSON.stringify(item);
    let row = before.get(name);
    if (row?.text !== text) {
      const node = make(item, row?.node);
      if (row && row.node !== node) row.node.replaceWith(node);
      if (place === row?.node) place = node;
      row = { node, text };
    }
    if (row.node === place) place = place.nextElementSibling;
    else parent.insertBefore(row.node, place);
    now.set(name, row);
  }
  for (const [name, row] of before) if (!now.has(name)) row.node.remove();
  shown.set(parent, now);
}

// Sets the text only if it changed. Otherwise a screen reader would announce it every second.
export function say(node, text) {
  if (node.textContent !== text) node.textContent = text;
}
