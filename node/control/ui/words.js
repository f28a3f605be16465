// Formats numbers, times and API values for display.
import { el } from "/ui/dom.js";

export const number = (n) => (n >= 100 ? Math.round(n).toLocaleString("en") : n >= 10 ? n.toFixed(0) : n > 0 ? n.toFixed(1) : "0");
export const time = (ms) => (ms >= 1000 ? `${(ms / 1000).toFixed(1)} s` : ms > 0 ? `${ms >= 10 ? Math.round(ms) : ms.toFixed(1)} ms` : "–");
export function share(part, all) {
  if (!part) return "0 %";
  const percent = (100 * part) / Math.max(all, part);
  return percent < 1 ? "< 1 %" : `${Math.round(percent)} %`;
}

export const clock = (at) => new Date(at).toLocaleTimeString("en-GB");
// Includes the date unless it is today.
export function moment(at) {
  const date = new Date(at);
  const day = date.toDateString() === new Date().toDateString() ? "" : `${date.toLocaleDateString("en-GB", { day: "numeric", month: "short" })} `;
  return el("time", { datetime: at, title: at }, day + clock(at));
}

export const breakerWords = {
  closed: "closed",
  open: "open",
  "half-open": "half-open",
  recovering: "recovering",
  "forced-open": "forced open",
  "forced-closed": "forced closed",
};
export const levelOf = (state) => (state === "closed" ? "good" : /open$/.test(state) && state !== "half-open" ? "bad" : "warn");

const reasons = {
  requests: "too many requests failed",
  checks: "its health checks fail",
  probe: "a trial request failed",
  "region-path": "the region's outbound network path is down",
};
export const reason = (text) => reasons[text] ?? text;

export const routeName = (name) => ({ _none: "(no route)", _other: "(all others)" })[name] ?? name;
export const serviceName = (name) => ({ _relay: "(relayed through other regions)", _path: "(the region's outbound network path)" })[name] ?? name;

export const pill = (level, text) => el("span", { class: `pill ${level}` }, text);
export const plural = (n, one, many = `${one}s`) => `${n} ${n === 1 ? one : many}`;
