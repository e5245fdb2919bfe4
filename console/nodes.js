// The Nodes page: the ring by datacenter and rack, ownership, and streaming.
import {h, redraw} from "./dom.js";
import {bytes, capitalized, collator, duration, percent} from "./format.js";
import {figure, Grid, text} from "./grid.js";
import {nodeColor, ring} from "./ring.js";
import {view} from "./source.js";
import {badge, card, loaded, progress} from "./widgets.js";

/** @import {Row} from "./api.js" */

/** @param {Row} node @returns {[import("./widgets.js").Tone, string]} */
function status(node) {
  if (!node.up) return ["critical", "Down"];
  if (node.state !== "NORMAL") return ["notice", capitalized(node.state.toLowerCase())];
  if (!node.responded) return ["warning", "No response"];
  return node.restoring ? ["notice", "Restoring"] : ["good", "Up"];
}

/** @param {Row[]} nodes @param {string} field */
function groups(nodes, field) {
  return [...Map.groupBy(nodes, node => String(node[field]))].sort(([a], [b]) => collator.compare(a, b));
}

/** @param {Row[]} nodes */
function streaming(nodes) {
  const moving = nodes.filter(node => node.state !== "NORMAL" || node.expected_bytes || node.streamed_bytes || node.waits_for);
  const change = nodes.find(node => node.ring_change)?.ring_change;
  return (change || moving.length > 0) && card("Streaming", change && h("p.note", {}, capitalized(change)), moving.map(node => {
    const {address, streamed_bytes: streamed, expected_bytes: expected} = node;
    return h("div.toolbar", {"data-key": node.host_id}, h("b", {}, address), badge(...status(node)),
      progress(`Streaming of ${address}`, expected ? streamed / expected : undefined,
        expected ? `${bytes(streamed)} of about ${bytes(expected)}` : `${bytes(streamed ?? 0)} so far`),
      node.waits_for && h("span.note", {}, `Waiting: ${node.waits_for}`));
  }));
}

export class NodesPage {
  title = "Nodes";
  #nodes = view("nodes");
  #chosen = "";
  #grid = new Grid({
    noun: "nodes",
    key: node => node.host_id,
    whenEmpty: "This node has not joined a cluster yet.",
    columns: [
      text("Address", "address"),
      {title: "Status", value: node => status(node)[1], render: node => badge(...status(node))},
      text("Datacenter", "datacenter"),
      text("Rack", "rack"),
      figure("Owns", "owns", percent),
      figure("Data", "load_bytes", bytes),
      figure("Disk free", "disk_free_bytes", bytes),
      figure("Uptime", "uptime_seconds", duration),
      text("Release", "release"),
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
      h("b", {}, h(`i.swatch.${color}`), node.address), badge(...status(node)),
      h("small", {}, bytes(node.load_bytes), node.owns != null && ` · owns ${percent(node.owns)}`));
  }
}
