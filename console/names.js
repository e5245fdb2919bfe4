// One name for each node. The server's texts and fields have a node's internode address, and `tholos status` has its client address.
import {view} from "./source.js";

/** @import {Row} from "./api.js" */

// An apostrophe within a word begins no literal.
const QUOTED = /(?<!\w)'[^']*'|"[^"]*"/.source;
/** Names by internode address. A node that leaves stays here, for its events. @type {Map<string, string>} */
const names = new Map();
let pattern = new RegExp(QUOTED, "g");

/** A client address that several nodes share, such as a loopback address, would not tell them apart. @param {Row[]} nodes */
function learnNames(nodes) {
  for (const [name, namesakes] of Map.groupBy(nodes, nodeName)) {
    for (const {address} of namesakes) names.set(address, namesakes.length === 1 ? name : address);
  }
  const addresses = [...names.keys()].map(address => address.replace(/\W/g, "\\$&"));
  pattern = new RegExp([QUOTED, ...addresses.map(address => `(?<![\\w.-])${address}(?!\\d)`)].join("|"), "g");
}

/** Reads system_views.nodes, and learns the names from each response. @param {number} [periodMs] */
export function nodesView(periodMs) {
  return Object.assign(view("nodes", periodMs), {onLoad: learnNames});
}

/** @param {Row} node A row of system_views.nodes. @returns {string} */
export function nodeName(node) {
  return node.client_address ?? node.address;
}

/**
 * Replaces the members' internode addresses with their names, except in quoted values. It is only for the server's own words:
 * a command or a user's text must keep its addresses.
 * @param {string} text
 */
export function named(text) {
  return text?.replace(pattern, found => names.get(found) ?? found);
}
