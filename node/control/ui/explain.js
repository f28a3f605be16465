// The "Explain a request" form: shows which route matches and why the others do not. No request is sent upstream.
import { $, el } from "/ui/dom.js";

function headers(text) {
  return text
    .split("\n")
    .filter((line) => line.includes(":"))
    .map((line) => ({ name: line.slice(0, line.indexOf(":")).trim(), value: line.slice(line.indexOf(":") + 1).trim() }));
}

function told(answer) {
  const lines = [
    ["Result", answer.result === "proxy" ? "proxied to the Service" : answer.result],
    ["Route", answer.route ?? "no match"],
    ["Service", answer.service ?? "none"],
    ["Endpoint", answer.endpoint ?? (answer.service ? "none available" : "none")],
    ["Policies", answer.policies.join(", ") || "none"],
    ["Listener", answer.listener],
  ];
  const skipped = answer.skipped.map(({ route, why }) => el("li", {}, el("b", {}, route), `: ${why}`));
  return [el("dl", { class: "told" }, ...lines.flatMap(([name, value]) => [el("dt", {}, name), el("dd", {}, value)])), skipped.length > 0 && el("h3", {}, "Skipped routes"), skipped.length > 0 && el("ul", {}, ...skipped)];
}

async function explain(event) {
  event.preventDefault();
  const question = { method: $("method").value, url: $("url").value, headers: headers($("headers").value) };
  let shown;
  try {
    const response = await fetch("/v1/explain", { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(question) });
    const answer = await response.json();
    shown = response.ok ? told(answer) : [el("p", { class: "bad" }, answer.detail)];
  } catch {
    shown = [el("p", { class: "bad" }, "This node is not responding.")];
  }
  $("answer").replaceChildren(...shown.filter(Boolean));
}

export const listen = () => $("explain").addEventListener("submit", explain);
