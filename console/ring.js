// Draws the token ring of one datacenter. A node's arcs are the ranges that end at its tokens.
import {svg} from "./dom.js";
import {plural} from "./format.js";
import {nodeName} from "./names.js";

/** @import {Row} from "./api.js" */

/** @typedef {{inner: number, outer: number}} Radii */

/**
 * A segment of the ring, clockwise from the top. Each edge has two halves, so that it can be a full circle.
 * @param {number} from @param {number} to In turns. @param {Radii} radii
 */
function segment(from, to, {inner, outer}) {
  /** @param {number} radius @param {number[]} turns @param {number} sweep */
  const edge = (radius, turns, sweep) => turns.map(turn => 2 * Math.PI * turn)
    .map(angle => `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`)
    .join(`A${radius} ${radius} 0 0 ${sweep} `);
  const middle = (from + to) / 2;
  return `M${edge(outer, [from, middle, to], 1)}L${edge(inner, [to, middle, from], 0)}Z`;
}

/** The path of each node's ranges in a ring of exactly these nodes. @param {Row[]} nodes @param {Radii} radii */
function rangePaths(nodes, radii) {
  const tokens = nodes.flatMap(node => /** @type {string[]} */ (node.tokens ?? []).map(token => ({node, at: Number(token) / 2 ** 64 + .5})))
    .sort((a, b) => a.at - b.at);
  const paths = new Map(nodes.map(node => [node, ""]));
  tokens.forEach(({node, at}, i) => {
    const from = i > 0 ? tokens[i - 1].at : tokens[tokens.length - 1].at - 1;
    paths.set(node, paths.get(node) + segment(from + Math.min(0.002, (at - from) / 8), at, radii));
  });
  return [...paths];
}

/** The class of a node's color. Only a node that is down is red. @param {Row} node @param {Row[]} nodes */
export function nodeColor(node, nodes) {
  return node.up ? `color${nodes.indexOf(node) % 6}` : "critical";
}

/** The pending ranges of joining nodes lie outside the ring. @param {Row[]} nodes @param {string} chosen A host id to highlight. */
export function ring(nodes, chosen) {
  const hasChosen = nodes.some(node => node.host_id === chosen);
  const owned = rangePaths(nodes.filter(node => node.state !== "JOINING"), {inner: 67, outer: 89});
  const pending = rangePaths(nodes, {inner: 92, outer: 98}).filter(([node]) => node.state === "JOINING");
  return svg("svg", {class: "ring", viewBox: "-100 -100 200 200", role: "img", "aria-label": `Token ring of ${nodes[0].datacenter}`},
    [...owned, ...pending].map(([node, d]) => svg("path",
      {d, class: nodeColor(node, nodes), opacity: hasChosen && node.host_id !== chosen ? 0.15 : 1},
      svg("title", {}, nodeName(node)))),
    svg("text", {class: "count", y: 2}, `${nodes.filter(node => node.up).length}/${nodes.length} up`),
    svg("text", {y: 20}, plural(nodes.reduce((sum, node) => sum + (node.tokens?.length ?? 0), 0), "token")));
}
