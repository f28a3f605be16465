// The "Cluster and regions" section: the tables of nodes and regions.
import { $, el, rows } from "/ui/dom.js";
import { number, pill } from "/ui/words.js";

const states = { leader: ["good", "leader"], follower: ["good", "follower"], unreachable: ["bad", "unreachable"], halted: ["bad", "halted"] };

function node({ name, region, role, state, problem, lag, lastSeenMs }) {
  const [level, word] = problem && state !== "unreachable" ? ["bad", problem] : states[state] ?? ["warn", state];
  const seen = state === "unreachable" && lastSeenMs != null ? ` for ${Math.round(lastSeenMs / 1000)} s` : "";
  return el("tr", {}, el("th", { scope: "row" }, name), el("td", {}, region), el("td", {}, pill(level, word + seen), role === "voter" ? null : ` ${role}`), el("td", {}, lag ? `${lag} entries` : "none"));
}

const region = ({ name, state, share, load, capacity, well }) =>
  el("tr", {}, el("th", { scope: "row" }, name), el("td", {}, pill(state === "active" && well !== false ? "good" : "warn", state === "active" && well === false ? "unhealthy" : state)), el("td", {}, `${share} %`), el("td", {}, load == null ? "–" : capacity ? `${number(load)} of ${number(capacity)}` : number(load)));

export function showCluster({ live, regions }) {
  // lastSeenMs changes every second and would redraw the row, so keep it only for unreachable nodes.
  const members = (live?.members ?? []).map((member) => ({ ...member, lastSeenMs: member.state === "unreachable" ? member.lastSeenMs : null }));
  rows($("members"), members, ({ id }) => id, node);
  rows($("regions"), regions, ({ name }) => name, region);
}
