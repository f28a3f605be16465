// The "Events" section, newest first.
import { $, el, rows } from "/ui/dom.js";
import { breakerWords, moment, reason } from "/ui/words.js";

const SHOWN = 50;

function row({ at, type, object, region, value, message, by }) {
  const where = region && object !== `region/${region}` ? `in ${region}` : null;
  const what = [object, where, breakerWords[value] ?? value].filter(Boolean).join(" ");
  return el("li", { class: /open|down|unreachable|halted|lost|failed/.test(type) ? "bad" : null }, moment(at), el("span", {}, el("b", {}, type.replaceAll("-", " ")), ` ${what}${message ? `: ${reason(message)}` : ""}${by ? ` (${by})` : ""}`));
}

export function showEvents({ events }) {
  rows($("events"), events.slice(-SHOWN).reverse(), ({ id }) => id, row);
}
