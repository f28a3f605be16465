// The "Traffic" section: this node's request rate, error rates and latency, in total and by route.
import { $, el, rows, say, svg } from "/ui/dom.js";
import { number, plural, routeName, share, time } from "/ui/words.js";

export const ROUTES_SHOWN = 50;
const SECONDS = 120;
const past = []; // one sample per second for the last two minutes, newest last

const figure = ({ name, value, level }) => el("div", { class: level }, el("dt", {}, name), el("dd", {}, value));

function line(top, value) {
  const from = SECONDS - past.length;
  return past.map((traffic, i) => `${i ? "L" : "M"}${from + i} ${(40 - (39 * value(traffic)) / top).toFixed(1)}`).join("");
}

function chart() {
  const top = Math.max(1, ...past.map(({ rate }) => rate));
  const from = SECONDS - past.length;
  const area = (value) => `${line(top, value)}L${SECONDS - 1} 40L${from} 40Z`;
  $("chart").replaceChildren(svg("path", { class: "all", d: area(({ rate }) => rate) }), svg("path", { class: "failed", d: area(({ failed }) => failed) }));
  $("chart").setAttribute("aria-label", `Requests per second over the last two minutes: ${number(past.at(-1).rate)} now, peak ${number(top)}`);
}

const row = (route) =>
  el(
    "tr",
    { class: route.failed > route.rate / 100 ? "bad" : null },
    el("th", { scope: "row" }, routeName(route.name)),
    el("td", {}, number(route.rate)),
    el("td", {}, share(route.failed, route.rate)),
    el("td", {}, time(route.p99Ms)),
  );

export function showTraffic({ traffic, routes, routesMore }, { names, hasMore }) {
  past.push(traffic);
  if (past.length > SECONDS) past.shift();
  chart();
  const last = past.slice(-5);
  const mean = (value) => last.reduce((sum, traffic) => sum + value(traffic), 0) / last.length;
  const rate = mean((traffic) => traffic.rate);
  const failed = mean((traffic) => traffic.failed);
  const figures = [
    { name: "requests per second", value: number(rate) },
    { name: "server errors (5xx)", value: share(failed, rate), level: failed > rate / 100 ? "bad" : null },
    { name: "client errors (4xx)", value: share(mean((traffic) => traffic.refused), rate) },
    { name: "p99 latency", value: time(traffic.p99Ms) },
  ];
  rows($("figures"), figures, ({ name }) => name, figure);
  const idle = names.filter((name) => !routes.some((route) => route.name === name)).map((name) => ({ name, rate: 0, failed: 0, p99Ms: 0 }));
  const all = [...routes, ...idle];
  rows($("routes"), all.slice(0, ROUTES_SHOWN), ({ name }) => name, row);
  $("routes-more").hidden = routesMore === 0 && !hasMore && all.length <= ROUTES_SHOWN;
  say($("routes-more"), routesMore > 0 ? `and ${plural(routesMore, "route")} with less traffic` : "gwctl get route lists all routes");
}
