// The "Upstreams" section: for each Service, its breaker in each region, the evidence that opened it, and its endpoints.
import { $, el, rows, svg } from "/ui/dom.js";
import { breakerWords, clock, levelOf, moment, number, pill, reason, serviceName, share, time } from "/ui/words.js";

const MINUTES = 30;

// Returns the breaker's states over the last 30 minutes, as intervals.
function pieces(breaker, events, now) {
  const start = now - MINUTES * 60000;
  const told = events.filter(({ object, region }) => object === `service/${breaker.service}` && region === breaker.region);
  const list = [{ from: start, state: "closed" }];
  for (const { at, value } of told) {
    const from = Date.parse(at);
    if (from <= start) list[0].state = value;
    else list.push({ from, state: value });
  }
  // Events may miss a change, so take the current state from the breaker itself.
  if (list.at(-1).state !== breaker.state) list.push({ from: Math.max(start, Date.parse(breaker.since) || now), state: breaker.state });
  return list.map((piece, i) => ({ ...piece, until: list[i + 1]?.from ?? now }));
}

function timeline(breaker, events) {
  const now = Date.now();
  const list = pieces(breaker, events, now);
  const x = (ms) => Math.max(0, 1000 - (1000 * (now - ms)) / (MINUTES * 60000));
  const words = list.slice(1).map(({ from, state }) => `${breakerWords[state] ?? state} from ${clock(from)}`);
  return svg(
    "svg",
    { class: "timeline", viewBox: "0 0 1000 20", preserveAspectRatio: "none", role: "img", "aria-label": `${breaker.region}, the last ${MINUTES} minutes: ${words.join(", ") || "no change"}` },
    ...list.map(({ from, until, state }) => svg("rect", { class: levelOf(state), x: x(from), y: 0, width: Math.max(4, x(until) - x(from)), height: 20 })),
  );
}

function evidence({ evidence }) {
  if (evidence.length === 0) return null;
  const vote = ({ node, vote, requests, failures, at }) =>
    el("li", {}, el("b", {}, node), vote === "bad" ? ` saw ${failures} of ${requests} requests fail, at ` : vote === "well" ? ` found it healthy in ${requests} requests, at ` : " had no traffic, at ", moment(at));
  return el("ul", { class: "evidence" }, ...evidence.map(vote));
}

function region(breaker, events) {
  const { state, since, nextAt } = breaker;
  return el(
    "li",
    {},
    el("div", { class: "region" }, el("b", {}, breaker.region), pill(levelOf(state), breakerWords[state] ?? state), timeline(breaker, events)),
    state !== "closed" && el("p", {}, "Since ", since ? moment(since) : "–", breaker.reason && `, because ${reason(breaker.reason)}`, nextAt && ". Next probe at ", nextAt && moment(nextAt)),
    evidence(breaker),
  );
}

function endpoints(list) {
  const names = [...new Set(list.map(({ endpoint }) => endpoint))];
  return el(
    "ul",
    { class: "endpoints" },
    ...names.map((name) => {
      const seen = list.filter(({ endpoint }) => endpoint === name);
      const ill = seen.filter(({ health }) => health !== "up");
      return el("li", {}, el("b", {}, name), ` ${seen[0].address} `, ill.length ? pill("bad", `${ill[0].health}, seen from ${ill.map(({ seenFrom }) => seenFrom).join(", ")}`) : pill("good", "up"));
    }),
  );
}

const findingWords = {
  service_unavailable: ["bad", "no healthy endpoint"],
  unused_service_unavailable: ["warn", "unused, no healthy endpoint"],
  service_down_in_region: ["warn", "down in a region"],
  local_breaker_open: ["warn", "breaker open on a node"],
};

function card({ name, traffic, breakers, items, events, condition }, before) {
  const ill = breakers.filter(({ state }) => state !== "closed");
  const down = new Set(items.filter(({ health }) => health === "down").map(({ endpoint }) => endpoint)).size;
  const found = findingWords[condition];
  const level = ill.length ? levelOf(ill[0].state) : found ? found[0] : down ? "warn" : "good";
  const word = ill.length ? `breaker ${breakerWords[ill[0].state]} in ${ill.map(({ region }) => region).join(", ")}` : found ? found[1] : down ? `${down} of ${new Set(items.map(({ endpoint }) => endpoint)).size} endpoints down` : "healthy";
  const rate = traffic ? `${number(traffic.rate)}/s, ${share(traffic.failed, traffic.rate)} errors, p99 ${time(traffic.p99Ms)}` : "no traffic from this node";
  const node = before ?? el("details", {}, el("summary"), el("div"));
  // Expand the card when a breaker opens, but only once, so that the user can collapse it.
  if (ill.length && !node.isIll) node.open = true;
  node.isIll = ill.length > 0;
  node.firstChild.replaceChildren(el("b", {}, serviceName(name)), pill(level, word), el("span", { class: "quiet" }, rate));
  // Redraw the details only when they change, because the user may be reading them.
  const inner = JSON.stringify([breakers, items, events.length]);
  if (node.inner !== inner) {
    node.inner = inner;
    node.lastChild.replaceChildren(el("h3", {}, `Last ${MINUTES} minutes, by region`), el("ul", { class: "regions" }, ...breakers.map((breaker) => region(breaker, events))), el("h3", {}, "Endpoints"), items.length ? endpoints(items) : el("p", {}, "none"));
  } else if (node.open) {
    node.querySelectorAll(".timeline").forEach((old, i) => old.replaceWith(timeline(breakers[i], events))); // advance the time axis
  }
  return node;
}

export function showUpstreams({ breakers, items, events, live, findings }) {
  const names = [...new Set(breakers.map(({ service }) => service))];
  const services = names.map((name) => ({
    name,
    condition: findings.find(({ condition, object }) => object === `service/${name}` && condition in findingWords)?.condition,
    traffic: live?.services.find((service) => service.name === name),
    breakers: breakers.filter(({ service }) => service === name),
    items: items.filter(({ service }) => service === name),
    events: events.filter(({ object }) => object === `service/${name}`),
  }));
  const ill = ({ breakers }) => breakers.filter(({ state }) => state !== "closed").length;
  services.sort((a, b) => ill(b) - ill(a) || (a.name < b.name ? -1 : 1));
  rows($("upstreams"), services, ({ name }) => name, card);
}
