// The "Needs attention" section: current problems, worst first, each with the next step.
import { $, el, rows, say } from "/ui/dom.js";
import { breakerWords, levelOf, plural, reason, routeName, serviceName, share } from "/ui/words.js";

const WORST = { bad: 0, warn: 1 };

// Regions in which a Service's breaker has the same state share one entry, to keep the list short.
function ofBreakers(breakers, findings) {
  const groups = Map.groupBy(breakers.filter(({ state }) => state !== "closed"), ({ service, state }) => `${state} ${service}`);
  return [...groups.values()].map((group) => {
    const { service, state, region } = group[0];
    const bad = group.flatMap(({ evidence }) => evidence).filter(({ vote }) => vote === "bad");
    const requests = bad.reduce((sum, vote) => sum + vote.requests, 0);
    const failures = bad.reduce((sum, vote) => sum + vote.failures, 0);
    const why = [...new Set(group.map(({ reason }) => reason).filter(Boolean))].map(reason).join(", and ");
    return {
      id: `breaker ${state} ${service}`,
      level: findings.some(({ condition, object }) => condition === "unused_service_unavailable" && object === `service/${service}`) ? "note" : levelOf(state),
      title: `${serviceName(service)}: breaker ${breakerWords[state] ?? state} in ${group.map(({ region }) => region).join(", ")}`,
      fact: `${why ? `Because ${why}. ` : ""}${requests ? `${failures} of ${requests} node))].join(", ")} saw. => requests failed, as seen by ${[...new Set(bad.map(({ node }) => node))].join(", ")}. => node))].join(", ")} saw.` : ""}`,
      next: `gwctl explain breaker ${service}@${region}`,
    };
  });
}

function ofRoute(route) {
  return {
    id: `route ${route.name}`,
    level: "bad",
    title: `Route ${routeName(route.name)}: ${share(route.failed, route.rate)} of requests fail`,
    fact: "Measured on this node over the last few seconds.",
    next: "gwctl events --since 10m",
  };
}

function ofFinding(finding) {
  const level = finding.severity === "notice" ? "note" : finding.severity === "warning" ? "warn" : "bad";
  return { id: `finding ${finding.object} ${finding.fact}`, level, title: finding.object, fact: finding.nodes?.length ? `${finding.fact} (reported by ${finding.nodes.join(", ")})` : finding.fact, next: finding.next };
}

const item = ({ level, title, fact, next }) =>
  el("li", { class: level }, el("strong", {}, title), fact && el("p", {}, fact), next && el("p", { class: "next" }, "Next: ", el("code", {}, next)));

export function showAttention(state) {
  const breakers = ofBreakers(state.breakers.filter(({ route }) => !route), state.findings);
  // The breakers of Services are listed above with their evidence, and those of endpoints under their upstream.
  const findings = state.findings.filter(({ condition, object }) => !(condition.startsWith("breaker_") && /^(service|endpoint)\//.test(object))).map(ofFinding);
  const routes = (state.live?.routes ?? []).filter((route) => route.failed > 0.05 && route.failed > route.rate / 100).map(ofRoute);
  const troubles = [...routes, ...breakers, ...findings].filter(({ level }) => level !== "note").sort((a, b) => WORST[a.level] - WORST[b.level]);
  const notes = [...breakers, ...findings].filter(({ level }) => level === "note");

  rows($("troubles"), troubles, ({ id }) => id, item);
  rows($("notes").querySelector("ul"), notes, ({ id }) => id, item);
  $("notes").hidden = notes.length === 0;
  say($("notes").querySelector("summary"), plural(notes.length, "note"));

  const isLost = state.live?.health === "no-quorum";
  const count = troubles.length;
  say($("verdict"), isLost ? "No quorum: traffic is served with the last configuration, and changes are rejected." : count ? `${plural(count, "problem")}, worst first.` : state.isKnown ? "No problems found." : "Loading…");
  $("verdict").className = isLost || troubles.some(({ level }) => level === "bad") ? "bad" : count ? "warn" : "good";
  document.title = `${count ? `(${count}) ` : ""}${state.live?.clusterName || "Quorumgate"}`;
}
