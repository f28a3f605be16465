// Holds the page's state and renders it. Traffic arrives every second on /v1/live. The rest is fetched after an event, and every 5 s.
import { showAttention } from "/ui/attention.js";
import { showCluster } from "/ui/cluster.js";
import { $, say } from "/ui/dom.js";
import { showEvents } from "/ui/events.js";
import { listen } from "/ui/explain.js";
import { ROUTES_SHOWN, showTraffic } from "/ui/traffic.js";
import { showUpstreams } from "/ui/upstreams.js";

const EVENTS_KEPT = 1000;
const state = { live: null, breakers: [], items: [], regions: [], findings: [], events: [], routes: { names: [] }, isKnown: false };
let heardAt = Date.now();
let isAsking = false;
let lastEvent = null; // the latest event that the fetched state includes
let askedAt = 0;

async function get(path) {
  const response = await fetch(path);
  if (!response.ok) throw new Error(`${path}: ${response.status}`);
  return response.json();
}

// The traffic figures omit routes that have had no request, so fetch the list of routes too.
async function askRoutes() {
  if (state.routes.revision === state.live.revision) return;
  const list = await get(`/v1/resources/route?consistency=stale&limit=${ROUTES_SHOWN}`);
  state.routes = { revision: list.revision, names: list.items.map(({ metadata }) => metadata.name), hasMore: list.continue !== null };
}

async function ask() {
  if (isAsking) return;
  isAsking = true;
  askedAt = Date.now();
  const wanted = state.live?.lastEvent;
  const since = state.events.at(-1)?.id ?? "24h";
  const answers = await Promise.allSettled([get("/v1/breakers"), get("/v1/health"), get("/v1/regions"), get("/v1/doctor"), get(`/v1/events?limit=1000&since=${since}`), askRoutes()]);
  const [breakers, health, regions, doctor, events] = answers.map(({ value }) => value);
  // If a request failed, keep the previous data.
  if (breakers) state.breakers = breakers.breakers;
  if (health) state.items = health.items;
  if (regions) state.regions = regions.regions;
  if (doctor) state.findings = doctor.findings;
  if (events) state.events = [...state.events, ...events.events].slice(-EVENTS_KEPT);
  state.isKnown ||= answers.every(({ status }) => status === "fulfilled");
  if (events && !events.more) lastEvent = wanted;
  isAsking = false;
  show();
}

function show() {
  showAttention(state);
  showUpstreams(state);
  showCluster(state);
  showEvents(state);
}

function hear({ data }) {
  const health = state.live?.health;
  state.live = JSON.parse(data);
  heardAt = Date.now();
  const { clusterName, node, region, leader, revision } = state.live;
  say($("name"), clusterName || "Quorumgate");
  say($("seen"), `Node ${node} in region ${region}. ${leader ? `The leader is ${leader}.` : "There is no leader."} Revision ${revision}.`);
  showTraffic(state.live, state.routes);
  show();
  if (state.live.lastEvent !== lastEvent || state.live.health !== health || Date.now() - askedAt > 5000) ask();
}

const stream = new EventSource("/v1/live");
stream.addEventListener("message", hear);
setInterval(() => {
  const seconds = Math.round((Date.now() - heardAt) / 1000);
  const isOld = seconds > 4;
  document.body.classList.toggle("old", isOld);
  if (stream.readyState === EventSource.CLOSED) say($("seen"), "The session has ended, or the node rejected it. Reload the page to log in.");
  else if (isOld) say($("seen"), `No update from this node for ${seconds} s, so the data is stale. Reconnecting.`);
}, 1000);
listen();
