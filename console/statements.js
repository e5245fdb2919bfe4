// The Statements page: frequent statements, slow ones, and hot partitions.
import {h} from "./dom.js";
import {ago, millis, tableName} from "./format.js";
import {figure, Grid, text} from "./grid.js";
import {view} from "./source.js";
import {TABLE_COLUMN} from "./tables.js";
import {card, loaded} from "./widgets.js";

/** A long statement is folded. @type {import("./grid.js").Column} */
const STATEMENT_COLUMN = {
  ...text("Statement", "query", "code"),
  render: ({query}) => query.length > 160 ? h("details", {}, h("summary", {}, `${query.slice(0, 80)}…`), query) : query,
};

export class StatementsPage {
  title = "Statements";
  #tabs = [{
    name: "frequent",
    title: "Frequent",
    heading: "Statements on all nodes, without their values",
    source: view("statements"),
    grid: new Grid({
      noun: "statements",
      pageRows: 25,
      key: row => `${tableName(row)} ${row.query}`,
      whenEmpty: "No statement has run on a table that this role may read.",
      sortBy: "Calls",
      columns: [STATEMENT_COLUMN, figure("Calls", "calls"), figure("Errors", "errors"),
        figure("Total time", "total_ms", millis), figure("p50", "p50th_ms", millis), figure("p99", "p99th_ms", millis),
        figure("Rows read", "rows_read"), figure("Returned", "rows_returned"), figure("Tombstones", "tombstones_read"), TABLE_COLUMN],
    }),
  }, {
    name: "slow",
    title: "Slow",
    heading: "Recent statements that exceeded the setting slow_request",
    source: view("slow_queries"),
    grid: new Grid({
      noun: "statements",
      pageRows: 25,
      key: row => `${row.node} ${row.id}`,
      whenEmpty: "No slow statement was recorded.",
      sortBy: "Started",
      columns: [STATEMENT_COLUMN, figure("Duration", "duration_ms", millis), figure("Started", "timestamp", ago), TABLE_COLUMN,
        figure("Rows read", "rows_read"), figure("Tombstones", "tombstones_read"), text("Coordinator", "node"), text("Error", "error")],
    }),
  }, {
    name: "hot",
    title: "Hot partitions",
    heading: "The most requested partitions of the last minute",
    source: view("hot_partitions"),
    grid: new Grid({
      noun: "partitions",
      key: row => `${tableName(row)} ${row.partition_key}`,
      whenEmpty: "No partition stood out in the last minute.",
      sortBy: "Reads",
      columns: [text("Partition key", "partition_key", "code"), TABLE_COLUMN, figure("Reads", "reads"), figure("Writes", "writes")],
    }),
  }];
  #tab = this.#tabs[0];

  /** @param {URLSearchParams} parameters */
  open(parameters) {
    this.#tab = this.#tabs.find(tab => tab.name === parameters.get("show")) ?? this.#tabs[0];
  }

  sources() {
    return [this.#tab.source];
  }

  render() {
    const {heading, source, grid} = this.#tab;
    return [
      h("nav.tabs", {"aria-label": "Statements"}, this.#tabs.map(tab =>
        h("a", {href: `#statements?show=${tab.name}`, "aria-current": tab === this.#tab && "page"}, tab.title))),
      card(heading, loaded(source, rows => grid.render(rows))),
    ];
  }
}
