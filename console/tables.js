// The Tables page: the list at #tables, and one table at #tables?keyspace=K&table=T.
import {quoted} from "./api.js";
import {h} from "./dom.js";
import {ago, bytes, number, percent, plural, tableName} from "./format.js";
import {figure, Grid, text} from "./grid.js";
import {Source, view} from "./source.js";
import {badge, card, empty, loaded, progress, tile} from "./widgets.js";

/** @import {Row} from "./api.js" */

/** @param {string} page @param {Row} row */
function link(page, row) {
  return `#${page}?${new URLSearchParams({keyspace: row.keyspace_name, table: row.table_name})}`;
}

/** @type {import("./grid.js").Column} */
export const TABLE_COLUMN = {
  title: "Table",
  value: tableName,
  render: row => row.table_name ? h("a", {href: link("tables", row)}, tableName(row)) : tableName(row),
};

/** @param {Row} row */
function repairHorizon(row) {
  if (!row.replicated) return "One replica";
  return row.repair_horizon ? ago(row.repair_horizon) : "None yet";
}

/** @param {Row[]} tasks */
function compactions(tasks) {
  if (tasks.length === 0) return h("p.note", {}, "No compaction is running.");
  return tasks.map(task => h("div.toolbar", {"data-key": task.task_id}, h("b", {}, tableName(task)), task.kind,
    progress(`Compaction of ${tableName(task)}`, task.completion_ratio, percent(task.completion_ratio))));
}

/** @param {Row} row */
function tableTiles(row) {
  return h("div.tiles", {},
    tile("On disk", bytes(row.disk_bytes), `${bytes(row.memtable_bytes)} in memtables`),
    tile("SSTables", number(row.sstables), plural(row.pending_compactions, "pending compaction")),
    tile("Tombstones", number(row.tombstones), "In SSTables"),
    row.repair_overdue ? tile("Repair horizon", repairHorizon(row), "Overdue", "warning") : tile("Repair horizon", repairHorizon(row), ""),
    tile("Last backup", ago(row.last_cluster_backup), "Of the whole cluster"));
}

export class TablesPage {
  title = "Tables";
  #status = view("table_status");
  #tasks = view("sstable_tasks");
  #large = view("large_partitions", 10_000);
  /** @type {{name: string, schema: Source} | undefined} */
  #chosen;
  #tables = new Grid({
    noun: "tables",
    key: tableName,
    whenEmpty: "There are no tables that this role may read. You can create one on the Query page.",
    columns: [
      TABLE_COLUMN,
      figure("On disk", "disk_bytes", bytes),
      figure("Memtables", "memtable_bytes", bytes),
      figure("SSTables", "sstables"),
      figure("Pending compactions", "pending_compactions"),
      figure("Largest partition", "max_partition_bytes", bytes),
      {...figure("Repair horizon", "repair_horizon"),
        render: row => row.repair_overdue ? badge("warning", `Overdue: ${repairHorizon(row)}`) : repairHorizon(row)},
      figure("Last cluster backup", "last_cluster_backup", ago),
    ],
  });
  #partitions = new Grid({
    noun: "partitions",
    key: row => row.partition_key,
    whenEmpty: "No large partitions were found in this table's SSTables.",
    sortBy: "Size",
    columns: [text("Partition key", "partition_key", "code"), text("Node", "node"), figure("Size", "size_bytes", bytes)],
  });

  /** @param {URLSearchParams} parameters */
  open(parameters) {
    const [keyspace, table] = [parameters.get("keyspace"), parameters.get("table")];
    this.#chosen = keyspace && table
      ? {name: `${keyspace}.${table}`, schema: new Source(`DESCRIBE TABLE ${quoted(keyspace, table)}`, 10_000)} : undefined;
  }

  sources() {
    if (!this.#chosen) return [this.#status, this.#tasks];
    // A name from the URL is sent to the node only if the node has listed it.
    return this.#ofChosen(this.#status.rows ?? []).length ? [this.#status, this.#chosen.schema, this.#large] : [this.#status];
  }

  render() {
    if (!this.#chosen) {
      return [
        card("All tables", loaded(this.#status, rows => this.#tables.render(rows)), h("small", {}, "Sizes are sums over all replicas.")),
        card("Compactions on this node", loaded(this.#tasks, compactions)),
      ];
    }
    const [row] = this.#ofChosen(this.#status.rows ?? []);
    return [
      h("div.toolbar", {}, h("a", {href: "#tables"}, "All tables"), "/", h("h2", {}, this.#chosen.name),
        row && h("a.end", {href: link("query", row)}, "Query this table")),
      loaded(this.#status, () => row ? tableTiles(row) : empty("This table does not exist, or this role may not read it.")),
      row && card("Schema", loaded(this.#chosen.schema, parts => h("pre", {}, parts.map(part => part.create_statement).join("\n\n")))),
      row && card("Large partitions", loaded(this.#large, rows => this.#partitions.render(this.#ofChosen(rows)))),
    ];
  }

  /** @param {Row[]} rows */
  #ofChosen(rows) {
    return rows.filter(row => tableName(row) === this.#chosen?.name);
  }
}
