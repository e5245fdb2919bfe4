// The Tables page: the tables and materialized views at #tables, and one of them at #tables?keyspace=K&table=T.
import {quoted} from "./api.js";
import {h} from "./dom.js";
import {ago, bytes, MISSING, number, percent, plural, tableName} from "./format.js";
import {figure, Grid, nodeColumn, text} from "./grid.js";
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
  if (row.base_table_name) return MISSING;
  if (!row.replicated) return "One replica";
  return row.repair_horizon ? ago(row.repair_horizon) : "None yet";
}

/** @param {Row} view */
function baseOf(view) {
  return {keyspace_name: view.keyspace_name, table_name: view.base_table_name};
}

/** @param {Row} view */
function viewNote(view) {
  return h("p.note", {}, "This is a materialized view. Its sizes are part of those of ", TABLE_COLUMN.render?.(baseOf(view)), ".");
}

/** Compactions and index builds. @param {Row[]} tasks */
export function sstableTasks(tasks) {
  if (tasks.length === 0) return h("p.note", {}, "No compaction or index build is running.");
  return tasks.map(task => h("div.toolbar", {"data-key": task.task_id}, h("b", {}, tableName(task)), task.kind,
    progress(`Task of ${tableName(task)}`, task.completion_ratio, percent(task.completion_ratio))));
}

/** @param {Row} row */
function tableTiles(row) {
  return h("div.tiles", {},
    tile("On disk", bytes(row.disk_bytes), `All replicas. Their memtables hold another ${bytes(row.memtable_bytes)}.`),
    tile("Rows", number(row.rows_estimate), "An estimate from the SSTables, without the memtables"),
    tile("SSTables", number(row.sstables), plural(row.pending_compactions, "pending compaction")),
    tile("Tombstones", number(row.tombstones), "In the SSTables of all replicas"),
    row.repair_overdue ? tile("Repair horizon", repairHorizon(row), "Overdue", "warning") : tile("Repair horizon", repairHorizon(row), ""),
    tile("Last backup", ago(row.last_cluster_backup), "Of the whole cluster"));
}

export class TablesPage {
  title = "Tables";
  #status = view("table_status");
  #tasks = view("sstable_tasks");
  #large = view("large_partitions", 10_000);
  #views = new Source("SELECT keyspace_name, view_name AS table_name, base_table_name FROM system_schema.views", 10_000);
  /** @type {{name: string, tableSchema: Source, viewSchema: Source} | undefined} */
  #chosen;
  #tables = new Grid({
    noun: "tables",
    key: tableName,
    whenEmpty: "There are no tables that this role may read. You can create one on the Query page.",
    columns: [
      {...TABLE_COLUMN, render: row => h("span", {}, TABLE_COLUMN.render?.(row),
        row.base_table_name && h("small", {}, ` view of ${row.base_table_name}`))},
      figure("On disk", "disk_bytes", bytes),
      figure("Memtables", "memtable_bytes", bytes),
      figure("SSTables", "sstables"),
      figure("Pending compactions", "pending_compactions"),
      figure("Largest partition", "largest_partition_bytes", bytes),
      {...figure("Repair horizon", "repair_horizon"),
        render: row => row.repair_overdue ? badge("warning", `Overdue: ${repairHorizon(row)}`) : repairHorizon(row)},
      {...figure("Last cluster backup", "last_cluster_backup"),
        render: row => row.base_table_name ? MISSING : ago(row.last_cluster_backup)},
    ],
  });
  #partitions = new Grid({
    noun: "partitions",
    key: row => row.partition_key,
    whenEmpty: "No large partitions were found in this table's SSTables.",
    sortBy: "Size",
    columns: [text("Partition key", "partition_key", "code"), nodeColumn("Node"), figure("Size", "size_bytes", bytes)],
  });

  /** @param {URLSearchParams} parameters */
  open(parameters) {
    const [keyspace, table] = [parameters.get("keyspace"), parameters.get("table")];
    this.#chosen = keyspace && table ? {
      name: `${keyspace}.${table}`,
      tableSchema: new Source(`DESCRIBE TABLE ${quoted(keyspace, table)}`, 10_000),
      viewSchema: new Source(`DESCRIBE MATERIALIZED VIEW ${quoted(keyspace, table)}`, 10_000),
    } : undefined;
  }

  sources() {
    const lists = [this.#status, this.#views];
    if (!this.#chosen) return [...lists, this.#large, this.#tasks];
    // A name from the URL is sent to the node only if the node has listed it.
    const [row] = this.#ofChosen(this.#all());
    if (!row) return lists;
    return row.base_table_name ? [...lists, this.#chosen.viewSchema] : [...lists, this.#chosen.tableSchema, this.#large];
  }

  render() {
    if (!this.#chosen) {
      return [
        card("All tables", loaded(this.#status, () => this.#tables.render(this.#withLargestPartitions(this.#all()))),
          h("small", {}, "Sizes are sums over all replicas, and include a table's views. Memtables are not on disk until a flush. ",
            "The largest partition is the first of a table's large partitions, which have 1 MiB or more in an SSTable.")),
        card("Compactions on this node", loaded(this.#tasks, sstableTasks)),
      ];
    }
    const {name, tableSchema, viewSchema} = this.#chosen;
    const [row] = this.#ofChosen(this.#all());
    const isView = Boolean(row?.base_table_name);
    return [
      h("div.toolbar", {}, h("a", {href: "#tables"}, "All tables"), "/", h("h2", {}, name),
        row && h("a.end", {href: link("query", row)}, "Query this table")),
      loaded(this.#status, () => row ? (isView ? viewNote : tableTiles)(row)
        : loaded(this.#views, () => empty("This table does not exist, or this role may not read it."))),
      row && card("Schema", loaded(isView ? viewSchema : tableSchema, parts =>
        h("pre", {}, parts.map(part => part.create_statement).join("\n\n")))),
      row && !isView && card("Large partitions", loaded(this.#large, rows => this.#partitions.render(this.#ofChosen(rows))),
        h("small", {}, "A size is that of the largest replica: an estimate over all its SSTables, before compression.")),
    ];
  }

  /** The tables that the role may read, and their views. */
  #all() {
    const tables = this.#status.rows ?? [];
    const names = new Set(tables.map(tableName));
    return [...tables, ...(this.#views.rows ?? []).filter(view => names.has(tableName(baseOf(view))))];
  }

  /** The figure in table_status is of one SSTable, so it would differ from that on the table's page. @param {Row[]} tables */
  #withLargestPartitions(tables) {
    const ascending = (this.#large.rows ?? []).toSorted((a, b) => a.size_bytes - b.size_bytes);
    const largest = new Map(ascending.map(partition => [tableName(partition), partition.size_bytes]));
    return tables.map(table => ({...table, largest_partition_bytes: largest.get(tableName(table))}));
  }

  /** @param {Row[]} rows */
  #ofChosen(rows) {
    return rows.filter(row => tableName(row) === this.#chosen?.name);
  }
}
