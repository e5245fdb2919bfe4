// The Overview page: health, the doctor's findings, and charts.
import {Chart} from "./chart.js";
import {h, redraw} from "./dom.js";
import {bytes, capitalized, millis, MISSING, number, plural} from "./format.js";
import {Source, view} from "./source.js";
import {badge, button, card, loaded, select, tile} from "./widgets.js";

/** @import {Row} from "./api.js" */

const SEVERITIES = ["critical", "warning", "notice"];
const FINDINGS_SHOWN = 3;
/** @type {Record<string, number>} */
const SPANS_MS = {"10 minutes": 600_000, "30 minutes": 1_800_000, "1 hour": 3_600_000};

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

/** @param {Row} row */
function finding(row) {
  return h("article.finding", {"data-key": `${row.check_name} ${row.subject} ${row.partition_key}`},
    badge(row.severity, capitalized(row.severity)),
    h("div", {},
      h("h3", {}, capitalized(row.check_name.replace(/[-_]/g, " ")), " ", h("code", {}, `${row.subject} ${row.partition_key}`)),
      h("p", {}, row.evidence),
      h("p.note", {}, row.advice),
      row.commands?.length > 0 && h("pre", {}, row.commands.join("\n")),
      row.nodes?.length > 0 && h("small", {}, `Reported by ${row.nodes.join(", ")}`)));
}

export class OverviewPage {
  title = "Overview";
  #nodes = new Source("SELECT up, datacenter, load_bytes FROM system_views.nodes");
  #findings = view("findings", 10_000);
  #history = view("metrics_history");
  #span = "10 minutes";
  #showsAll = false;
  #charts = [
    new Chart("Requests per second", number, [
      {label: "Reads", field: "reads_per_second", color: "color0"},
      {label: "Writes", field: "writes_per_second", color: "color1"}]),
    new Chart("Latency", millis, [
      {label: "Read p99", field: "read_p99th_ms", color: "color0"},
      {label: "p50", field: "read_p50th_ms", color: "color2"},
      {label: "Write p99", field: "write_p99th_ms", color: "color1"},
      {label: "p50", field: "write_p50th_ms", color: "color3"}]),
    new Chart("Errors per second", number, [{label: "Failed requests", field: "errors_per_second", color: "critical"}]),
    new Chart("Data size", bytes, [{label: "Nodes that responded", field: "load_bytes", color: "color2"}]),
  ];

  sources() {
    return [this.#nodes, this.#findings, this.#history];
  }

  render() {
    return [
      h("div.tiles", {}, healthTile(this.#nodes, this.#findings), figureTiles(this.#nodes.current, this.#history.current?.at(-1))),
      card("Findings", loaded(this.#findings, rows => this.#findingList(rows))),
      h("div.toolbar.spread", {}, h("h2", {}, "Activity"), select("Last", Object.keys(SPANS_MS), this.#span, span => {
        this.#span = span;
        redraw();
      })),
      loaded(this.#history, samples => h("div.pair", {}, this.#charts.map(chart => chart.render(samples)))),
    ];
  }

  afterRender() {
    for (const chart of this.#charts) chart.draw(this.#history.rows ?? [], SPANS_MS[this.#span]);
  }

  /** @param {Row[]} rows */
  #findingList(rows) {
    if (rows.length === 0) {
      return h("p.note", {}, this.#findings.warnings.length ? "No findings, but the report is incomplete." : "The doctor found nothing.");
    }
    const sorted = SEVERITIES.flatMap(severity => rows.filter(row => row.severity === severity));
    return [
      ...sorted.slice(0, this.#showsAll ? undefined : FINDINGS_SHOWN).map(finding),
      rows.length > FINDINGS_SHOWN && h("div", {}, button(this.#showsAll ? "Show fewer" : `Show all ${rows.length} findings`, () => {
        this.#showsAll = !this.#showsAll;
        redraw();
      })),
    ];
  }
}
