// The Nodes page: the ring by datacenter and rack, ownership, and streaming.
import {h, redraw} from "./dom.js";
import {bytes, capitalized, collator, duration, percent} from "./format.js";
import {figure, Grid, text} from "./grid.js";
import {named, nodeName, nodesView} from "./names.js";
import {nodeColor, ring} from "./ring.js";
import {badge, banner, card, loaded, progress} from "./widgets.js";

/** @import {Row} from "./api.js" */

const SICK_NODES_SHOWN = 3;

/** @param {Row} node @returns {[import("./widgets.js").Tone, string]} */
function status(node) {
  if (node.withdrawn) return ["critical", "Withdrawn"];
  if (!node.up) return ["critical", "Down"];
  if (node.state !== "NORMAL") return ["notice", capitalized(node.state.toLowerCase())];
  if (!node.responded) return ["warning", "No response"];
  if (node.sickness) return ["warning", "Sick"];
  return node.restoring ? ["notice", "Restoring"] : ["good", "Up"];
}

/** What a node that is down last reported is out of date. @param {Row} node @returns {string} */
function sickness(node) {
  return ((node.up || node.withdrawn) && node.sickness) || "";
}

/** @param {Row[]} nodes */
export function sicknessBanners(nodes) {
  const sick = nodes.filter(sickness).sort((a, b) => b.withdrawn - a.withdrawn);
  const lines = sick.slice(0, SICK_NODES_SHOWN).map(node => `Node ${nodeName(node)}: ${node.sickness}.`);
  if (sick.length > lines.length) lines.push(`The Nodes page has all ${sick.length} sick nodes.`);
  return sick.length > 0 && banner(sick[0].withdrawn ? "critical" : "warning", lines.join("\n"));
}

/** @param {Row[]} nodes @param {string} field */
function groups(nodes, field) {
  return [...Map.groupBy(nodes, node => String(node[field]))].sort(([a], [b]) => collator.compare(a, b));
}

/** Only receivers count bytes. The figure of a leaving node is what all of them have received. @param {Row} node @param {Row[]} nodes */
function streamProgress(node, nodes) {
  const isSender = node.state === "LEAVING";
  const [streamed, expected] = ["streamed_bytes", "expected_bytes"].map(field =>
    (isSender ? nodes : [node]).reduce((sum, receiver) => sum + (receiver[field] ?? 0), 0));
  return progress(`Streaming of ${nodeName(node)}`, expected ? streamed / expected : undefined,
    `${isSender ? "The other nodes have received" : "Received"} ${bytes(streamed)} ${expected ? `of about ${bytes(expected)}` : "so far"}`);
}

/** The running ring change, if there is one. @param {Row[]} nodes */
export function streaming(nodes) {
  const moving = nodes.filter(node => node.state !== "NORMAL" || node.expected_bytes || node.streamed_bytes || node.waits_for);
  const change = named(nodes.find(node => node.ring_change)?.ring_change);
  return (change || moving.length > 0) && card("Streaming", change && h("p.note", {}, capitalized(change)), moving.map(node =>
    h("div.toolbar", {"data-key": node.host_id}, h("b", {}, nodeName(node)), badge(...status(node)), streamProgress(node, nodes),
      node.waits_for && h("span.note", {}, `Waiting: ${named(node.waits_for)}`))));
}

export class NodesPage {
  title = "Nodes";
  #nodes = nodesView();
  #chosen = "";
  #grid = new Grid({
    noun: "nodes",
    key: node => node.host_id,
    whenEmpty: "This node has not joined a cluster yet.",
    columns: [
      {title: "Address", value: nodeName},
      {title: "Status", value: node => status(node)[1], render: node => badge(...status(node))},
      text("Datacenter", "datacenter"),
      text("Rack", "rack"),
      figure("Owns", "owns", percent),
      figure("Data", "load_bytes", bytes),
      figure("Disk free", "disk_free_bytes", bytes),
      figure("Uptime", "uptime_seconds", duration),
      text("Release", "release"),
      text("Internode address", "address"),
      {...text("Host ID", "host_id"), render: node => h("code", {}, node.host_id)},
    ],
  });

  sources() {
    return [this.#nodes];
  }

  render() {
    return [loaded(this.#nodes, rows => {
      const nodes = rows.toSorted((a, b) => collator.compare(a.address, b.address));
      const keyspace = nodes.find(node => node.owns_keyspace)?.owns_keyspace;
      return [
        sicknessBanners(nodes),
        streaming(nodes),
        ...groups(nodes, "datacenter").map(([name, members]) => this.#datacenter(name, members)),
        card("All nodes", this.#grid.render(nodes),
          keyspace && h("small", {}, `Ownership is the share of the keyspace ${keyspace} for which a node is a replica.`)),
      ];
    })];
  }

  /** @param {string} name @param {Row[]} nodes */
  #datacenter(name, nodes) {
    return card(`Datacenter ${name}`, h("div.datacenter", {}, ring(nodes, this.#chosen),
      h("div.racks", {}, groups(nodes, "rack").map(([rack, members]) => h("div.rack", {"data-key": rack},
        h("h3", {}, `Rack ${rack}`), members.map(node => this.#node(node, nodeColor(node, nodes))))))));
  }

  /** @param {Row} node @param {string} color */
  #node(node, color) {
    const isChosen = this.#chosen === node.host_id;
    const onclick = () => {
      this.#chosen = isChosen ? "" : node.host_id;
      redraw();
    };
    return h(node.up ? "button.node" : "button.node.critical",
      {"data-key": node.host_id, "aria-pressed": String(isChosen), title: "Highlight its token ranges", onclick},
      h("b", {}, h(`i.swatch.${color}`), nodeName(node)), badge(...status(node)),
      h("small", {}, bytes(node.load_bytes), node.owns != null && ` · owns ${percent(node.owns)}`),
      sickness(node) && h("small", {}, capitalized(node.sickness)));
  }
}
