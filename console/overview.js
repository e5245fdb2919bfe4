// The Overview page: health, the doctor's findings, failed requests, and activity.
import {Activity} from "./activity.js";
import {h, redraw} from "./dom.js";
import {ago, bytes, capitalized, millis, MISSING, number, plural, tableName} from "./format.js";
import {figure, Grid, text} from "./grid.js";
import {optionalView, Source, view} from "./source.js";
import {badge, button, card, loaded, tile} from "./widgets.js";

/** @import {Row} from "./api.js" */

const SEVERITIES = ["critical", "warning", "notice"];
// In rising order, above all other checks. The other findings of an isolated node may mislead.
const PRIORITY = ["failing_requests", "node_isolated"];
const FINDINGS_SHOWN = 3;
const ITEMS_SHOWN = 4;

/** "Healthy" needs current and complete responses from both sources. @param {Source} nodes @param {Source} findings */
function healthTile(nodes, findings) {
  const down = nodes.current?.filter(node => !node.up).length;
  const [critical, warnings, notices] = SEVERITIES.map(severity => findings.current?.filter(row => row.severity === severity).length);
  if (critical) return tile("Health", "Critical", plural(critical, "critical finding"), "critical");
  if (down) return tile("Health", "Degraded", `${plural(down, "node")} down`, "critical");
  if (warnings) return tile("Health", "Warning", plural(warnings, "warning"), "warning");
  if (findings.denied) return tile("Health", "Unknown", "This role may not see findings", "unknown");
  if (!nodes.current || !findings.current) return tile("Health", "Unknown", "No current report", "unknown");
  if (nodes.warnings.length || findings.warnings.length) return tile("Health", "Unknown", "The report is incomplete", "unknown");
  return tile("Health", "Healthy", notices ? plural(notices, "notice") : "No findings", "good");
}

/** @param {Row[] | undefined} nodes @param {Row | undefined} sample */
function figureTiles(nodes, sample) {
  return [
    tile("Nodes up", nodes ? `${nodes.filter(node => node.up).length} of ${nodes.length}` : MISSING,
      nodes ? plural(new Set(nodes.map(node => node.datacenter)).size, "datacenter") : ""),
    tile("Requests per second", number(sample && sample.reads_per_second + sample.writes_per_second),
      sample ? `${number(sample.errors_per_second)} failed` : ""),
    tile("Read p99", millis(sample?.read_p99th_ms), `Write p99 ${millis(sample?.write_p99th_ms)}`),
    tile("Data", bytes(nodes?.reduce((sum, node) => sum + node.load_bytes, 0)), "All replicas"),
  ];
}

/** @param {number} count @param {string} summary @param {Element} list */
function foldedIfLong(count, summary, list) {
  return count > ITEMS_SHOWN ? h("details", {}, h("summary.note", {}, summary), list) : count > 0 && list;
}

/** @param {Row} row */
function finding(row) {
  const [commands, nodes] = [row.commands ?? [], row.nodes ?? []];
  return h("article.finding", {"data-key": `${row.check_name} ${row.subject} ${row.partition_key}`},
    badge(row.severity, capitalized(row.severity)),
    h("div", {},
      h("h3", {}, capitalized(row.check_name.replace(/[-_]/g, " ")), " ", h("code", {}, `${row.subject} ${row.partition_key}`)),
      h("p", {}, row.evidence),
      h("p.note", {}, row.advice),
      foldedIfLong(commands.length, plural(commands.length, "command"), h("pre", {}, commands.join("\n"))),
      foldedIfLong(nodes.length, `Reported by ${nodes.length} nodes`, h("small", {}, `Reported by ${nodes.join(", ")}`))));
}

export class OverviewPage {
  title = "Overview";
  #nodes = new Source("SELECT up, datacenter, load_bytes FROM system_views.nodes");
  #findings = view("findings", 10_000);
  #failures = optionalView("failures", 10_000);
  #activity = new Activity();
  #showsAll = false;
  #failureGrid = new Grid({
    noun: "failures",
    key: row => `${row.kind} ${row.datacenter} ${tableName(row)}`,
    whenEmpty: "",
    sortBy: "Last minute",
    pageRows: 5,
    columns: [
      text("Kind", "kind"),
      {title: "Table", value: tableName},
      text("Datacenter", "datacenter"),
      figure("Last minute", "last_minute"),
      figure("Total", "total"),
      figure("Latest", "last_at", ago),
      text("Last error", "last_error", "code"),
    ],
  });

  sources() {
    return [this.#nodes, this.#findings, this.#failures, ...this.#activity.sources()];
  }

  render() {
    return [
      h("div.tiles", {}, healthTile(this.#nodes, this.#findings), figureTiles(this.#nodes.current, this.#activity.latestSample)),
      card("Findings", loaded(this.#findings, rows => this.#findingList(rows))),
      Boolean(this.#failures.rows?.length) && card("Failed requests", loaded(this.#failures, rows => this.#failureGrid.render(rows))),
      ...this.#activity.render(),
    ];
  }

  afterRender() {
    this.#activity.draw();
  }

  /** @param {Row[]} rows */
  #findingList(rows) {
    if (rows.length === 0) {
      return h("p.note", {}, this.#findings.warnings.length ? "No findings, but the report is incomplete." : "The doctor found nothing.");
    }
    const sorted = SEVERITIES.flatMap(severity => rows.filter(row => row.severity === severity)
      .sort((a, b) => PRIORITY.indexOf(b.check_name) - PRIORITY.indexOf(a.check_name)));
    return [
      ...sorted.slice(0, this.#showsAll ? undefined : FINDINGS_SHOWN).map(finding),
      rows.length > FINDINGS_SHOWN && h("div", {}, button(this.#showsAll ? "Show fewer" : `Show all ${rows.length} findings`, () => {
        this.#showsAll = !this.#showsAll;
        redraw();
      })),
    ];
  }
}
