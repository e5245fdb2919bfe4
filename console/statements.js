// The Statements page: frequent, running and slow statements, and hot partitions.
import {execute, QueryError} from "./api.js";
import {h, redraw} from "./dom.js";
import {ago, millis, tableName} from "./format.js";
import {figure, Grid, nodeColumn, text} from "./grid.js";
import {named} from "./names.js";
import {optionalView, view} from "./source.js";
import {TABLE_COLUMN} from "./tables.js";
import {banner, button, card, loaded} from "./widgets.js";

/** A long statement is folded. @type {import("./grid.js").Column} */
const STATEMENT_COLUMN = {
  ...text("Statement", "query", "code"),
  render: ({query}) => query.length > 160 ? h("details", {}, h("summary", {}, `${query.slice(0, 80)}…`), query) : query,
};

/** A touch screen has no pointer that rests, but its last tap would count as one. */
function pointsAtRows() {
  return matchMedia("(hover)").matches && document.querySelector("tbody:hover") !== null;
}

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
        figure("Rows read", "rows_read"), figure("Returned", "rows_returned"), figure("Tombstones", "tombstones_read"), TABLE_COLUMN,
        {title: "Roles", value: row => row.roles?.join(", ")}],
    }),
  }, {
    name: "running",
    title: "Running",
    heading: "Statements that are running now, without their values",
    // A refresh would move another statement's Cancel button under the pointer.
    source: Object.assign(optionalView("running_statements", 5000), {isHeld: pointsAtRows}),
    note: "The list does not refresh while you point at it.",
    grid: new Grid({
      noun: "statements",
      pageRows: 25,
      key: row => row.id,
      whenEmpty: "No statement that this role may see is running.",
      sortBy: "Age",
      columns: [STATEMENT_COLUMN, {title: "Action", value: row => row.cancellable ? "Cancel" : "", render: row => this.#action(row)},
        TABLE_COLUMN, figure("Age", "age_ms", millis), figure("CPU time", "cpu_ms", millis), text("Role", "role"), text("Client", "client"),
        nodeColumn("Coordinator"), text("Id", "id")],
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
        figure("Rows read", "rows_read"), figure("Tombstones", "tombstones_read"), text("Role", "role"), nodeColumn("Coordinator"),
        text("Error", "error")],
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
  /** The label of a used button, by statement id. A cancelled read stays listed until the next refresh. @type {Map<string, string>} */
  #cancellations = new Map();
  #cancelError = "";

  /** @param {URLSearchParams} parameters */
  open(parameters) {
    this.#tab = this.#tabs.find(tab => tab.name === parameters.get("show")) ?? this.#tabs[0];
    this.#cancelError = "";
  }

  sources() {
    return [this.#tab.source];
  }

  render() {
    const {heading, source, grid, note} = this.#tab;
    return [
      h("nav.tabs", {"aria-label": "Statements"}, this.#tabs.map(tab =>
        h("a", {href: `#statements?show=${tab.name}`, "aria-current": tab === this.#tab && "page"}, tab.title))),
      card(heading, loaded(source, rows => [grid.render(rows), rows.length > 0 && note && h("small", {}, note)])),
      // Above the list, it would move the rows.
      this.#cancelError && h("div.pinned", {}, banner("critical", named(this.#cancelError))),
    ];
  }

  /** @param {import("./api.js").Row} row @returns {import("./dom.js").Child} */
  #action({id, cancellable}) {
    return cancellable && button(this.#cancellations.get(id) ?? "Cancel", () => this.#cancel(id), !this.#cancellations.has(id));
  }

  /** @param {string} id */
  async #cancel(id) {
    this.#cancelError = "";
    this.#cancellations.set(id, "Cancelling…");
    redraw();
    try {
      await execute({query: `CANCEL STATEMENT '${id.replaceAll("'", "''")}'`, consistency: "ONE"});
      this.#cancellations.set(id, "Cancelled");
    } catch (error) {
      this.#cancellations.delete(id);
      this.#cancelError = `Cancelling ${id} failed: ${QueryError.from(error).message}`;
    }
    redraw();
  }
}
