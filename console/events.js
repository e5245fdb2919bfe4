// The rows of system_views.events, as marks for the charts and as a list.
import {h} from "./dom.js";
import {capitalized, dayAndClock, epochMillis, plural} from "./format.js";
import {Grid, text} from "./grid.js";
import {named} from "./names.js";

/** @import {Row} from "./api.js" */
/** @typedef {{time: number, kind: string, color: string, description: string, nodes: string[]}} ClusterEvent */
/** @typedef {{from: number, to: number}} Period */

// Each node checks for changes every 5 seconds, so nodes can record one change in neighbouring samples.
const SAME_EVENT_MS = 10_000;
// Where marks would overlap, a chart shows the kind that comes first here.
const COLORS = new Map([["crash", "critical"], ["health", "warning"], ["stop", "color3"], ["start", "good"], ["ring", "color0"],
  ["settings", "color2"], ["schema", "color4"]]);

/** Merges the nodes' records of one change. What one node has recorded twice has happened twice. @param {Row[]} rows */
export function distinctEvents(rows) {
  /** @type {ClusterEvent[]} */
  const events = [];
  /** @type {Map<string, ClusterEvent>} */
  const latest = new Map();
  for (const {timestamp, kind, description, nodes} of rows) {
    const event = {time: epochMillis(timestamp), kind, color: COLORS.get(kind) ?? "color4", description, nodes: [...nodes ?? []]};
    const earlier = latest.get(description);
    if (earlier && event.time - earlier.time <= SAME_EVENT_MS && !event.nodes.some(node => earlier.nodes.includes(node))) {
      earlier.nodes.push(...event.nodes);
    } else {
      latest.set(description, event);
      events.push(event);
    }
  }
  return events;
}

/**
 * The periods for which a node has no history: from its stop or crash to its next start, and all before it left the cluster.
 * @param {ClusterEvent[]} events @returns {Period[]}
 */
export function absences(events) {
  return events.flatMap(({time, kind, description, nodes}) => {
    if (kind === "ring" && description.endsWith(" is gone")) return {from: -Infinity, to: time};
    if (kind !== "stop" && kind !== "crash") return [];
    const start = events.find(event => event.kind === "start" && event.time > time && event.nodes.includes(nodes[0]));
    return start ? {from: time, to: start.time} : [];
  });
}

/** The most important events that are at least `distanceMs` apart. @param {ClusterEvent[]} events @param {number} distanceMs */
export function spacedEvents(events, distanceMs) {
  /** @type {ClusterEvent[]} */
  const spaced = [];
  for (const color of COLORS.values()) {
    for (const event of events) {
      if (event.color === color && spaced.every(({time}) => Math.abs(time - event.time) >= distanceMs)) spaced.push(event);
    }
  }
  return spaced;
}

/** @param {Row} event */
function kindLabel({kind, color}) {
  return h("span", {}, h(`i.swatch.${color}`), capitalized(kind));
}

/** @param {ClusterEvent[]} events */
export function eventLegend(events) {
  return h("div.legend", {}, [...Map.groupBy(events, event => event.kind).values()].map(group =>
    h("span", {}, kindLabel(group[0]), " ", h("b", {}, String(group.length)))));
}

export function eventGrid() {
  return new Grid({
    noun: "events",
    key: event => `${event.time} ${event.description}`,
    whenEmpty: "No restarts or changes were recorded in this range.",
    pageRows: 8,
    columns: [
      {title: "Time", kind: "figure", value: event => event.time, render: event => dayAndClock(event.time)},
      {...text("Kind", "kind"), render: kindLabel},
      // The value of a setting is a user's text.
      {title: "Event", kind: "code", value: ({kind, description}) => kind === "settings" ? description : named(description)},
      {title: "Recorded by", value: ({nodes}) => nodes.length === 1 ? named(nodes[0]) : plural(nodes.length, "node")},
    ],
  });
}
